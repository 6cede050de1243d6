package reserve

import (
	"bytes"
	"testing"
)

// Linux replaces a page that it has taken back by zeros.
func TestUsedPagesAreReleased(t *testing.T) {
	block := bytes.Repeat([]byte{1}, blockBytes)
	releasePages(block)
	if left := bytes.Count(block, []byte{1}); left > 0 {
		t.Errorf("%d bytes are still resident", left)
	}
}
