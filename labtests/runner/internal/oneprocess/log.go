package oneprocess

import (
	"go/ast"
	"slices"
	"strings"
)

// loggerMethods are the functions of package log that call a method of the standard logger.
var loggerMethods = strings.Fields("Print Printf Println Fatal Fatalf Fatalln Panic Panicf Panicln Output Flags SetFlags Prefix SetPrefix Writer SetOutput")

// separateLoggers gives each server its own standard logger, if the solution sets that
// logger's prefix or output. Otherwise all servers would print with the last one's settings.
func (l *loaded) separateLoggers() error {
	var edits []func()
	configured := false
	for _, f := range l.files {
		if f.pkg.harness {
			continue
		}
		ast.Inspect(f.File, func(n ast.Node) bool {
			name, ofLog := strings.CutPrefix(l.qualified(n), "log.")
			replacement := "Log()." + name
			if name == "Default" {
				replacement = "Log"
			} else if !slices.Contains(loggerMethods, name) {
				return true
			}
			if ofLog {
				configured = configured || name == "SetPrefix" || name == "SetOutput" || name == "Default"
				edits = append(edits, func() {
					f.replace(n, imported+"."+replacement)
					f.keepImport(n, false)
				})
			}
			return true
		})
	}
	if configured {
		for _, edit := range edits {
			edit()
		}
	}
	return nil
}
