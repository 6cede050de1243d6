package raft

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"testing/synctest"
)

func TestCallerMayChangeAQueuedCommandAfterItsContextEnds(t *testing.T) {
	onFake(t, func(n *Node, machine *fake, h *host) {
		var proposed, applied [][]byte
		resume := make(chan struct{})
		h.apply = func(entry Entry) any {
			<-resume
			applied = append(applied, entry.Command)
			return nil
		}
		applyGroup(n, machine) // the next round stays held
		for i, length := range []int{1, longCommand - 1, longCommand, longCommand, 2, 3 * longCommand} {
			command := bytes.Repeat([]byte{byte(i + 1)}, length)
			proposed = append(proposed, bytes.Clone(command))
			ctx, cancel := context.WithCancel(machine.Context())
			go func() {
				defer clear(command)
				if i%2 == 0 {
					n.Propose(ctx, command)
				} else {
					n.ProposeAll(ctx, [][]byte{command})
				}
			}()
			synctest.Wait()
			cancel()
			synctest.Wait()
		}
		close(resume)
		synctest.Wait()
		if !slices.EqualFunc(applied[3:], proposed, bytes.Equal) {
			t.Errorf("the applied commands begin with %.2x, want %.2x", applied[3:], proposed)
		}
	})
}
