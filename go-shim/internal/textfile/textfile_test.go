package textfile

import (
	"encoding/binary"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

func write(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func wide(order binary.AppendByteOrder, text string) string {
	var encoded []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		encoded = order.AppendUint16(encoded, unit)
	}
	return string(encoded)
}

func TestEncodingsGiveTheSameText(t *testing.T) {
	for content, want := range map[string]string{
		"\ufeffsécret\r\n": "sécret\r\n",
		"secret\x1a":       "secret",
		"\xff\x01\x80 raw": "\xff\x01\x80 raw",
		"":                 "",
		wide(binary.LittleEndian, "\ufeff鍵🔑"): "鍵🔑",
		wide(binary.BigEndian, "\ufeff鍵🔑"):    "鍵🔑",
		wide(binary.LittleEndian, "sécret"):   "sécret",
		wide(binary.BigEndian, "sécret"):      "sécret",
	} {
		if got, raw, err := Read(write(t, content)); got != want || string(raw) != content || err != nil {
			t.Errorf("%q: %q, %v", content, got, err)
		}
	}
}

func TestSavedFormsOfPEMKeepEveryBlock(t *testing.T) {
	one := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: make([]byte, 100)}))
	two := one + one
	for name, content := range map[string]string{
		"marks":         "\ufeff" + one + "\ufeff" + one,
		"UTF-16":        wide(binary.LittleEndian, "\ufeff"+strings.ReplaceAll(two, "\n", "\r\n")),
		"CR":            strings.ReplaceAll(two, "\n", "\r"),
		"indented":      "  " + strings.ReplaceAll(two, "\n", " \n\n\t"),
		"title":         "subject=CN = test\n" + two,
		"no line break": strings.TrimSpace(one) + strings.TrimSpace(one),
	} {
		if got, err := ReadPEM(write(t, content)); err != nil || !strings.Contains(strings.ReplaceAll(string(got), "\n\n", "\n"), two) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestUnusablePEMIsExplained(t *testing.T) {
	for content, want := range map[string]string{
		"":                                    "no complete PEM block",
		"-----BEGIN CERTIFICATE-----\nAAAA\n": "no complete PEM block",
		"\x30\x82\x01\x7f":                    "DER",
		string(pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY"})): "passphrase",
	} {
		path := write(t, content)
		if _, err := ReadPEM(path); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), path) {
			t.Errorf("%q: %v", content, err)
		}
	}
}
