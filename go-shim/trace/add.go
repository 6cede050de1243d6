package trace

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"time"
)

// AddFailure adds a test's [Failure] event, with the given text and time, to the finished trace at
// path, which is a file or a directory. It is for a failure that the recording process could not
// record itself, such as being killed. It does nothing if the trace already has a test failure.
//
// The event goes after the last complete record, and replaces a partly written one. A time that is
// earlier than that record's, such as the zero time, is moved up to it.
//
// AddFailure also works on a trace that has reached its size limit, which stays marked as full, and
// on one that is too long for [Read]. If the trace is corrupt or has no room for the event, AddFailure
// returns an error and changes nothing.
func AddFailure(path, text string, at time.Time) error {
	return addFailure(path, text, at, maxFile)
}

// addFailure is AddFailure with a limit of a file's bytes.
func addFailure(path, text string, at time.Time, bytes int64) error {
	paths, err := filesOf(path)
	if err != nil {
		return err
	}
	var last tail
	there := false
	for _, file := range paths {
		t, err := scanFile(file, func(e Event) error {
			there = there || e.Kind == Failure && e.Server == None
			return nil
		})
		if err != nil {
			return err
		}
		// A process that was killed may have left nothing, not even a header.
		if t.at > 0 && t.now >= last.now {
			last, path = t, file
		}
	}
	switch {
	case there:
		return nil
	case last.at == 0:
		return fmt.Errorf("trace: %s: nothing was recorded", path)
	}
	since := max(0, at.UnixNano()-last.now)
	if at.IsZero() || since >= maxGap {
		since = 0
	}
	return last.add(path, &Event{Server: None, Peer: None, Kind: Failure, Text: text}, since, bytes)
}

// add writes one more record, so many ns after the last whole one of a file, of
// at most limit bytes.
func (t tail) add(path string, e *Event, since, limit int64) error {
	record := appendRecord(make([]byte, sizeBytes, room(e)), e, since)
	binary.LittleEndian.PutUint16(record, uint16(len(record)-sizeBytes))
	if t.full {
		record = append(record, 1, 0, endOfSpace)
	}
	if t.at+int64(len(record)) > limit {
		return fmt.Errorf("trace: %s: there is no room for another event", path)
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return fmt.Errorf("trace: %w", err)
	}
	err = f.Truncate(t.at)
	if err == nil {
		_, err = f.WriteAt(record, t.at)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("trace: %w", err)
	}
	return nil
}
