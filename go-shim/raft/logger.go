package raft

import (
	"context"
	"log/slog"
	"sync"
)

// logQueueMax bounds the records that wait for a slow logger. Beyond it the oldest are dropped.
const logQueueMax = 1024

// logQueue passes records to Config.Logger in order and outside the node's lock, so that a slow
// handler does not stall the node.
type logQueue struct {
	logger *slog.Logger

	mu         sync.Mutex
	records    []logRecord
	dropped    int
	isDraining bool
}

type logRecord struct {
	level   slog.Level
	message string
	args    []any
}

// logLater queues a record, with the server's ID as its first attribute.
func (r *replica) logLater(level slog.Level, message string, args ...any) {
	if r.log.add(logRecord{level, message, append([]any{"id", r.state.ID}, args...)}) {
		r.spawn(r.log.drain)
	}
}

// warn is logLater for a caller that does not hold the lock. A stopped node logs nothing.
func (n *Node) warn(message string, args ...any) {
	n.unlessStopped(func(r *replica) {
		r.logLater(slog.LevelWarn, message, args...)
	})
}

// add queues a record and reports whether the caller must start drain.
func (q *logQueue) add(record logRecord) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.records) == logQueueMax {
		q.dropped++
		q.records = q.records[1:] // the newest record may be why the node stopped
	}
	q.records = append(q.records, record)
	wasDraining := q.isDraining
	q.isDraining = true
	return !wasDraining
}

// drain logs records until the queue is empty.
func (q *logQueue) drain() {
	for {
		q.mu.Lock()
		records, dropped := q.records, q.dropped
		q.records, q.dropped, q.isDraining = nil, 0, len(records) > 0
		q.mu.Unlock()
		if len(records) == 0 {
			return
		}
		if dropped > 0 {
			q.logger.Warn("raft: the logger is too slow, records were dropped", "count", dropped)
		}
		for _, record := range records {
			q.logger.Log(context.Background(), record.level, record.message, record.args...)
		}
	}
}
