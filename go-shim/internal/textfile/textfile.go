// Package textfile reads the small text files that an operator supplies, as editors and shells save them.
package textfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// bytesMax is far more than a system's bundle of authorities.
const bytesMax = 16 << 20

// Read returns the text of a file in UTF-8, and the bytes that it was decoded from. A byte order mark
// selects the encoding, and is removed. Without one, the bytes stay as they are.
// If the file does not decode cleanly, Read returns the bytes and an error.
func Read(path string) (text string, raw []byte, err error) {
	file, err := os.Open(path)
	if err != nil {
		return "", nil, err
	}
	defer file.Close()
	if raw, err = io.ReadAll(io.LimitReader(file, bytesMax+1)); err != nil {
		return "", nil, err
	} else if len(raw) > bytesMax {
		return "", nil, fmt.Errorf("%s exceeds the limit of %d MiB", path, bytesMax>>20)
	}
	// A crash can leave zeros at the end of a file, and Windows' copy command appends Ctrl-Z.
	const padding = "\x00\x1a"
	encoded := raw
	if len(raw)%2 == 1 && strings.IndexByte(padding, raw[len(raw)-1]) >= 0 {
		encoded = raw[:len(raw)-1]
	}
	decoded, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), encoded)
	if err != nil {
		return "", nil, fmt.Errorf("%s: %w", path, err)
	}
	text = strings.TrimRight(string(decoded), padding)
	// Concatenated files have a byte order mark each, and some editors add a second one.
	text = strings.ReplaceAll(text, "\ufeff", "")
	isUTF16 := !bytes.HasSuffix(encoded, decoded) // any other file is passed through
	if strings.Contains(text, "\x00") || isUTF16 && strings.ContainsAny(text, notUTF16) {
		return "", raw, fmt.Errorf("%s is not text in one encoding: it is binary, UTF-16 without a byte order mark, "+
			"or UTF-16 with other bytes added: save it, or each of its parts, as UTF-8 text", path)
	}
	return text, raw, nil
}

// notUTF16 has what the decoder makes of other bytes: the replacement character, a byte order mark in the wrong order, and
// a Windows line ending in ASCII.
const notUTF16 = "\ufffd\ufffe\u0a0d"

// ReadPEM returns a PEM file in the form that package pem decodes: with line feeds, and without
// indentation. It is an error if the file has no block, or an encrypted one.
func ReadPEM(path string) ([]byte, error) {
	text, raw, err := Read(path)
	switch {
	case bytes.HasPrefix(raw, []byte{0x30}) && !bytes.Contains(raw, []byte("-----BEGIN ")):
		return nil, fmt.Errorf("%s is not PEM: if it is DER or PKCS #12, convert it with openssl", path)
	case bytes.Contains(raw, []byte("-----BEGIN ")) && bytes.Contains(raw, []byte("-\x00-\x00-")):
		return nil, fmt.Errorf("%s is partly UTF-16: save each part as UTF-8 before you concatenate them", path)
	case err != nil:
		return nil, err
	}
	var clean []byte
	for _, line := range strings.FieldsFunc(text, func(r rune) bool { return r == '\r' || r == '\n' }) {
		// Without a final line break, concatenation joins the last line and the next file's first.
		line = strings.ReplaceAll(strings.TrimSpace(line), "----------BEGIN ", "-----\n-----BEGIN ")
		clean = append(append(clean, line...), '\n')
	}
	switch block, _ := pem.Decode(clean); {
	case block == nil:
		return nil, fmt.Errorf("%s has no complete PEM block from a -----BEGIN line to an -----END line", path)
	case strings.Contains(block.Type+block.Headers["Proc-Type"], "ENCRYPTED"):
		return nil, fmt.Errorf("%s is encrypted: use a private copy without the passphrase, as from: umask 077; openssl pkey -in FILE -out COPY", path)
	}
	return clean, nil
}

// ReadKeyPair reads a certificate chain and its private key from PEM files.
func ReadKeyPair(certificatePath, keyPath string) (tls.Certificate, error) {
	certificate, err := ReadPEM(certificatePath)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := ReadPEM(keyPath)
	if err != nil {
		return tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return pair, fmt.Errorf("%s and %s: %w", certificatePath, keyPath, err)
	}
	return pair, nil
}

// ReadAuthorities reads the certificates of a PEM file.
func ReadAuthorities(path string) (*x509.CertPool, error) {
	content, err := ReadPEM(path)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(content) {
		return nil, fmt.Errorf("%s has no certificate", path)
	}
	return pool, nil
}
