package rsm_test

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestCallWithAnEndedContextHasNoEffect(t *testing.T) {
	run(t, false, func(c *cluster) {
		client := c.open()
		ended, cancel := context.WithCancel(c.Context())
		cancel()
		before := c.Leader().State()
		r := c.replicas[before.ID]
		errorOf := func(_ any, err error) error { return err }
		for call, err := range map[string]error{
			"Submit":      errorOf(r.Submit(ended, []byte{1})),
			"long Submit": errorOf(r.Submit(ended, make([]byte, 1<<20))),
			"SubmitOnce":  errorOf(r.SubmitOnce(ended, client, 1, []byte{1})),
			"Open":        errorOf(r.Open(ended)),
			"End":         r.End(ended, client),
		} {
			if !errors.Is(err, context.Canceled) {
				c.Errorf("%s returns %v", call, err)
			}
		}
		time.Sleep(time.Second)
		if after := c.Leader().State(); after.LastIndex != before.LastIndex {
			c.Errorf("the log has grown from index %d to %d", before.LastIndex, after.LastIndex)
		}
	})
}
