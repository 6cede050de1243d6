package cluster

import (
	"testing"
	"testing/synctest"
)

// The node relies on ReportsLosses, and would wait for a request that gets no result.
func TestRequestFailsUntilTheServerIsReachedAtItsAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var closed network
		var results []error
		closed.Send(2, []byte("request"), func(_ []byte, err error) { results = append(results, err) })
		if synctest.Wait(); len(results) != 1 || results[0] != errUnreached || !closed.ReportsLosses(&closed) {
			t.Errorf("the results are %v, and losses are reported: %v", results, closed.ReportsLosses(&closed))
		}
	})
}
