// Package textfile reads the small text files that an operator supplies, as editors and shells save them.
package textfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf16"
)

// bytesMax is far more than a system's bundle of authorities.
const bytesMax = 16 << 20

const byteOrderMark = "\ufeff"

// Read returns the text of a file in UTF-8, without byte order marks, and the bytes that it was
// decoded from. UTF-16 is converted. Other bytes stay as they are.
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
	// Files that were concatenated have a mark each. Old Windows tools end a file with Ctrl-Z.
	return strings.TrimSuffix(strings.ReplaceAll(decode(raw), byteOrderMark, ""), "\x1a"), raw, nil
}

// decode converts UTF-16 that has a byte order mark, or that has only characters of Latin-1.
func decode(raw []byte) string {
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		units, isLatin := make([]uint16, len(raw)/2), true
		for i := range units {
			units[i] = order.Uint16(raw[2*i:])
			isLatin = isLatin && units[i] < 0x100
		}
		if len(units) > 0 && len(raw)%2 == 0 && (units[0] == 0xfeff || isLatin) {
			return string(utf16.Decode(units))
		}
	}
	return string(raw)
}

// ReadPEM returns a PEM file in the form that package pem decodes: with line feeds, and without
// indentation. It is an error if the file has no block, or an encrypted one.
func ReadPEM(path string) ([]byte, error) {
	text, raw, err := Read(path)
	if err != nil {
		return nil, err
	}
	var clean []byte
	for _, line := range strings.FieldsFunc(text, func(r rune) bool { return r == '\r' || r == '\n' }) {
		// Without a final line break, concatenation joins the last line and the next file's first.
		line = strings.ReplaceAll(strings.TrimSpace(line), "----------BEGIN ", "-----\n-----BEGIN ")
		clean = append(append(clean, line...), '\n')
	}
	switch block, _ := pem.Decode(clean); {
	case block == nil && bytes.HasPrefix(raw, []byte{0x30}):
		return nil, fmt.Errorf("%s is not PEM: if it is DER or PKCS #12, convert it with openssl", path)
	case block == nil:
		return nil, fmt.Errorf("%s has no complete PEM block from a -----BEGIN line to an -----END line", path)
	case strings.Contains(block.Type+block.Headers["Proc-Type"], "ENCRYPTED"):
		return nil, fmt.Errorf("%s is encrypted: remove the passphrase with openssl pkey", path)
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
