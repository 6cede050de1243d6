package rewrite

import (
	"cmp"
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strconv"
)

// PrefixImports returns a Go file in which every import has a name that nobody else
// uses, such as pontoonfmt for fmt. A file cannot import fmt as fmt if another file of
// its package declares something called fmt. An import without a name must have that
// of its path's last element.
func PrefixImports(text string) (string, error) {
	file, err := parser.ParseFile(token.NewFileSet(), "", text, 0)
	if err != nil {
		return "", err
	}
	type insertion struct {
		at   token.Pos
		text string
	}
	var all []insertion
	imported := map[string]bool{}
	for _, spec := range file.Imports {
		switch {
		case spec.Name != nil && spec.Name.Name == "_":
			continue
		case spec.Name != nil:
			imported[spec.Name.Name] = true
			all = append(all, insertion{spec.Name.Pos(), Prefix})
			continue
		}
		name, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			return "", err
		}
		imported[path.Base(name)] = true
		all = append(all, insertion{spec.Path.Pos(), Prefix + path.Base(name) + " "})
	}
	// Of the names that the file itself does not declare, some are imports.
	for _, ident := range file.Unresolved {
		if imported[ident.Name] {
			all = append(all, insertion{ident.Pos(), Prefix})
		}
	}
	slices.SortFunc(all, func(a, b insertion) int { return cmp.Compare(b.at, a.at) })
	for _, i := range all {
		at := int(i.at - file.FileStart)
		text = text[:at] + i.text + text[at:]
	}
	return text, nil
}

// Prefix starts each name that added code declares.
const Prefix = "pontoon"
