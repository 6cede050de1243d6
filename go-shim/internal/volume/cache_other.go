//go:build !linux || !(amd64 || arm64 || loong64 || ppc64le || riscv64)

package volume

import "os"

func (system) Evict(*os.File) {}
