package resp

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/gomodule/redigo/redis"
)

// endless repeats a text.
type endless struct {
	text string
	at   int
}

func (e *endless) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = e.text[e.at%len(e.text)]
		e.at++
	}
	return len(b), nil
}

func TestRepliesBecomeText(t *testing.T) {
	long := strings.Repeat("v", 40_000)
	for encoded, want := range map[string]string{
		"+OK\r\n": "OK", ":-7\r\n": "-7", "$0\r\n\r\n": "", "$-1\r\n": "", "*-1\r\n": "", "*0\r\n": "",
		"$4\r\na\r\nb\r\n":                      "a\r\nb",
		"*3\r\n:1\r\n*2\r\n$-1\r\n+b\r\n-E\r\n": "1\n\nb\nE",
		"$40000\r\n" + long + "\r\n":            long,
		"+" + long + "\r\n":                     long,
	} {
		r := NewReader(iotest.OneByteReader(strings.NewReader(encoded + encoded)))
		for range 2 {
			var got strings.Builder
			if kind, err := r.Copy(&got, int64(len(encoded))); err != nil || got.String() != want || kind != Kind(encoded[0]) {
				t.Errorf("%.40q: got %c %.40q, %v", encoded, kind, got.String(), err)
			}
		}
	}
}

func TestBadReplyIsRejectedInLittleMemory(t *testing.T) {
	for _, c := range []struct {
		start, repeated string
		size            int64
		want            string
	}{
		{"$16777217\r\n", "x", Unlimited, "limit of 16 MiB"},
		{"$9223372036854775807\r\n", "x", Unlimited, "limit of 16 MiB"},
		{"$99999999999999999999\r\n", "x", Unlimited, "not a number"},
		{"$2000\r\n", "", 1000, "limit of 1000 bytes"},
		{"$-2\r\n", "", Unlimited, "negative"},
		{"$1\r\n", "x", Unlimited, "longer than its length"},
		{"*9223372036854775807\r\n", ":1\r\n", Unlimited, "limit of 4294967296"},
		{"*400\r\n", "", 1000, "limit of 1000 bytes"},
		{"*300\r\n", "*2\r\n:1\r\n:1\r\n", 1000, "limit of 1000 bytes"},
		{"", "*1\r\n", Unlimited, "nested"},
		{"-", "x", Unlimited, "a line exceeds"},
		{":", "0", 1000, "limit of 1000 bytes"},
		{"+OK\n", "", Unlimited, "CRLF"},
		{"%1\r\n", "", Unlimited, "not RESP2"},
		{"*1\r\n>", "", Unlimited, "not RESP2"},
		{"S", "", Unlimited, "not RESP2"},
	} {
		var rest io.Reader = &endless{text: c.repeated}
		if c.repeated == "" {
			rest = iotest.ErrReader(errors.New("the reader waits for more"))
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := NewReader(io.MultiReader(strings.NewReader(c.start), rest)).Copy(io.Discard, c.size)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), c.want) || allocated > 8*LineMax {
			t.Errorf("%+v: got %v, after allocating %d bytes", c, err, allocated)
		}
	}
}

// recordedConn is a connection that delivers fixed bytes.
type recordedConn struct {
	net.Conn
	in io.Reader
}

func (c recordedConn) Read(b []byte) (int, error)    { return c.in.Read(b) }
func (recordedConn) SetReadDeadline(time.Time) error { return nil }
func (recordedConn) Close() error                    { return nil }

func textOf(reply any) string {
	switch reply := reply.(type) {
	case nil:
		return ""
	case []byte:
		return string(reply)
	case []any:
		var lines []string
		for _, item := range reply {
			lines = append(lines, textOf(item))
		}
		return strings.Join(lines, "\n")
	}
	return fmt.Sprint(reply)
}

// FuzzCopy compares each reply that the reader accepts with the result of a client library.
func FuzzCopy(f *testing.F) {
	f.Add([]byte("*3\r\n:1\r\n*2\r\n$-1\r\n+b\r\n$2\r\nab\r\n"))
	f.Add([]byte("-MOVED 1 a:1\r\n"))
	f.Add([]byte("*1\r\n$999999999999999\r\n"))
	f.Fuzz(func(t *testing.T, input []byte) {
		var got strings.Builder
		_, err := NewReader(bytes.NewReader(input)).Copy(&got, 1<<10)
		if got.Len() > min(len(input), 1<<10) {
			t.Fatalf("%d bytes of text", got.Len())
		}
		if err != nil {
			return
		}
		want, err := redis.NewConn(recordedConn{in: bytes.NewReader(input)}, 0, 0).Receive()
		if err != nil || textOf(want) != got.String() {
			t.Errorf("got %q, want %q (%v)", got.String(), textOf(want), err)
		}
	})
}
