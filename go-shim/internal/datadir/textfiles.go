package datadir

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/internal/atomicfile"
	"pontoon.dev/go-shim/internal/pinned"
	"pontoon.dev/go-shim/internal/textfile"
	"pontoon.dev/go-shim/internal/volume"
)

// spareSuffix follows the name of a text file if a file of the service has that name.
const spareSuffix = ".pontoon"

const durableMark = "durable"

// textFile is a file of one line in a data directory, which the service may share.
type textFile struct {
	usual string // its path, unless that is taken
	// isValid reports whether a line has the form that a server writes.
	isValid func(line string) bool
}

func (d Dir) idFile() textFile { return textFile{filepath.Join(string(d), "id"), isID} }

// addressFile matters only while the log has no address for the server: before it has caught up, and
// after its removal.
func (d Dir) addressFile() textFile { return textFile{filepath.Join(string(d), "address"), isAddress} }

func (d Dir) fsmFile() textFile { return textFile{filepath.Join(string(d), "fsm"), isDurableMark} }

func isID(line string) bool {
	id, err := strconv.ParseUint(line, 10, 64)
	return err == nil && id > 0
}

func isAddress(line string) bool {
	_, port, _ := net.SplitHostPort(line)
	_, err := strconv.ParseUint(port, 10, 16)
	return err == nil && !strings.ContainsAny(line, " \t\n\"/=")
}

func isDurableMark(line string) bool { return line == durableMark }

// SetID writes the ID file durably, unless it names the server already. It replaces only an ID that NewID has drawn
// for an earlier start. The remains of an interrupted write cannot be told from a file of the service, so they stay.
func (p *Pinned) SetID(id uint64) error { return p.idFile().write(p.Home, fmt.Sprint(id), isDrawnID) }

// SetAddress writes the address file durably, unless it has that address already. A file with another address
// is taken for the service's.
func (p *Pinned) SetAddress(address string) error { return p.setAddress(address, false) }

// ChangeAddress is SetAddress for a directory that may have had another address at its previous start.
func (p *Pinned) ChangeAddress(address string) error { return p.setAddress(address, true) }

func (p *Pinned) setAddress(address string, mayChange bool) error {
	id, _ := p.ID()
	hasStarted := id != 0 // a start writes the ID file last
	return p.addressFile().write(p.Home, address, func(old string) bool { return hasStarted && mayChange && isAddress(old) })
}

// moveAddress follows a recovery from one member address to another, either of which may include a client address.
func (p *Pinned) moveAddress(from, to string) {
	from, _, _ = strings.Cut(from, ",")
	to, _, _ = strings.Cut(to, ",")
	old, _ := p.addressFile().read()
	if old == from && isAddress(old) && isAddress(to) {
		_ = p.ChangeAddress(to) // the log has the address, and the next start writes a file
	}
}

// SetDurable records that the server has a raft.DurableFSM, which can do without the snapshot file. It does not
// replace even an empty file, because that may be a database that the FSM has just opened.
func (p *Pinned) SetDurable() error {
	return p.fsmFile().write(p.Home, durableMark, func(string) bool { return false })
}

func (f textFile) spare() string { return f.usual + spareSuffix }

// path returns the file that is in use.
func (f textFile) path() string {
	if line, _ := readLine(f.spare()); f.isValid(line) {
		return f.spare()
	}
	return f.usual
}

// freePath returns a path for a file that has not been written yet.
func (f textFile) freePath() string {
	if isMissing(f.usual) {
		return f.usual
	}
	return f.spare()
}

// read returns the server's line. It is empty if there is none, or if the file is the service's.
func (f textFile) read() (string, error) {
	line, err := readLine(f.path())
	if !f.isValid(line) {
		return "", err
	}
	return line, nil
}

// write stores a line. It takes the spare name if the usual one has a file that isOwn rejects.
func (f textFile) write(home pinned.Dir, line string, isOwn func(old string) bool) error {
	if f.path() == f.usual && mayWrite(f.usual, line, isOwn) {
		return writeLine(home, f.usual, line)
	}
	isOwnSpare := func(old string) bool { return f.isValid(old) || strings.HasPrefix(line, old) }
	if !mayWrite(f.spare(), line, isOwnSpare) {
		return fmt.Errorf("%s and %s are not this server's files, and it needs one of those names: move one away", f.usual, f.spare())
	}
	return writeLine(home, f.spare(), line)
}

// mayWrite reports whether writing a line to path destroys nothing but an earlier line of the server.
func mayWrite(path, line string, isOwn func(old string) bool) bool {
	info, err := os.Lstat(path)
	if err != nil {
		return true // it is missing, or the write fails too
	}
	old, err := readLine(path)
	switch {
	case err != nil:
		return false
	case old == line:
		return true
	case old == "" && info.Size() > lineBytesMax:
		return false // a long or preallocated file, and not the zeros that a crash leaves
	default:
		return info.Mode().IsRegular() && isOwn(old)
	}
}

// lineBytesMax exceeds the longest address.
const lineBytesMax = 300

func isMissing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, os.ErrNotExist)
}

// readLine returns the trimmed text of a file, or its bytes if it is not text. The result is empty if the file is missing,
// is not a regular file, or is too long for a line. Only a file that cannot be read gives an error.
func readLine(path string) (string, error) {
	if info, err := os.Stat(path); err == nil && (!info.Mode().IsRegular() || info.Size() > lineBytesMax) {
		return "", nil // opening a pipe would block
	}
	text, raw, err := textfile.Read(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return "", nil
	case err != nil && raw != nil:
		text, err = string(raw), nil
	}
	return strings.TrimSpace(strings.Trim(text, "\x00")), err // a crash can leave zeros
}

// writeLine writes a file unless the disk has its text already. After a failed write, a new file is removed.
func writeLine(home pinned.Dir, path, text string) error {
	isNew := isMissing(path)
	isSynced := reload(path) == nil
	known, err := readLine(path)
	if err != nil {
		return err
	}
	if known != text || !isSynced {
		if err := home.Change(func() error { return os.WriteFile(path, []byte(text), 0o600) }); err != nil {
			if isNew {
				home.Remove(path)
			}
			return err
		}
		if err := Sync(path); err != nil {
			return err
		}
	}
	return atomicfile.Sync(filepath.Dir(path))
}

func reload(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := volume.Reload(file); !atomicfile.IsUnsyncable(err) {
		return err
	}
	return nil
}
