package workspace

import (
	"errors"

	"golang.org/x/mod/modfile"
)

// WithoutShim returns a go.mod without its dependency on the shim. The bundled labs have one, whose
// relative path does not hold in a copy.
func WithoutShim(text []byte) ([]byte, error) {
	mod, err := modfile.Parse("go.mod", text, nil)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(mod.DropRequire(ShimModule), mod.DropReplace(ShimModule, "")); err != nil {
		return nil, err
	}
	mod.Cleanup()
	return mod.Format()
}
