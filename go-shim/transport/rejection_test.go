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

func TestWarningsAreBoundedForEveryReason(t *testing.T) {
	for _, c := range []struct {
		format string
		want   int
	}{
		{"read tcp 127.0.0.1:7001->127.0.0.1:%d: i/o timeout", 1},
		{"read tcp [::1]:7001->[::1]:%d: i/o timeout", 1},
		{"x509: certificate has expired: current time 2027-01-02T12:00:%dZ is after 2026-01-01T00:00:00Z", 1},
		{"tls: oversized record received with length %d", similarWarningsMax},
		{"unknown name \"%c\"", similarWarningsMax},
		{"unknown name %c", warningsMax},
	} {
		synctest.Test(t, func(t *testing.T) {
			var limit warningLimit
			count := 0
			for i := range 500 {
				if limit.level(fmt.Errorf(c.format, 1000+i)) == slog.LevelWarn {
					count++
				}
				time.Sleep(100 * time.Millisecond) // virtual time
			}
			if count != c.want {
				t.Errorf("%s: %d warnings, want %d", c.format, count, c.want)
			}
			if c.want < warningsMax && limit.level(errGreeting) != slog.LevelWarn {
				t.Errorf("%s hides another reason", c.format)
			}
		})
	}
}
