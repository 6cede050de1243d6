package trace

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// Extension is the file name extension of trace files.
const Extension = ".trace"

// What a trace may have.
const (
	maxFile  = 1 << 30 // bytes of a file
	maxStart = 1 << 62 // when a file was begun, Unix ns
	// maxSpan is the longest time within a file; maxGap the longest between
	// two records of one clock. A longer one, and one that is negative, is a
	// change of clocks: a bubble of testing/synctest begins in the year 2000.
	maxSpan = 100 * 365 * 24 * int64(time.Hour)
	maxGap  = 365 * 24 * int64(time.Hour)
)

// Read reads the given files, and all .trace files in the given directories, and merges them by
// time. The events of one file keep their order, even if its clock jumped. A record that was partly
// written when a process exited is omitted. Any other invalid data is an error that gives its
// position. A trace that is too long gives [ErrTooLong], before any of it is held in memory.
func Read(paths ...string) (*Trace, error) {
	files, err := allFiles(paths)
	if err != nil {
		return nil, err
	}
	records, err := measureAll(files)
	if err != nil {
		return nil, err
	}
	t, _, err := read(files, maxRecords, func(i int) (kept, outlined int) { return records[i], 0 })
	return t, err
}

// ReadFirst is like [Read], but returns only the beginning of the trace: it stops reading each file
// after the given number of events. The boolean result is true if events were left out.
func ReadFirst(path string, most int) (t *Trace, more bool, err error) {
	files, err := filesOf(path)
	if err != nil {
		return nil, false, err
	}
	most = min(most, maxRecords/2/len(files)) // the other half is for prints and lines
	return read(files, most, func(i int) (kept, outlined int) { return measure(files[i], most).records, 0 })
}

// ReadLast is like [Read], but keeps the details only of the given number of records at the end of each
// file. Of the earlier part it keeps an outline: the starts and stops of tests and servers, links, accepted
// and applied commands, the clients' operations, and the lines that belong to no other event.
// The error is [ErrTooLong] if even that is too long.
func ReadLast(path string, detailed int) (*Trace, error) {
	files, err := filesOf(path)
	if err != nil {
		return nil, err
	}
	t, _, err := read(files, maxRecords, func(i int) (kept, outlined int) {
		records := measure(files[i], math.MaxInt).records
		kept = min(records, max(detailed, 1))
		return kept, records - kept
	})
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

// read reads at most so many events of each file. For the file at an index, plan returns how many records to make
// room for, and how many at its beginning to outline.
func read(files []string, most int, plan func(i int) (kept, outlined int)) (*Trace, bool, error) {
	var parts []part
	// What comes later is not known of each file: because it was not read, or not recorded.
	until, end := time.Duration(math.MaxInt64), time.Duration(math.MaxInt64)
	full, budget, seed := false, maxRecords, uint64(0)
	for i, path := range files {
		kept, outlined := plan(i)
		p := newPart(kept)
		last, err := scanFile(path, outline(outlined, limited(&budget, p.keep(most))))
		switch {
		case errors.Is(err, errEnough) && len(p.events) == 0:
			until = min(until, time.Duration(last.now))
		case errors.Is(err, errEnough):
			until = min(until, p.events[len(p.events)-1].At)
		case err != nil:
			return nil, false, err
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

// allFiles is filesOf for several paths.
func allFiles(paths []string) (files []string, err error) {
	for _, path := range paths {
		found, err := filesOf(path)
		if err != nil {
			return nil, err
		}
		files = append(files, found...)
	}
	return files, nil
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
	// The parts that have events left, by the time of the next one. Of equals, the earlier part comes first.
	var queue []int
	order := func(a, b int) int { return cmp.Or(cmp.Compare(parts[a].events[0].At, parts[b].events[0].At), a-b) }
	total := 0
	for i := range parts {
		if total += len(parts[i].events); len(parts[i].events) > 0 {
			queue = append(queue, i)
		}
	}
	slices.SortFunc(queue, order)
	events := make([]Event, 0, total)
	for len(queue) > 0 {
		first := queue[0]
		p := &parts[first]
		events, p.events = append(events, p.events[0]), p.events[1:]
		if len(p.events) == 0 {
			p.events, queue = nil, queue[1:]
			continue
		}
		place, _ := slices.BinarySearchFunc(queue[1:], first, order)
		copy(queue, queue[1:place+1])
		queue[place] = first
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
