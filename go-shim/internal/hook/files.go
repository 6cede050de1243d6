package hook

// PrepareCertificateFile is called before package transport renames a staged file to path. pontoon-kv
// sets the file's owner in it, so that a crash cannot leave a certificate that the server cannot read.
var PrepareCertificateFile = func(staged, path string) error { return nil }
