package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	warmUp   = time.Second
	measured = 5 * time.Second
	kills    = 5 // of a leader, in each repeat
	comeBack = 3 * time.Second
	keys     = 100_000
)

var value = strings.Repeat("v", 128)

// results are the tables of a benchmark.
type results struct{ loads, rest table }

// bench measures systems in turn, in clusters of some sizes, and prints tables.
func bench(root string, repeats int, systems []*system, sizes ...int) error {
	var names []string
	for _, s := range systems {
		names = append(names, s.name)
	}
	r := results{
		loads: table{names: names, columns: []string{"writes/s", "median ms", "99th percentile ms", "CPU µs per write"}},
		rest:  table{names: names, columns: []string{"reads/s, 64 clients", "peak memory of a member, MB", "first write after a leader's kill -9, s"}},
	}
	for i := range repeats {
		for _, size := range sizes {
			for j := range systems {
				s := systems[(i+j)%len(systems)] // they take turns in going first
				if err := r.measure(s, root, size); err != nil {
					return fmt.Errorf("%s, members %d: %w", s.name, size, err)
				}
			}
		}
		fmt.Printf("%d of %d repeats\n", i+1, repeats)
	}
	fmt.Printf("\n%s\n%s", r.loads.String(), r.rest.String())
	return nil
}

// measure runs every load on a fresh cluster, and then kills leaders if the
// others are a majority.
func (r *results) measure(s *system, root string, size int) error {
	c, err := startCluster(s, root, size)
	if err != nil {
		return err
	}
	defer c.stop()
	members := plural(size, "member")
	for _, clients := range []int{1, 64, 256} {
		figures, err := c.load(clients, put)
		if err != nil {
			return err
		}
		r.loads.add(members+", "+plural(clients, "client"), s.name, figures)
	}
	reads, err := c.load(64, read)
	if err != nil {
		return err
	}
	memory, pause := c.memoryMB(), math.NaN()
	if size > 2 {
		if pause, err = c.failover(); err != nil {
			return err
		}
	}
	r.rest.add(members, s.name, []float64{reads[0], memory, pause})
	return nil
}

func plural(n int, noun string) string {
	if n > 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}

// operation is what a client does again and again.
type operation func(ctx context.Context, with client) error

// load lets so many clients work with the leader, each doing one thing after the other.
func (c *cluster) load(clients int, what operation) ([]float64, error) {
	leader, err := c.leader()
	if err != nil {
		return nil, err
	}
	workers := make([]client, clients)
	for i := range workers {
		if workers[i], err = leader.dial(leader.address); err != nil {
			return nil, err
		}
		defer workers[i].close()
	}
	if _, err := repeat(workers, what, warmUp); err != nil {
		return nil, err
	}
	cpu, start := c.cpu(), time.Now()
	took, err := repeat(workers, what, measured)
	if err != nil {
		return nil, err
	}
	n, seconds := float64(len(took)), time.Since(start).Seconds()
	slices.Sort(took)
	ms := func(percent int) float64 { return took[len(took)*percent/100].Seconds() * 1000 }
	return []float64{n / seconds, ms(50), ms(99), float64((c.cpu() - cpu).Microseconds()) / n}, nil
}

// repeat returns how long each operation took. The clients use the same processors as the
// servers, so they do as little as they can beside it.
func repeat(workers []client, what operation, duration time.Duration) ([]time.Duration, error) {
	ctx, cancel := context.WithTimeout(context.Background(), duration+10*time.Second)
	defer cancel()
	var group sync.WaitGroup
	took, failed := make([][]time.Duration, len(workers)), make([]error, len(workers))
	end := time.Now().Add(duration)
	for i := range workers {
		group.Go(func() {
			for start := time.Now(); start.Before(end) && failed[i] == nil; start = time.Now() {
				failed[i] = what(ctx, workers[i])
				took[i] = append(took[i], time.Since(start))
			}
		})
	}
	group.Wait()
	return slices.Concat(took...), errors.Join(failed...)
}

func put(ctx context.Context, to client) error { return to.put(ctx, key(), value) }

func read(ctx context.Context, from client) error { return from.get(ctx, key()) }

func key() string { return fmt.Sprintf("%016d", rand.IntN(keys)) }

// failover kills leaders, one after the other, and returns the median of the
// seconds until another one took a write.
func (c *cluster) failover() (float64, error) {
	var pauses []float64
	for range kills {
		leader, err := c.leader()
		if err != nil {
			return 0, err
		}
		rest := c.others(leader)
		leader.kill()
		start := time.Now()
		for i := 0; !rest[i%len(rest)].takesWrite(); i++ {
			if time.Since(start) > patience {
				return 0, fmt.Errorf("no write in %v after the leader was killed", patience)
			}
		}
		pauses = append(pauses, time.Since(start).Seconds())
		if err := leader.start(); err != nil {
			return 0, err
		}
		time.Sleep(comeBack)
	}
	return median(pauses), nil
}

// takesWrite asks for an answer soon, because another member may lead by then. The limit
// is also how exactly failover measures.
func (m *member) takesWrite() bool {
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	return put(ctx, m.client) == nil
}
