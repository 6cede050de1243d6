package raft

import (
	"errors"
	"fmt"
	"time"
)

// The errors of Health, for errors.Is. It also returns the reason why the node stopped.
var (
	// ErrNoLeader: an election is in progress, or this server cannot reach a majority.
	ErrNoLeader = errors.New("raft: no leader is known")
	// ErrDiskHangs: the current Storage.Save has taken longer than an election timeout.
	ErrDiskHangs = errors.New("raft: storage write is stalled")
	// ErrApplyStalled: the FSM has been busy with one batch of entries, or with one snapshot, for
	// more than two election timeouts.
	ErrApplyStalled = errors.New("raft: state machine is stalled")
	// ErrBehind: this server needs the leader's snapshot file and has not restored it yet.
	ErrBehind = errors.New("raft: server is far behind the leader")
	// ErrSnapshotFailed: the latest snapshot could not be written, so the log keeps growing. The
	// node tries again every 10 seconds. The error wraps the cause.
	ErrSnapshotFailed = errors.New("raft: snapshot failed")
	// ErrCertificate: this server's certificate expires soon or has expired.
	ErrCertificate = errors.New("raft: certificate needs renewal")
)

// CertificateChecker is a Transport that authenticates its server with a certificate.
type CertificateChecker interface {
	// CheckCertificate returns when the certificate expires, or the zero time if there is none.
	// The error is not nil if it expires soon or has expired. The call must not block.
	CheckCertificate() (expiry time.Time, err error)
}

func (n *Node) checkCertificate() (time.Time, error) {
	if checker, ok := n.transport.(CertificateChecker); ok {
		return checker.CheckCertificate()
	}
	return time.Time{}, nil
}

// Health returns nil if the server takes part in its cluster and needs no attention. Otherwise it
// returns the reason why the node stopped, or every one of ErrDiskHangs, ErrApplyStalled,
// ErrNoLeader, ErrIdentity, ErrNotAdmitted, ErrBehind, ErrSnapshotFailed and ErrCertificate that
// applies. With only the last two, the server still serves requests.
func (n *Node) Health() error {
	_, certificateErr := n.checkCertificate()
	n.mu.Lock()
	defer n.mu.Unlock()
	r := n.replica
	if r.err != nil {
		return r.err
	}
	var problems []error
	if saving := r.savingFor(); saving > r.electionTimeout {
		problems = append(problems, fmt.Errorf("%w: it began %v ago", ErrDiskHangs, saving.Round(time.Millisecond)))
	}
	if applying := r.applyingFor(); applying > 2*r.electionTimeout {
		problems = append(problems, fmt.Errorf("%w: busy for %v after index %d", ErrApplyStalled, applying.Round(time.Millisecond), r.applier.applied))
	}
	if err := r.clusterHealth(); err != nil {
		problems = append(problems, err)
	}
	if r.applier.applied < r.snapshots.announced {
		problems = append(problems, fmt.Errorf("%w: it has applied index %d and needs the snapshot at index %d", ErrBehind, r.applier.applied, r.snapshots.announced))
	}
	if r.snapshots.failure != nil {
		problems = append(problems, r.snapshots.failure)
	}
	if certificateErr != nil {
		problems = append(problems, fmt.Errorf("%w: %w", ErrCertificate, certificateErr))
	}
	if len(problems) == 1 {
		return problems[0] // callers may compare with ==
	}
	return errors.Join(problems...)
}
