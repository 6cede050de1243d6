package rewrite

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/labrun/internal/virtual"
)

// edit puts text in the place of what is between two offsets of a file. All of
// it is within one line, so that the tree's line numbers stay.
type edit struct {
	from, to int
	text     string
}

// Insert is an edit that takes nothing away.
func (f *Files) Insert(name string, at int, text string) { f.Replace(name, at, at, text) }

// Replace puts text in place of what is between two offsets.
func (f *Files) Replace(name string, from, to int, text string) {
	if f.edits == nil {
		f.edits = map[string][]edit{}
	}
	f.edits[name] = append(f.edits[name], edit{from, to, text})
}

// InsertFirst is an insertion that precedes the earlier ones at its offset.
func (f *Files) InsertFirst(name string, at int, text string) {
	later := f.edits[name]
	delete(f.edits, name)
	f.Insert(name, at, text)
	f.edits[name] = append(f.edits[name], later...)
}

// HasEdits reports whether any file is edited.
func (f *Files) HasEdits() bool { return len(f.edits) > 0 }

// ReplacesAny reports whether an edit removes the text around one of the offsets.
func (f *Files) ReplacesAny(name string, offsets []int) bool {
	return slices.ContainsFunc(f.edits[name], func(e edit) bool {
		return slices.ContainsFunc(offsets, func(at int) bool { return e.from < at && at < e.to })
	})
}

// Import imports a package into a file, once, on the line of the package clause, which ends at an offset.
func (f *Files) Import(name string, at int, as, path string) {
	text := "; import " + as + " " + strconv.Quote(path)
	if !slices.Contains(f.edits[name], edit{at, at, text}) {
		f.Insert(name, at, text)
	}
}

// ImportWhereUsed imports a package into each file whose edits use it.
func (p *Parsed) ImportWhereUsed(as, path string) {
	for name, file := range p.Syntax {
		if slices.ContainsFunc(p.edits[name], func(e edit) bool { return strings.Contains(e.text, as+".") }) {
			p.Import(name, p.Offset(file.Name.End()), as, path)
		}
	}
}

// Edited returns the files that differ from the tree's, by base name.
func (f *Files) Edited() (map[string]string, error) {
	texts := map[string]string{}
	maps.Copy(texts, f.Texts)
	for name, edits := range f.edits {
		text, err := f.Read(name)
		if err != nil {
			return nil, err
		}
		// Of two at one offset, an insertion comes first, or else the one that was asked for first.
		slices.SortStableFunc(edits, func(a, b edit) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to)) })
		var out bytes.Buffer
		at := 0
		for _, e := range edits {
			out.Write(text[at:e.from])
			out.WriteString(e.text)
			at = e.to
		}
		out.Write(text[at:])
		texts[name] = out.String()
	}
	for name, text := range texts {
		if _, own := f.Texts[name]; !own || slices.Contains(f.Kept, name) {
			texts[name] = WithLineDirective(filepath.Join(f.Dir, name), text)
		}
	}
	return texts, nil
}

// WithLineDirective is the text of a file with a line before it that has go and a panic name
// that file, and not labrun's copy, which is gone when the reader looks for it. A
// byte order mark may stand at the very beginning only.
func WithLineDirective(path, text string) string {
	return "//line " + path + ":1:1\n" + strings.TrimPrefix(text, "\ufeff")
}

// BoolExpr returns an expression with this value. A package may redeclare true and false.
func BoolExpr(value bool) string {
	if value {
		return "0 == 0"
	}
	return "0 != 0"
}

// Wrap renames a function and puts one of its old name before it, which calls
// it between the statements before and after. There self is the receiver, p0 and so on
// are the parameters, r0 and so on the results. It does so only if the function
// has as many parameters and results as it should.
func (p *Parsed) Wrap(file string, fn *ast.FuncDecl, params, results int, before, after string) bool {
	if fn == nil {
		return false
	}
	in, ok := p.TypesOf(fn.Type.Params)
	out, also := p.TypesOf(fn.Type.Results)
	if !ok || !also || len(in) != params || len(out) != results || fn.Type.TypeParams != nil {
		return false
	}
	own := virtual.Own + fn.Name.Name
	var head, call strings.Builder
	head.WriteString("func ")
	if fn.Recv != nil {
		fmt.Fprintf(&head, "(self %s) ", p.Source(fn.Recv.List[0].Type))
		call.WriteString("self.")
	}
	declared, arguments, values := []string{}, []string{}, []string{}
	for i, t := range in {
		arguments = append(arguments, "p"+strconv.Itoa(i))
		declared = append(declared, arguments[i]+" "+t)
		if strings.HasPrefix(t, "...") {
			arguments[i] += "..."
		}
	}
	for i := range out {
		values = append(values, "r"+strconv.Itoa(i))
	}
	fmt.Fprintf(&head, "%s(%s) (%s) { %s", fn.Name.Name, strings.Join(declared, ", "), strings.Join(out, ", "), before)
	fmt.Fprintf(&call, "%s(%s)", own, strings.Join(arguments, ", "))
	end := "; " + after + "}; "
	if len(out) > 0 {
		end = fmt.Sprintf("; %sreturn %s }; ", after, strings.Join(values, ", "))
		head.WriteString(strings.Join(values, ", ") + " := ")
	}
	p.Insert(file, p.Offset(fn.Pos()), head.String()+call.String()+end)
	p.Replace(file, p.Offset(fn.Name.Pos()), p.Offset(fn.Name.End()), own)
	return true
}
