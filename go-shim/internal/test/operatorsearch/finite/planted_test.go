package finite

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/storageinfo"
	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
	"pontoon.dev/go-shim/internal/test/simlog"
	"pontoon.dev/go-shim/internal/volume"
	"pontoon.dev/go-shim/raft"
)

// rewinding downloads every file from its beginning.
type rewinding struct{ *wire }

func (r rewinding) FetchSnapshot(ctx context.Context, from uint64, name string, offset int64) (io.ReadCloser, error) {
	source, err := r.wire.FetchSnapshot(ctx, from, name, 0)
	if err != nil {
		return nil, err
	}
	if _, err := io.CopyN(io.Discard, source, offset); err != nil {
		source.Close()
		return nil, err
	}
	return source, nil
}

// endless hides how full a disk is.
type endless struct{ *disk }

func (endless) Space(string) (free, total int64, err error) { return 1 << 40, 1 << 40, nil }

// hasty stops waiting for its snapshot writer as soon as the node has given the snapshot up.
type hasty struct{ *machine }

func (h hasty) Save() (func(io.Writer) error, error) {
	write, err := h.machine.Save()
	return func(to io.Writer) error {
		var state bytes.Buffer
		done := make(chan error, 1)
		h.server.world.watchers.Go(func() { done <- write(&state) })
		for {
			select {
			case err := <-done:
				_, writeErr := to.Write(state.Bytes())
				return errors.Join(err, writeErr)
			case <-time.After(time.Second):
				if _, err := to.Write(nil); err != nil {
					return err
				}
			}
		}
	}, err
}

// repeating gives the node the previous command in the place of one that it loads.
type repeating struct{ storageinfo.Log }

func (r repeating) Read(load core.Load, use func(core.Loaded)) error {
	return r.Log.Read(load, func(loaded core.Loaded) {
		if entries := loaded.Entries(); len(entries) > 1 && len(entries[0].Data) == len(entries[1].Data) {
			copy(entries[1].Data, entries[0].Data)
		}
		use(loaded)
	})
}

// resigning never reads again after a failure.
type resigning struct {
	storageinfo.Log
	err error
}

func (r *resigning) Read(load core.Load, use func(core.Loaded)) error {
	if r.err == nil {
		r.err = r.Log.Read(load, use)
	}
	return r.err
}

// hoarding does not discard kept entries when the volume is short.
type hoarding struct{ storageinfo.Log }

func (hoarding) Shrink() (freed uint64, err error) { return 0, nil }

// pinning holds the old files that the node has given up, as a quiet group would if it were never copied.
type pinning struct{ chargedLog }

func (p pinning) Keep(index uint64) error {
	return errors.Join(p.Log.Keep(index), p.Log.(*simlog.Log).Log.Keep(1))
}

func TestSearchFindsPlantedFaults(t *testing.T) {
	for _, fault := range []struct {
		name, want string
		plans      string // a pattern for the plans that are worth running
		plant      func(l *library)
	}{
		{"download that does not resume", search.Violation(progress, "a snapshot is sent more than once"), `^\d \w+ 768 16 .*(join|lag).*outage`, func(l *library) {
			l.start = func(config raft.Config, fsm raft.FSM, s raft.Storage, transport raft.Transport) (*raft.Node, error) {
				return raft.New(config, fsm, s, rewinding{transport.(*wire)})
			}
		}},
		{"snapshot without a check of the space", search.Violation(bounds, "a file takes the space that the log needs"), `files.*fill-disk`, func(l *library) {
			l.start = func(config raft.Config, fsm raft.FSM, s raft.Storage, transport raft.Transport) (*raft.Node, error) {
				volume.Mount(config.SnapshotDir, endless{s.(*disk)}) // the disk's own unmount removes it
				return raft.New(config, fsm, s, transport)
			}
		}},
		{"loader that repeats a command", search.Violation(contract, "two servers have different states"), `restart|outage`, func(l *library) {
			l.log = func(log storageinfo.Log) storageinfo.Log { return repeating{log} }
		}},
		{"loader that gives up", search.Violation(progress, "the cluster does not catch up"), ` (4|7|12|15); .*restart`, func(l *library) {
			l.log = func(log storageinfo.Log) storageinfo.Log { return &resigning{Log: log} }
		}},
		{"kept entries that are not released", search.Violation(bounds, "kept entries take the log's reserve"), ` (2|5|10|13|18); fill-disk \d [1357]`, func(l *library) {
			l.log = func(log storageinfo.Log) storageinfo.Log { return hoarding{log} }
		}},
		{"old files that are pinned", search.Violation(bounds, "old log files stay"), `surge`, func(l *library) {
			l.log = func(log storageinfo.Log) storageinfo.Log { return pinning{log.(chargedLog)} }
		}},
		{"health that ignores a lag", search.Violation(readiness, "a server is healthy before it has caught up"), `restart`, func(l *library) {
			l.health = func(node *raft.Node) error {
				if err := node.Health(); !errors.Is(err, raft.ErrBehind) {
					return err
				}
				return nil
			}
		}},
		{"writer that is not awaited", search.Violation(contract, "Stopped overlaps the snapshot writer"), `files \d+ \d+ 120 .*back-up.*restart`, func(l *library) {
			l.start = func(config raft.Config, fsm raft.FSM, s raft.Storage, transport raft.Transport) (*raft.Node, error) {
				if m, ok := fsm.(*machine); ok {
					fsm = hasty{m}
				}
				return raft.New(config, fsm, s, transport)
			}
		}},
	} {
		t.Run(fault.name, func(t *testing.T) {
			faulty := pontoon
			fault.plant(&faulty)
			mode(faulty).Find(t, fault.want, fault.plans)
		})
	}
}
