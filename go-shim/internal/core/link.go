//go:build cgo && !pontoon_external && !pontoon_none && ((linux && !android) || (darwin && !ios)) && (amd64 || arm64)

package core

import _ "pontoon.dev/go-shim/internal/core/lib" // the library itself
