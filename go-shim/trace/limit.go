package trace

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"os"
)

// maxRecords is how many events, prints and lines a trace may have in all its files, so that it fits into memory
// together with its analysis. The same files may have maxFile bytes of records.
const maxRecords = 1 << 24

// ErrTooLong is the error for a trace that is too long to be held in memory.
var ErrTooLong = fmt.Errorf("the trace is too long: the limit is %d records and %d MiB", maxRecords, maxFile>>20)

// size is an amount of records.
type size struct {
	records int
	bytes   int64
}

func (s size) plus(other size) size { return size{s.records + other.records, s.bytes + other.bytes} }

func (s size) tooLong() bool { return s.records > maxRecords || s.bytes > maxFile }

// CheckLength returns [ErrTooLong] if [Read] would. It does not decode the records, and stops at the limit.
func CheckLength(paths ...string) error {
	files, err := allFiles(paths)
	if err == nil {
		_, err = measureAll(files)
	}
	return err
}

// measureAll returns the number of records in each file, or ErrTooLong.
func measureAll(files []string) ([]int, error) {
	var total size
	records := make([]int, len(files))
	for i, path := range files {
		own := measure(path, maxRecords+1-total.records)
		if total = total.plus(own); total.tooLong() {
			return nil, ErrTooLong
		}
		records[i] = own.records
	}
	return records, nil
}

// measure returns the size of a file's first records, without decoding them. Errors are found when the file is read.
// A pipe has the size zero, because it can be read only once.
func measure(path string, most int) (s size) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return s
	}
	f, err := os.Open(path)
	if err != nil {
		return s
	}
	defer f.Close()
	r := bufio.NewReaderSize(f, 64<<10)
	header := make([]byte, headerSize)
	if _, err := io.ReadFull(r, header); err != nil {
		return s
	}
	if _, blank, err := headerTime(header); blank || err != nil {
		return s
	}
	for s.records < most && s.bytes <= maxFile {
		prefix, err := r.Peek(sizeBytes)
		if err != nil {
			break
		}
		n := sizeBytes + int(binary.LittleEndian.Uint16(prefix))
		if _, err := r.Discard(n); n <= endSize || err != nil {
			break
		}
		s = s.plus(size{1, int64(n)})
	}
	return s
}

// limited passes records to see until it has used up a budget, which several files may share. It bounds what
// measure cannot: a pipe, a file that is still growing, and an outline.
func limited(budget *int, see func(e Event) error) func(e Event) error {
	return func(e Event) error {
		if *budget--; *budget < 0 {
			return ErrTooLong
		}
		return see(e)
	}
}
