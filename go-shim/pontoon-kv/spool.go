package main

import (
	"io"
	"os"
)

// spoolBytes is the largest size of a spool's file.
const spoolBytes = 4 << 30

// spool keeps the start of a long reply in a temporary file. An output that is read slowly, as by a pager, would
// otherwise stall the connection, which a server with -idle-timeout then closes. If the file is full or cannot be
// written, the rest goes straight to the output.
type spool struct {
	output io.Writer
	room   int64 // what the file may still take
	file   *os.File
}

// newSpool uses no file if the output is one, which does not stall, and could need the same space.
func newSpool(output io.Writer) *spool {
	if file, ok := output.(*os.File); ok {
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
			return &spool{output: output}
		}
	}
	return &spool{output: output, room: spoolBytes}
}

func (s *spool) Write(p []byte) (int, error) {
	kept := s.keep(p)
	if kept == len(p) {
		return kept, nil
	}
	if err := s.flush(); err != nil {
		return kept, err
	}
	n, err := s.output.Write(p[kept:])
	return kept + n, err
}

// keep returns how many bytes the file has taken.
func (s *spool) keep(p []byte) int {
	if int64(len(p)) > s.room {
		return 0
	}
	if s.file == nil {
		file, err := os.CreateTemp("", "pontoon-kv-reply-")
		if err != nil {
			return 0
		}
		os.Remove(file.Name()) // no file is left if the process is killed
		s.file = file
	}
	n, _ := s.file.Write(p)
	s.room -= int64(n)
	return n
}

// flush copies the file to the output. Later writes go there directly.
func (s *spool) flush() error {
	s.room = 0
	if s.file == nil {
		return nil
	}
	defer s.discard()
	if _, err := s.file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	_, err := io.Copy(s.output, s.file)
	return err
}

func (s *spool) discard() {
	if s.file != nil {
		s.file.Close()
		s.file = nil
	}
}
