package trace

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// DirEnv is the name of the environment variable that turns tracing on. Its value is a directory,
// in which each process writes its own trace file.
const DirEnv = "PONTOON_TRACE"

// DefaultLimit is the size at which a recording stops, in bytes. A test of the
// labs takes a few MB.
const DefaultLimit = 256 << 20

// aMoment, in ns, is by how much the time of an event may be wrong. One that
// lies further back is of another clock.
const aMoment = int64(time.Second)

// Recorder writes a trace file. Its methods may be called from any goroutine, even inside a
// testing/synctest bubble. On a nil Recorder they do nothing. Nothing needs to be flushed: a
// recorded event is in the file even if the process then panics or is killed.
type Recorder struct {
	mu     sync.Mutex
	file   *file
	limit  int
	at     int   // where the next record goes
	latest int64 // time of the latest record, Unix ns
	readAt int64 // the time that a reader gives that record: it leaves out the clock's jumps
	closed bool
	err    error

	seed    uint64
	printed int // bytes that prints take

	lineBytes int               // bytes that lines take
	strings   map[string]uint64 // the numbers of the strings that lines refer to

	numbers map[uint64]int // of servers, by ID: see Number

	rotates     bool
	path, older string // its file, and the full one before it
	turn        int
}

// Create creates a trace file at path, and returns a Recorder that writes at most limit bytes to
// it. A limit of 0 means DefaultLimit. Create fails if the file exists.
func Create(path string, limit int64) (*Recorder, error) {
	return createSeeded(path, limit, 0, time.Now())
}

func createSeeded(path string, limit int64, seed uint64, start time.Time) (*Recorder, error) {
	if limit == 0 {
		limit = DefaultLimit
	}
	const least = headerSize + endSize
	if limit < least || limit > maxFile {
		return nil, fmt.Errorf("trace: %s: the limit is %d bytes, it must be from %d to %d", path, limit, least, int64(maxFile))
	}
	f, err := createFile(path, int(limit))
	if err != nil {
		return nil, fmt.Errorf("trace: %w", err)
	}
	r := &Recorder{file: f, path: path, limit: int(limit), seed: seed, latest: start.UnixNano(), readAt: start.UnixNano()}
	space, err := f.space(0, headerSize)
	if err == nil {
		err = f.wrote(0, appendHeader(space[:0], r.latest, seed))
	}
	if err != nil {
		f.close(0)
		return nil, fmt.Errorf("trace: %w", err)
	}
	r.at = headerSize
	return r, nil
}

var byDefault struct {
	once     sync.Once
	recorder *Recorder
}

// Default returns the process's Recorder. The first call creates its file, PID.trace, in the
// directory that $PONTOON_TRACE names. Default returns nil if the variable is not set. If the
// directory is not writable, it prints an error to stderr and returns nil.
func Default() *Recorder {
	byDefault.once.Do(func() {
		dir := os.Getenv(DirEnv)
		if dir == "" {
			return
		}
		r, err := createIn(dir, 0, time.Now())
		if err != nil {
			fmt.Fprintf(os.Stderr, "pontoon: tracing is disabled: %v (%s=%s)\n", err, DirEnv, dir)
			return
		}
		byDefault.recorder = r
	})
	return byDefault.recorder
}

// createIn creates PID.trace in the directory, or, if an earlier process of the
// same number was there, PID-2.trace and so on.
func createIn(dir string, limit int64, start time.Time) (*Recorder, error) {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return nil, fmt.Errorf("trace: %w", err)
	}
	for n := 1; ; n++ {
		name := fmt.Sprintf("%d%s", os.Getpid(), Extension)
		if n > 1 {
			name = fmt.Sprintf("%d-%d%s", os.Getpid(), n, Extension)
		}
		r, err := createSeeded(filepath.Join(dir, name), limit, seedOfProcess(), start)
		if err == nil || !errors.Is(err, fs.ErrExist) || n == 1000 {
			return r, err
		}
	}
}

// Record appends e to the trace, with the current time in place of e.At. It does not retain e.
// Strings are truncated to 16 KiB. An event with an invalid Kind, Role, Type or server number is
// dropped.
func (r *Recorder) Record(e *Event) {
	if r == nil {
		return
	}
	at := time.Now()
	r.mu.Lock()
	r.record(e, r.after(at))
	r.mu.Unlock()
}

// RecordAll appends several events, all with the current time. No other goroutine's event comes
// between them.
func (r *Recorder) RecordAll(events []Event) {
	if r != nil {
		r.RecordAt(time.Now(), events)
	}
}

// RecordAt is like [Recorder.RecordAll], but stamps the events with the given time instead of the
// current time. The given time should be in the recent past. If it is a second or more before the
// previous event's, that counts as a jump of the clock, and later events appear late by as much.
func (r *Recorder) RecordAt(at time.Time, events []Event) {
	if r == nil || len(events) == 0 {
		return
	}
	r.mu.Lock()
	now := r.after(at)
	for i := range events {
		r.record(&events[i], now)
	}
	r.mu.Unlock()
}

// record is Record with mu held.
func (r *Recorder) record(e *Event, now int64) {
	if r.closed || !writable(e) {
		return
	}
	if space := r.space(room(e)); space != nil {
		r.write(appendRecord(space[:sizeBytes], e, now-r.latest))
		r.latest, r.readAt = now, advance(r.readAt, now-r.latest)
	}
}

// space is where a record of up to need bytes goes; nil ends the recording.
func (r *Recorder) space(need int) []byte {
	if r.at+need+endSize > r.limit && !r.next() {
		r.end()
		return nil
	}
	space, err := r.file.space(r.at, need)
	if err != nil {
		r.fail(err)
		return nil
	}
	return space
}

// after is a time as it is recorded: not before the latest record, unless it is
// of another clock. mu is held.
func (r *Recorder) after(at time.Time) int64 {
	now := at.UnixNano()
	if now < r.latest && r.latest-now < aMoment {
		return r.latest
	}
	return now
}

// write completes a record with its size, last: what is torn has none.
func (r *Recorder) write(record []byte) {
	binary.LittleEndian.PutUint16(record, uint16(len(record)-sizeBytes))
	if err := r.file.wrote(r.at, record); err != nil {
		r.fail(err)
		return
	}
	r.at += len(record)
}

// end says in the file that there is no more room, and records nothing more.
func (r *Recorder) end() {
	if space, err := r.file.space(r.at, endSize); err == nil {
		r.write(append(space[:sizeBytes], endOfSpace))
	}
	r.closed = true
}

// fail ends the recording, because the file could not be written: a full disk.
func (r *Recorder) fail(err error) {
	r.closed = true
	r.err = fmt.Errorf("trace: %w", err)
	fmt.Fprintf(os.Stderr, "pontoon: the trace ends here: %v\n", err)
}

// Close stops the recording and truncates the file to its content. If a write error stopped the
// recording earlier, Close returns that error. Later events are dropped.
func (r *Recorder) Close() error {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	if r.file != nil {
		if err := r.file.close(r.at); err != nil && r.err == nil {
			r.err = fmt.Errorf("trace: %w", err)
		}
		r.file = nil
	}
	return r.err
}
