package shell

import (
	"os/exec"
	"testing"
)

func TestShellPassesEveryWordOnUnchanged(t *testing.T) {
	for _, word := range []string{"", "plain", "a=b", "=ls", "~", "a  b", "[1] *?,é", `'"\`, "$HOME `id` $(id)", "a;b|c&d", "#x", "a\nb", "{a,b}", "!x"} {
		script := Assignments("WORD="+word) + "; " + Join("printf", "%s|", word) + `; printf %s "$WORD"`
		if out, err := exec.Command("sh", "-c", script).Output(); err != nil || string(out) != word+"|"+word {
			t.Errorf("%s: %q, %v", script, out, err)
		}
	}
}

func TestOnlyOddWordsAreQuoted(t *testing.T) {
	for got, want := range map[string]string{
		Join("target/labrun", "explain", "-x=1", Operand("/tmp/a.trace")): "target/labrun explain -x=1 /tmp/a.trace",
		Join("a=b/labrun", Operand("-out/a b")):                           "'a=b/labrun' './-out/a b'",
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
