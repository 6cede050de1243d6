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

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	writersPerMember = 6
	// keptEntries is how far a member can fall behind before it needs a snapshot.
	keptEntries = 2000
)

// killRounds kills members of an etcd with SIGKILL while clients write, and starts them again.
// It fails if a member does not serve again, or if a write is lost or applied twice.
func killRounds(root, raft string, rounds int) error {
	etcd, err := etcdOn(root, raft)
	if err != nil {
		return err
	}
	etcd.args = func(folder string, i int, addresses []string) []string {
		return append(etcdArgs(folder, i, addresses), "--log-level=info", "--auto-compaction-retention=20s",
			"--snapshot-count=1000", fmt.Sprint("--snapshot-catchup-entries=", keptEntries))
	}
	c, err := startCluster(etcd, root, 3)
	if err != nil {
		return err
	}
	writes := new(ledger)
	delays, err := c.killUnderLoad(writes, rounds)
	if err == nil {
		err = c.holds(writes)
	}
	snapshots := c.installedSnapshots()
	if err == nil && snapshots == 0 {
		err = errors.New("no member has installed a snapshot, so the rounds show too little")
	}
	if err != nil {
		c.kill()
		return fmt.Errorf("%w\nThe members' logs and data are in %s", err, c.dir)
	}
	c.stop()
	fmt.Printf("%s of kill -9, %s installed, %d writes, none lost; a restarted member served after %.1f s (median), %.1f s at worst\n",
		plural(rounds, "round"), plural(snapshots, "snapshot"), writes.total.Load(), median(delays), slices.Max(delays))
	return nil
}

// killUnderLoad returns the seconds from each round's restart until the members served.
func (c *cluster) killUnderLoad(writes *ledger, rounds int) (delays []float64, err error) {
	ctx, cancel := context.WithCancel(context.Background())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer cancel()
	for _, m := range slices.Repeat(c.members, writersPerMember) {
		to, err := m.dial(m.address)
		if err != nil {
			return nil, err
		}
		writers.Go(func() { writes.write(ctx, to) })
	}
	for round := 1; round <= rounds; round++ {
		delay, err := c.killRound(writes, round)
		if err != nil {
			return nil, fmt.Errorf("round %d: %w", round, err)
		}
		delays = append(delays, delay.Seconds())
	}
	return delays, nil
}

// killRound kills a follower, the leader or all members. In every other round the victim
// misses so many writes that it needs a snapshot.
func (c *cluster) killRound(writes *ledger, round int) (time.Duration, error) {
	if err := writes.await(100 + rand.Int64N(500)); err != nil {
		return 0, err
	}
	leader, err := c.leader()
	if err != nil {
		return 0, err
	}
	who, victims := "a follower", []*member{c.others(leader)[rand.IntN(len(c.members)-1)]}
	missed := int64(round%2)*keptEntries*5/4 + rand.Int64N(keptEntries)
	switch {
	case round%10 == 0:
		who, victims, missed = "every member", c.members, 0
	case round%3 == 0:
		who, victims = "the leader", []*member{leader}
	}
	for _, m := range victims {
		m.kill()
	}
	if err := writes.await(missed); err != nil {
		return 0, err
	}
	delay, err := restart(victims)
	if err == nil {
		fmt.Printf("round %d: %s missed %d writes, and served after %.1f s\n", round, who, missed, delay.Seconds())
	}
	return delay, err
}

// restart starts members, and returns the time until each has answered a linearizable read.
func restart(members []*member) (time.Duration, error) {
	start := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for _, m := range members {
		if err := m.start(); err != nil {
			return 0, err
		}
	}
	for _, m := range members {
		if err := read(ctx, m.client); err != nil {
			return 0, fmt.Errorf("the restarted member at %s does not serve: %w", m.address, err)
		}
	}
	return time.Since(start), nil
}

// installedSnapshots counts the snapshots from a leader that the members have logged.
func (c *cluster) installedSnapshots() (count int) {
	for i := range c.members {
		log, _ := os.ReadFile(filepath.Join(c.dir, fmt.Sprint(i+1), "log"))
		count += bytes.Count(log, []byte(`"applied snapshot"`))
	}
	return count
}

// holds checks that every member has the writes, and that all members have the same.
func (c *cluster) holds(writes *ledger) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var revision int64 // the first member's: a write that was given up may still arrive
	var first []int64
	for _, m := range c.members {
		all, err := m.client.(etcdClient).Get(ctx, "", clientv3.WithPrefix(), clientv3.WithKeysOnly(), clientv3.WithRev(revision))
		if err != nil {
			return err
		}
		versions := make([]int64, keys)
		for _, kv := range all.Kvs {
			k, err := strconv.Atoi(string(kv.Key))
			if err != nil || k < 0 || k >= keys {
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
	sent, acknowledged [keys]atomic.Int64
	total              atomic.Int64 // of the acknowledged writes
}

// write writes until the context ends, and then closes the client.
func (l *ledger) write(ctx context.Context, to client) {
	defer to.close()
	for ctx.Err() == nil {
		k := rand.IntN(keys)
		l.sent[k].Add(1)
		attempt, cancel := context.WithTimeout(ctx, time.Second)
		if to.put(attempt, strconv.Itoa(k), value) == nil {
			l.acknowledged[k].Add(1)
			l.total.Add(1)
		}
		cancel()
	}
}

// await waits until so many more writes are acknowledged.
func (l *ledger) await(writes int64) error {
	goal := l.total.Load() + writes
	for seen, since := l.total.Load(), time.Now(); seen < goal; time.Sleep(10 * time.Millisecond) {
		if now := l.total.Load(); now > seen {
			seen, since = now, time.Now()
		} else if time.Since(since) > patience {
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
