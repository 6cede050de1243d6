package main

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/gomodule/redigo/redis"

	"pontoon.dev/labrun/benchreport"
)

const (
	maxKeys       = 5_000_000
	keyValueBytes = 100
	pipelineDepth = 1000
	// checkedKeys is about how many keys are read back after the restart.
	checkedKeys = 1000
	// settleTime passes between the last write and the measurement of memory.
	settleTime = time.Second
)

// valueOf returns a key's value. It is pseudo-random, because Redis compresses its snapshots.
func valueOf(number int) string {
	random := rand.NewPCG(uint64(number), 1)
	raw := make([]byte, 0, keyValueBytes)
	for base64.StdEncoding.EncodedLen(len(raw)) <= keyValueBytes {
		raw = binary.LittleEndian.AppendUint64(raw, random.Uint64())
	}
	return base64.StdEncoding.EncodeToString(raw)[:keyValueBytes]
}

// fillAndRestart writes count keys to a single server, kills it, and measures the time from its start
// until it returns the key that was written last. The page cache stays warm, but pontoon-kv reads its log from the
// disk, and its restart includes its election. The memory of Redis excludes the child process that rewrites its log.
func (c *cluster) fillAndRestart(ctx context.Context, count int) (metrics, error) {
	m := c.members[0]
	if err := fill(ctx, m.address, count); err != nil {
		return nil, fmt.Errorf("writing the keys: %w", err)
	}
	if err := sleep(ctx, settleTime); err != nil {
		return nil, err
	}
	filled, err := c.usage()
	if err != nil {
		return nil, err
	}
	m.kill()
	began := time.Now()
	if err := c.start(m); err != nil {
		return nil, err
	}
	if err := c.await(ctx, "a read after the restart", func() bool {
		_, err := m.client.get(time.Now().Add(operationTimeout), keyName(count-1))
		return err == nil
	}); err != nil {
		return nil, err
	}
	restart := time.Since(began)
	if err := checkKeys(m.client, count); err != nil {
		return nil, err
	}
	restarted, err := c.usage()
	return metrics{
		loadedMemory.Key: filled.residentMB, benchreport.PeakMemory.Key: max(filled.peakMB, restarted.peakMB),
		restartMemory.Key: restarted.residentMB, restartTime.Key: restart.Seconds(),
	}, err
}

// fill writes the keys in order, pipelined on one connection.
func fill(ctx context.Context, address string, count int) error {
	conn, err := redis.DialContext(ctx, "tcp", address, redis.DialReadTimeout(waitTimeout), redis.DialWriteTimeout(waitTimeout))
	if err != nil {
		return err
	}
	defer conn.Close()
	for first := 0; first < count && err == nil; first += pipelineDepth {
		batch := min(pipelineDepth, count-first)
		for i := range batch {
			err = cmp.Or(err, conn.Send("SET", keyName(first+i), valueOf(first+i)))
		}
		err = cmp.Or(err, conn.Flush(), ctx.Err())
		for i := 0; i < batch && err == nil; i++ {
			_, err = conn.Receive()
		}
	}
	return err
}

// checkKeys reads an evenly spaced sample of the keys, starting with the last.
func checkKeys(from client, count int) error {
	for number := count - 1; number >= 0; number -= max(1, count/checkedKeys) {
		value, err := from.get(time.Now().Add(operationTimeout), keyName(number))
		if err != nil {
			return err
		}
		if want := valueOf(number); value != want {
			return fmt.Errorf("after the restart, key %s has the value %q instead of %q", keyName(number), value, want)
		}
	}
	return nil
}
