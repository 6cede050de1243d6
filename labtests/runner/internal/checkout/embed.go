//go:build onefile

package checkout

import _ "embed"

//go:embed archive.zip
var embedded []byte

func init() { archive = embedded }
