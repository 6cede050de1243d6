//go:build go1.25

package transport

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
)

func TestRepeatedRejectionIsLoggedAsOneWarning(t *testing.T) {
	synctest.Test(t, rejectThreeTimes)
}

func rejectThreeTimes(t *testing.T) {
	var tcp TCP
	for i, c := range []struct {
		reason string
		want   slog.Level
	}{{"bad certificate", slog.LevelWarn}, {"bad certificate", slog.LevelDebug}, {"unknown authority", slog.LevelWarn}} {
		if got := tcp.rejectionLevel(errors.New(c.reason)); got != c.want {
			t.Errorf("rejection %d has level %v, want %v", i, got, c.want)
		}
	}
}

func TestRoutineRejectionIsNotAWarning(t *testing.T) {
	otherServer := fmt.Errorf("%w 7", errOtherServer)
	badCertificate := errors.New("remote error: tls: bad certificate")
	for _, c := range []struct {
		reason    error
		host      string
		namesID   bool
		isRoutine bool
	}{
		{io.EOF, "", false, true},
		{&net.OpError{Op: "read", Err: syscall.ECONNRESET}, "", false, true},
		{io.ErrUnexpectedEOF, "a", true, false},
		{otherServer, "a", false, true},
		{otherServer, "", false, false},
		{badCertificate, "a", true, true},
		{badCertificate, "a", false, false},
		{badCertificate, "", true, false},
	} {
		tcp := TCP{options: Options{Host: c.host}}
		tcp.credentials.Store(&credentials{namesID: c.namesID})
		if got := tcp.rejectionLevel(c.reason); (got == slog.LevelDebug) != c.isRoutine {
			t.Errorf("%+v has the level %v", c, got)
		}
	}
}
