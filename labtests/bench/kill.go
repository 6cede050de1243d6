package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize/english"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pontoon.dev/labrun/benchreport"
)

const (
	writersPerMember = 6
	// keptEntries is how far a member can fall behind before it needs a snapshot.
	keptEntries = 2000
	// recoveryTimeout limits an election, a restart, and a pause in acknowledged writes.
	recoveryTimeout = 30 * time.Second
)

func withRecoveryTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, recoveryTimeout, fmt.Errorf("no leader, or a member does not reply, after %v", recoveryTimeout))
}

func (m *member) logFile() string { return filepath.Join(m.dir, "log") }

// killRounds kills members of an etcd with SIGKILL while clients write, and starts them again.
// It fails if a member does not serve again, or if a write is lost or applied twice.
func killRounds(ctx context.Context, o *options) error {
	etcd := &system{program: o.etcd, dial: dialEtcd, args: func(c *cluster, m *member) []string {
		return append(etcdArgs(c, m), "--log-level=info", "--log-outputs="+m.logFile(), "--auto-compaction-retention=20s",
			"--snapshot-count=1000", fmt.Sprint("--snapshot-catchup-entries=", keptEntries))
	}}
	if err := os.MkdirAll(o.work, 0o777); err != nil {
		return err
	}
	starting, cancel := withRecoveryTimeout(ctx)
	defer cancel()
	c, err := startCluster(starting, etcd, defaultShape(3, 1), o.work)
	if err != nil {
		return c.fail(err)
	}
	writes := new(ledger)
	delays, err := c.killUnderLoad(ctx, writes, o.kills)
	if err == nil {
		err = c.holds(ctx, writes)
	}
	snapshots := c.installedSnapshots()
	if err == nil && snapshots == 0 {
		err = errors.New("no member has installed a snapshot, so the rounds show too little")
	}
	if err != nil {
		return c.fail(err)
	}
	c.stop()
	fmt.Printf("%s of kill -9, %s installed, %d writes, none lost; a restarted member served after %.1f s (median), %.1f s at worst\n",
		english.Plural(o.kills, "round", ""), english.Plural(snapshots, "snapshot", ""),
		writes.total.Load(), benchreport.Median(delays), slices.Max(delays))
	return nil
}

// fail kills the members, and adds to an error where to look for its cause.
func (c *cluster) fail(err error) error {
	defer c.kill()
	return fmt.Errorf("%w%s\nThe members' logs and data are in %s", err, c.lastOutput(), c.dir)
}

// killUnderLoad returns the seconds from each round's restart until the members served.
func (c *cluster) killUnderLoad(ctx context.Context, writes *ledger, rounds int) (delays []float64, err error) {
	ctx, cancel := context.WithCancel(ctx)
	var writers sync.WaitGroup
	defer writers.Wait()
	defer cancel()
	for _, m := range slices.Repeat(c.members, writersPerMember) {
		to, err := c.dial(m.address)
		if err != nil {
			return nil, err
		}
		writers.Go(func() { writes.write(ctx, to) })
	}
	for round := 1; round <= rounds; round++ {
		delay, err := c.killRound(ctx, writes, round)
		if err != nil {
			return nil, fmt.Errorf("round %d: %w", round, err)
		}
		delays = append(delays, delay.Seconds())
	}
	return delays, nil
}

// killRound kills a follower, the leader or all members. In every other round the victim
// misses so many writes that it needs a snapshot.
func (c *cluster) killRound(ctx context.Context, writes *ledger, round int) (time.Duration, error) {
	if err := writes.await(ctx, 100+rand.Int64N(500)); err != nil {
		return 0, err
	}
	electing, cancel := withRecoveryTimeout(ctx)
	defer cancel()
	leaders, err := c.leaders(electing)
	if err != nil {
		return 0, err
	}
	followers := slices.DeleteFunc(slices.Clone(c.members), func(m *member) bool { return m == leaders[0] })
	who, victims := "a follower", []*member{followers[rand.IntN(len(followers))]}
	missed := int64(round%2)*keptEntries*5/4 + rand.Int64N(keptEntries)
	switch {
	case round%10 == 0:
		who, victims, missed = "every member", c.members, 0
	case round%3 == 0:
		who, victims = "the leader", leaders
	}
	for _, m := range victims {
		m.kill()
	}
	if err := writes.await(ctx, missed); err != nil {
		return 0, err
	}
	delay, err := c.restart(victims)
	if err == nil {
		fmt.Printf("round %d: %s missed %d writes, and served after %.1f s\n", round, who, missed, delay.Seconds())
	}
	return delay, err
}

// restart starts members, and returns the time until each has answered a linearizable read.
func (c *cluster) restart(members []*member) (time.Duration, error) {
	start := time.Now()
	for _, m := range members {
		if err := c.start(m); err != nil {
			return 0, err
		}
	}
	for _, m := range members {
		if err := read(m.client, start.Add(recoveryTimeout), keyName(rand.IntN(loadKeys))); err != nil {
			return 0, fmt.Errorf("the restarted member at %s does not serve: %w", m.address, err)
		}
	}
	return time.Since(start), nil
}

// installedSnapshots counts the snapshots from a leader that the members have logged.
func (c *cluster) installedSnapshots() (count int) {
	for _, m := range c.members {
		log, _ := os.ReadFile(m.logFile())
		count += bytes.Count(log, []byte(`"applied snapshot"`))
	}
	return count
}

// holds checks that every member has the writes, and that all members have the same.
func (c *cluster) holds(ctx context.Context, writes *ledger) error {
	ctx, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	var revision int64 // the first member's: a write that was given up may still arrive
	var first []int64
	for _, m := range c.members {
		all, err := m.client.(etcdClient).Get(ctx, "", clientv3.WithPrefix(), clientv3.WithKeysOnly(), clientv3.WithRev(revision))
		if err != nil {
			return err
		}
		versions := make([]int64, loadKeys)
		for _, kv := range all.Kvs {
			k, err := strconv.Atoi(string(kv.Key))
			if err != nil || k < 0 || k >= loadKeys {
				return fmt.Errorf("the member at %s has key %q, which no client wrote", m.address, kv.Key)
			}
			versions[k] = kv.Version
		}
		if err := writes.check(versions); err != nil {
			return fmt.Errorf("the member at %s: %w", m.address, err)
		}
		if first == nil {
			first, revision = versions, all.Header.Revision
		} else if !slices.Equal(first, versions) {
			return fmt.Errorf("the members differ at revision %d", revision)
		}
	}
	return nil
}

// ledger counts the writes to each key. etcd counts them too, in the key's version.
type ledger struct {
	sent, acknowledged [loadKeys]atomic.Int64
	total              atomic.Int64 // of the acknowledged writes
}

// write writes until the context ends, and then closes the client.
func (l *ledger) write(ctx context.Context, to client) {
	defer to.close()
	for ctx.Err() == nil {
		k := rand.IntN(loadKeys)
		l.sent[k].Add(1)
		if write(to, time.Now().Add(time.Second), keyName(k)) == nil {
			l.acknowledged[k].Add(1)
			l.total.Add(1)
		}
	}
}

// await waits until so many more writes are acknowledged.
func (l *ledger) await(ctx context.Context, writes int64) error {
	goal := l.total.Load() + writes
	for seen, since := l.total.Load(), time.Now(); seen < goal; time.Sleep(10 * time.Millisecond) {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if now := l.total.Load(); now > seen {
			seen, since = now, time.Now()
		} else if time.Since(since) > recoveryTimeout {
			return errors.New("a majority is alive, but takes no writes")
		}
	}
	return nil
}

// check compares the versions of all keys with the counts.
func (l *ledger) check(versions []int64) error {
	for k, version := range versions {
		if least, most := l.acknowledged[k].Load(), l.sent[k].Load(); version < least || version > most {
			return fmt.Errorf("key %d was written %d times, but %d writes were sent and %d acknowledged", k, version, most, least)
		}
	}
	return nil
}
