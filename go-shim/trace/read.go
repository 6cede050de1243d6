package trace

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"time"
)

// Extension is the file name extension of trace files.
const Extension = ".trace"

// What a trace may have.
const (
	maxFile   = 1 << 30 // bytes of a file
	maxEvents = 1 << 24
	maxStart  = 1 << 62 // when a file was begun, Unix ns
	// maxSpan is the longest time within a file; maxGap the longest between
	// two records of one clock. A longer one, and one that is negative, is a
	// change of clocks: a bubble of testing/synctest begins in the year 2000.
	maxSpan = 100 * 365 * 24 * int64(time.Hour)
	maxGap  = 365 * 24 * int64(time.Hour)
)

// Read reads the given files, and all .trace files in the given directories, and merges them by
// time. The events of one file keep their order, even if its clock jumped. A record that was partly
// written when a process exited is omitted. Any other invalid data is an error that gives its
// position.
func Read(paths ...string) (*Trace, error) {
	t, _, err := read(paths, maxEvents, errTooMany, 0)
	return t, err
}

// ReadFirst is like [Read], but returns only the beginning of the trace: it stops reading each file
// after the given number of events. The boolean result is true if events were left out.
func ReadFirst(path string, most int) (t *Trace, more bool, err error) {
	return read([]string{path}, min(most, maxEvents), errEnough, 0)
}

// ReadLast is like [Read], but keeps the details only of the given number of records at the end of each
// file. Of the earlier part it keeps an outline: the starts and stops of tests and servers, links, accepted
// and applied commands, the clients' operations, and the lines that belong to no other event.
func ReadLast(path string, detailed int) (*Trace, error) {
	t, _, err := read([]string{path}, maxEvents, errTooMany, max(detailed, 1))
	return t, err
}

// outline passes the events of a file to see. Of the first so many, it passes only those of an outline.
func outline(first int, see func(e Event) error) func(e Event) error {
	return func(e Event) error {
		if first--; first < 0 {
			return see(e)
		}
		switch e.Kind {
		case Run, TestStart, TestEnd, Failure, Make, Kill, Link, Group, Name, Receive, Invoke, Result, lineString:
		case Propose:
			if !e.Flag {
				return nil
			}
		case lineRecord:
			if lineKind(&e) <= LineDelivery || e.Message != nil && e.Message.ID != 0 && lineKind(&e) != LineWrite && lineKind(&e) != LineConfig {
				return nil
			}
		default:
			return nil
		}
		return see(e)
	}
}

// read reads at most so many events. If there are more they are left out where
// beyond is errEnough, and otherwise that is the error. If detailed is not 0, see ReadLast.
func read(paths []string, most int, beyond error, detailed int) (*Trace, bool, error) {
	var files []string
	for _, path := range paths {
		found, err := filesOf(path)
		if err != nil {
			return nil, false, err
		}
		files = append(files, found...)
	}
	var parts []part
	// What comes later is not known of each file: because it was not read, or not recorded.
	until, end := time.Duration(math.MaxInt64), time.Duration(math.MaxInt64)
	full, left, seed := false, most, uint64(0)
	for _, path := range files {
		records, outlined := countFile(path, left), 0
		if detailed > 0 {
			outlined = max(0, records-detailed)
		}
		p := newPart(records - outlined)
		last, err := scanFile(path, outline(outlined, p.keep(left, beyond)))
		switch {
		case errors.Is(err, errEnough) && len(p.events) == 0:
			until = min(until, time.Duration(last.now))
		case errors.Is(err, errEnough):
			until = min(until, p.events[len(p.events)-1].At)
		case err != nil:
			return nil, false, err
		}
		if beyond != errEnough {
			left -= len(p.events)
		}
		if last.full {
			full, end = true, min(end, time.Duration(last.now))
		}
		parts, seed = append(parts, p), last.seed
	}
	align(parts)
	renumber(parts)
	for i := range parts {
		parts[i].end(min(until, end))
	}
	more := until < math.MaxInt64
	t := &Trace{Full: full && !more}
	t.Events, t.Begin = merge(parts)
	if len(parts) == 1 && len(t.Events) > 0 { // a seeded run is one process
		t.Seed, t.Prints = seed, parts[0].prints
		for i := range t.Prints {
			t.Prints[i].At = max(0, t.Prints[i].At-time.Duration(t.Begin.UnixNano()))
		}
		t.Lines = parts[0].lines
		for i := range t.Lines {
			t.Lines[i].At = max(0, t.Lines[i].At-time.Duration(t.Begin.UnixNano()))
		}
	}
	return t, more, nil
}

// filesOf is a file, or the trace files of a directory.
func filesOf(path string) ([]string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("trace: %w", err)
	}
	if info.IsDir() {
		return filesIn(path)
	}
	return []string{path}, nil
}

// filesIn lists the trace files of a directory, in the order of their names.
func filesIn(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("trace: %w", err)
	}
	var paths []string
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) == Extension && !entry.IsDir() {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}
	if len(paths) == 0 {
		return nil, fmt.Errorf("trace: %s: there is no %s file in this directory", dir, Extension)
	}
	return paths, nil
}

// merge puts the parts' events in the order of time, and their times relative
// to the first, which it returns.
func merge(parts []part) ([]Event, time.Time) {
	if len(parts) == 1 {
		return relative(parts[0].events)
	}
	total := 0
	for i := range parts {
		total += len(parts[i].events)
	}
	events := make([]Event, 0, total)
	for len(events) < total {
		var next *part
		for i := range parts {
			p := &parts[i]
			if len(p.events) > 0 && (next == nil || p.events[0].At < next.events[0].At) {
				next = p
			}
		}
		events = append(events, next.events[0])
		next.events = next.events[1:]
	}
	return relative(events)
}

func relative(events []Event) ([]Event, time.Time) {
	if len(events) == 0 {
		return events, time.Time{}
	}
	begin := time.Unix(0, int64(events[0].At)).UTC()
	for i := len(events) - 1; i >= 0; i-- {
		events[i].At -= events[0].At
	}
	return events, begin
}

// countFile returns how many events a file seems to have, at most limit. What is
// wrong with it is found when it is read.
func countFile(path string, limit int) int {
	f, err := os.Open(path)
	if err != nil {
		return 0
	}
	defer f.Close()
	r := bufio.NewReaderSize(io.LimitReader(f, maxFile), 64<<10)
	_, _ = r.Discard(headerSize)
	record, n := make([]byte, 1<<16), 0
	for n < limit {
		if _, err := io.ReadFull(r, record[:sizeBytes]); err != nil {
			break
		}
		size := int(binary.LittleEndian.Uint16(record))
		if _, err := io.ReadFull(r, record[:size]); size == 0 || err != nil {
			break
		}
		n++
	}
	return n
}

// scanFile is scan for a file.
func scanFile(path string, see func(e Event) error) (tail, error) {
	f, err := os.Open(path)
	if err != nil {
		return tail{}, fmt.Errorf("trace: %w", err)
	}
	defer f.Close()
	// A file that is still being written to does not end.
	t, err := scan(bufio.NewReaderSize(io.LimitReader(f, maxFile), 64<<10), see)
	if err != nil {
		return t, fmt.Errorf("trace: %s: at byte %d: %w", path, t.at, err)
	}
	return t, nil
}

// tail is where a file's whole records end.
type tail struct {
	at   int64 // offset
	now  int64 // time of the last one, Unix ns
	full bool  // the recording stopped at its limit
	seed uint64
}

// scan calls see for each event of a file, with At in Unix time. After an error, the returned
// tail is the start of the record that is corrupt or that see rejected.
func scan(r *bufio.Reader, see func(e Event) error) (t tail, err error) {
	header := make([]byte, headerSize)
	n, err := io.ReadFull(r, header)
	if err != nil && !isEnd(err) {
		return t, err
	}
	start, blank, err := headerTime(header[:n])
	if blank || err != nil {
		return t, err
	}
	t = tail{at: headerSize, now: start, seed: headerSeed(header)}
	record := make([]byte, 1<<16)
	for {
		if _, err := io.ReadFull(r, record[:sizeBytes]); err != nil {
			return t, unlessEnd(err)
		}
		size := int(binary.LittleEndian.Uint16(record))
		if size == 0 {
			return t, nil
		}
		if _, err := io.ReadFull(r, record[:size]); err != nil {
			return t, unlessEnd(err)
		}
		if size == 1 && record[0] == endOfSpace {
			t.full = true
			return t, nil
		}
		e, since, err := parseRecord(record[:size])
		if err != nil {
			if isLast(r) {
				return t, nil
			}
			return t, err
		}
		now := advance(t.now, since)
		if now-start > maxSpan {
			return t, errors.New("the trace is longer than a century")
		}
		e.At = time.Duration(now)
		if err := see(e); err != nil {
			return t, err
		}
		t.at, t.now = t.at+int64(sizeBytes+size), now
	}
}

// advance returns a record's time from that of the previous record and the interval between them.
// A jump of the clock takes no time.
func advance(previous, since int64) int64 {
	if since > 0 && since < maxGap {
		return previous + since
	}
	return previous
}

func isEnd(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

func unlessEnd(err error) error {
	if isEnd(err) {
		return nil
	}
	return err
}

// isLast tells that nothing but zeros follows: a record before that may be
// torn.
func isLast(r *bufio.Reader) bool {
	for {
		next, err := r.Peek(1)
		if err != nil {
			return isEnd(err)
		}
		next, _ = r.Peek(max(1, r.Buffered()))
		if len(bytes.Trim(next, "\x00")) > 0 {
			return false
		}
		r.Discard(len(next))
	}
}
