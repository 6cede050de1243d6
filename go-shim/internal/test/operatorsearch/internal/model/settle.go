package model

import (
	"context"
	"slices"
	"time"
)

// settle waits for the requests, writes to every cluster, and checks all properties.
func (w *world) settle() {
	w.requests.Wait()
	for _, s := range w.running() {
		w.identify(s) // an empty server may have joined a cluster since the last look
	}
	for _, outcome := range w.outcomes {
		outcome()
	}
	w.outcomes = nil
	duties := map[*cluster]violation{}
	for _, c := range w.clusters {
		if duty, ok := w.driver.dutyToServe(c); ok {
			duties[c] = duty
			w.Count("check 1: a cluster must serve")
		}
	}
	w.checkLeadershipSettles()
	written := w.driver.await(duties)
	for i, c := range w.clusters {
		if written[c] == "" && c.isServing {
			w.Note("cluster %d does not serve", i+1)
		} else if written[c] != "" && !slices.Equal(c.next, c.members) {
			w.Note("the members at %v are %v", c.writer.host, c.next)
		}
		w.driver.observe(c, written[c])
		c.isServing, c.isUndisturbed, c.leaderLeaves = written[c] != "", written[c] != "", false
	}
	w.checkHealth()
	w.checkDeadEnds()
	w.checkDirectories()
}

// awaitWrites tries a write in every cluster, and returns the acknowledged ones. It waits long for a
// cluster that has a duty to serve, and for a server that must catch up, and briefly for the others.
func (w *world) awaitWrites(duties map[*cluster]violation, lags func(*server, map[*cluster]string) (isBehind, isDue bool)) map[*cluster]string {
	written := map[*cluster]string{}
	var late *server
	for began, limit := time.Now(), w.longWait; limit > 0 && time.Since(began) <= limit; {
		time.Sleep(w.poll)
		w.writeToLeaders(written)
		limit, late = 0, nil
		for _, s := range w.running() {
			if isBehind, isDue := lags(s, written); isDue {
				limit, late = w.longWait, s
			} else if isBehind || s.dir.cluster != nil && written[s.dir.cluster] == "" {
				limit = max(limit, 2*w.timeout)
			}
		}
		for c := range duties {
			if written[c] == "" {
				limit = w.longWait
			}
		}
	}
	if late != nil {
		w.Violate(procedures, "a server does not catch up", "%v: %s", late.host, w.describeServers())
	}
	for c, duty := range duties {
		if written[c] == "" && !w.driver.excuses(c) {
			w.Violate(duty.property, duty.kind, "%s", w.describeServers())
		}
	}
	return written
}

// writeToLeaders tries one write in each cluster that has not acknowledged one yet.
func (w *world) writeToLeaders(written map[*cluster]string) {
	for _, s := range w.running() {
		if s.node.Err() != nil {
			w.crash(s.host)
			continue
		}
		if _, ok := written[w.identify(s)]; ok || !s.isLeader() {
			continue
		}
		write := w.newWrite()
		err := within(w.writeWait, func(ctx context.Context) error { return s.propose(ctx, write) })
		if c := w.identify(s); err == nil && c != nil {
			w.checkAcknowledged(c, s)
			written[c], c.acknowledged, c.kept = write, append(c.acknowledged, write), append(c.kept, write)
			c.next, c.writer = s.members(), s
			for _, m := range c.members {
				c.removed[m.ID] = !hasID(c.next, m.ID)
			}
		}
	}
}
