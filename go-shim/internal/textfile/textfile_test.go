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
		"\ufeffsécret\r\n":   "sécret\r\n",
		"\ufeff\ufeffsecret": "secret",
		"secret\x1a":         "secret",
		"\x00\x00\x00":       "",
		"\xff\x01\x80 raw":   "\xff\x01\x80 raw",
		"":                   "",
		"# Caf\ufffd":        "# Caf\ufffd",
		wide(binary.LittleEndian, "\ufeff鍵🔑"):               "鍵🔑",
		wide(binary.BigEndian, "\ufeff鍵🔑"):                  "鍵🔑",
		wide(binary.LittleEndian, "\ufeffpw") + "\x1a":      "pw",
		wide(binary.LittleEndian, "\ufeff\uf8ff\U0001fae9"): "\uf8ff\U0001fae9",
	} {
		if got, raw, err := Read(write(t, content)); got != want || string(raw) != content || err != nil {
			t.Errorf("%q: %q, %v", content, got, err)
		}
	}
}

func TestUTF16WithoutAMarkIsRejected(t *testing.T) {
	for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
		path := write(t, wide(order, "sécret\r\n"))
		if text, _, err := Read(path); err == nil || !strings.Contains(err.Error(), "UTF-16") || !strings.Contains(err.Error(), path) {
			t.Errorf("%v: %q, %v", order, text, err)
		}
	}
}

func TestUTF16WithOtherBytesIsRejected(t *testing.T) {
	little, big := wide(binary.LittleEndian, "\ufeffpw"), wide(binary.BigEndian, "\ufeffpw")
	for _, content := range []string{little + "\n", big + "\n", little + "\r\n", little[:5], little + "\x3d\xd8", little + big} {
		path := write(t, content)
		if text, _, err := Read(path); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("%q: %q, %v", content, text, err)
		}
	}
}

func TestSavedFormsOfPEMKeepEveryBlock(t *testing.T) {
	one := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: make([]byte, 100)}))
	two := one + one
	for name, content := range map[string]string{
		"marks":         "\ufeff" + one + "\ufeff" + one,
		"UTF-16":        wide(binary.LittleEndian, "\ufeff"+strings.ReplaceAll(two, "\n", "\r\n")),
		"UTF-16 twice":  wide(binary.LittleEndian, "\ufeff"+one+"\ufeff"+one),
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
	one := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: make([]byte, 100)}))
	for content, want := range map[string]string{
		wide(binary.LittleEndian, one):                                                 "UTF-16 without a byte order mark",
		wide(binary.LittleEndian, "\ufeff"+one) + one:                                  "partly UTF-16",
		one + wide(binary.BigEndian, "\ufeff"+one):                                     "partly UTF-16",
		wide(binary.LittleEndian, "\ufeff"+one) + wide(binary.BigEndian, "\ufeff"+one): "each of its parts",
		"\x30\x82\x01\x00\x7f":                                                         "DER",
		"":                                                                             "no complete PEM block",
		"-----BEGIN CERTIFICATE-----\nAAAA\n":                                          "no complete PEM block",
		"\x30\x82\x01\x7f":                                                             "DER",
		string(pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY"})): "passphrase",
	} {
		path := write(t, content)
		if _, err := ReadPEM(path); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), path) {
			t.Errorf("%q: %v", content, err)
		}
	}
}
