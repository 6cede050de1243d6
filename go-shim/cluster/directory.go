package cluster

import (
	"errors"
	"fmt"
	"io"

	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/internal/nodetypes"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// Recover makes the directory of a stopped server the only member of a new cluster, at the given
// address. Use it after a majority of the directories is lost, or on a copy, to move or copy a cluster.
// Then open this directory at that address, and the other servers with empty directories, in any order.
// The new cluster starts when every peer replies and is empty.
//
// Commands that were acknowledged without this server are lost, and commands in its log that were
// never acknowledged take effect. Servers of the old cluster that neither are among the peers nor
// reach this server go on separately.
func Recover(dir, address string) error {
	if err := checkAddress(address); err != nil {
		return err
	}
	_, err := datadir.Dir(dir).Recover(0, address)
	return err
}

// Restore fills an empty or missing directory from a backup, as the only member of a new cluster at
// the given address. Then open the servers as after Recover. Node.Backup and Node.Rescue write a backup.
//
// An invalid backup leaves the directory as it was. Open returns raft.ErrNotEmpty until a raft.DurableFSM is empty too.
func Restore(dir, address string, backup io.Reader) (raft.BackupInfo, error) {
	if err := checkAddress(address); err != nil {
		return raft.BackupInfo{}, err
	}
	return datadir.Dir(dir).Restore(datadir.NewID(), address, backup)
}

// Import is like Restore, but takes the state from source, an FSM with a service's existing data. It does not
// change source. Then open every server with an empty FSM. The new cluster's entries have indexes above lastIndex,
// which [raft.Import] describes.
func Import(dir, address string, source raft.Saver, lastIndex uint64) error {
	if err := checkAddress(address); err != nil {
		return err
	}
	return datadir.Dir(dir).Fill(datadir.NewID(), func(config raft.Config, log raft.Storage) error {
		return raft.Import(config, log, address, source, lastIndex)
	})
}

// inspect describes the directory, and rejects one that belongs to another address or role. It changes no file.
func (c *Config) inspect() (nodetypes.StorageInfo, error) {
	info, err := datadir.Dir(c.Dir).Inspect()
	switch {
	case err != nil:
	case info.IsEmpty:
		info.ID = datadir.NewID()
	case info.ID == 0:
		err = fmt.Errorf("%w: %s", raft.ErrCorrupt, datadir.Dir(c.Dir).NoID())
	case info.AwaitsAddress:
	case info.Address == "":
		err = fmt.Errorf("%w: %s has data but no address, so its server was removed or had not finished joining: "+
			"keep it, because it may be the last copy"+seeOtherAddress, ErrWrongAddress, c.Dir)
	case !c.matches(raftAddress(info.Address)):
		stored, advice := raftAddress(info.Address), "start it at its own address"
		if checkAddress(stored) != nil { // a stored address can be a wildcard
			advice = "no server can have the stored address, so keep the directory for a recovery"
		}
		err = fmt.Errorf("%w: %s belongs to %s, and this server is at %s: %s"+seeOtherAddress, ErrWrongAddress, c.Dir, stored, c.Address, advice)
	}
	if err == nil {
		err = c.checkLearner(info)
	}
	return info, err
}

// claim makes the directory that inspect has described belong to this server.
func (c *Config) claim(dir *datadir.Pinned, disk *storage.Disk, info nodetypes.StorageInfo, fsm raft.FSM) (err error) {
	log := disk.Group(datadir.Group)
	switch {
	case info.IsEmpty: // the log may hold the ID of an earlier start
		if now, err := dir.Describe(log); err != nil || !now.IsEmpty {
			return errors.Join(err, fmt.Errorf("cluster: %s changed while the server started", c.Dir))
		}
		err = disk.Drop(datadir.Group)
	case info.AwaitsAddress: // a new cluster ID keeps copies of this directory apart
		err = raft.RecoverAt(raft.Config{ID: info.ID}, log, c.memberAddress())
	}
	if err != nil {
		return err
	}
	if _, ok := fsm.(raft.DurableFSM); ok {
		_ = dir.SetDurable() // a server must start on a full disk too, and its next start tries again
	}
	setAddress := dir.SetAddress
	if info.IsEmpty || info.AwaitsAddress {
		setAddress = dir.ChangeAddress
	}
	return errors.Join(setAddress(c.Address), dir.SetID(info.ID))
}
