package transport

import (
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/wire"
)

// A follower replies to an announcement when its download ends, and to heartbeats meanwhile.
func TestAnnouncementOfAnyLengthOutlastsTheSilenceTimeout(t *testing.T) {
	for _, bytes := range []int{100, longRequest, 20 << 10} {
		synctest.Test(t, func(t *testing.T) {
			const download = 4 * silence
			one := linkedPair(t, &link{}, func(request []byte) ([]byte, error) {
				if request[0] == wire.Announcement {
					time.Sleep(download)
				}
				return nil, nil
			})
			keepSending(t, one, 30)
			announcement, begin := make([]byte, bytes), time.Now()
			announcement[0] = wire.Announcement
			if got := <-sendTo2(one, announcement); got.err != nil || time.Since(begin) != download {
				t.Errorf("%d bytes: %v after %v", bytes, got.err, time.Since(begin))
			}
		})
	}
}
