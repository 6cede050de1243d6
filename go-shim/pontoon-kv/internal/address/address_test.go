package address

import (
	"fmt"
	"strings"
	"testing"
)

// expect checks a result, or after "error: " a part of the error.
func expect(t *testing.T, input, want string, got any, err error) {
	t.Helper()
	if part, wantsError := strings.CutPrefix(want, "error: "); wantsError && (err == nil || !strings.Contains(err.Error(), part)) ||
		!wantsError && (err != nil || fmt.Sprint(got) != want) {
		t.Errorf("%q: %v, %v; want %s", input, got, err, want)
	}
}

func TestEndpointIsAcceptedOrItsMistakeNamed(t *testing.T) {
	for input, want := range map[string]string{
		"kv_0.kv-1.example.:7001": "kv_0.kv-1.example.:7001",
		" 10.0.0.1:7001\r\n":      "10.0.0.1:7001",
		":7001":                   ":7001",
		"a:https":                 "a:https",
		"[::1]:7001":              "[::1]:7001",
		"::1:7001":                "[::1]:7001",
		"fe80::1%eth0:7001":       "[fe80::1%eth0]:7001",
		"":                        "error: port is missing",
		"a":                       "error: port is missing",
		"a:":                      "error: port is missing",
		"[::1]":                   "error: IPv6 address without a port",
		"2001:db8::1":             "error: IPv6 address without a port",
		"a:7001:6379":             "error: too many colons",
		"7001":                    "error: host is missing",
		"a:0":                     "error: port 0",
		"a:70011":                 "error: up to 65535",
		"a:7oo1":                  "error: up to 65535",
		"a:-1":                    "error: up to 65535",
		"10.0.0.256:1":            "error: neither a host name",
		"10.0.1:1":                "error: neither a host name",
		"a..b:1":                  "error: neither a host name",
		"*:1":                     "error: neither a host name",
		"$HOST:1":                 "error: neither a host name",
		"redis://a:6379":          "error: scheme",
		`"a:6379"`:                "error: quotation marks",
		"a:1,b:1":                 "error: single address",
		"a:1 b:1":                 "error: single address",
		"1=a:1":                   "error: single address",
	} {
		got, err := Dial(input)
		expect(t, input, want, got, err)
		if again, _ := Dial(Redis(got)); err == nil && input != "a:https" && again != got {
			t.Errorf("%q comes back from %q as %q", got, Redis(got), again)
		}
	}
	if got := Redis("[::1]:6379"); got != "::1:6379" {
		t.Error(got)
	}
}

func TestPairIsAcceptedOrItsMistakeNamed(t *testing.T) {
	for input, want := range map[string]string{
		"a:1,a:2":                  "a:1,a:2",
		"\ufeffa:1 ,\u00a0a:2\r\n": "a:1,a:2",
		"a:1,a:2,":                 "error: two addresses",
		"a:1":                      "error: two addresses",
		"a:1,a:2;":                 "error: separators",
		"a,a":                      "error: port is missing",
		"a:1,6379":                 "error: host is missing",
		"a:1,a:1":                  "error: a port each",
	} {
		got, err := Pair(input)
		expect(t, input, want, got, err)
	}
}

func TestWildcardsAreNotReachable(t *testing.T) {
	for _, input := range []string{":1,a:2", "a:1,0.0.0.0:2", "[::]:1,a:2"} {
		got, err := Reachable(input)
		expect(t, input, "error: cannot connect", got, err)
	}
}
