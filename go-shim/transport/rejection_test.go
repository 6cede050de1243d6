//go:build go1.25

package transport

import (
	"errors"
	"log/slog"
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
