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
	"time"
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

func TestAlternatingRejectionsWarnOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tcp TCP
		for range 2 {
			for _, want := range []slog.Level{slog.LevelWarn, slog.LevelDebug} {
				for serial := range 3 {
					if got := tcp.rejectionLevel(fmt.Errorf("certificate %d is revoked", serial)); got != want {
						t.Errorf("certificate %d has level %v, want %v", serial, got, want)
					}
				}
			}
			time.Sleep(time.Minute) // virtual time
		}
	})
}

func TestManyReasonsAreAllLoggedInBoundedMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var recent recentReasons
		for port := range 3 * recentReasonsMax {
			if reason := fmt.Sprint(port); !recent.add(reason) || recent.add(reason) {
				t.Fatalf("reason %d is not new exactly once", port)
			}
		}
		if len(recent.reasons) > recentReasonsMax {
			t.Errorf("%d reasons are kept", len(recent.reasons))
		}
	})
}
