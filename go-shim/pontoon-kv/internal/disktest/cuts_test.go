//go:build linux && selftest

package disktest

import (
	"crypto/tls"
	"math/rand/v2"
	"os"
	"syscall"
	"testing"
	"time"
)

// scenario is something during which the power is cut.
type scenario struct {
	name, sampled string
	cuts          int // the most that are checked
	prepare, run  func(*machine)
	check         func(*machine, cut)
}

var scenarios = []scenario{
	{"control", "ext4", 1, startWithoutSyncs, func(m *machine) { m.write(5, 100) }, expectLoss},
	{"init", "", 6, nil, startOne, restart(1)},
	{"writes", "ext4", 8, startOne, writeAcrossRestarts, restart(1)},
	{"segments", "", 6, startOne, func(m *machine) { m.write(8, 6<<20) }, restart(1)},
	{"three", "", 5, func(m *machine) { m.bootstrap(mnt, 3) }, writeWithACatchUp, restart(3)},
	{"burst", "ext4", 8, func(m *machine) { m.bootstrap(mnt, 3) }, func(m *machine) { m.burst(8, 1<<20) }, restart(3)},
	{"slow-leader", "ext4", 8, startWithASlowLeader, writeAcrossTheLeadersCrash, restart(3)},
	{"join", "", 6, makeBackup, joinFromSnapshot, checkJoined},
	{"backup", "", 4, makeBackup, func(m *machine) { m.kv("backup", clients(0), mnt+"/backup") }, checkBackup},
	{"restore", "", 8, makeBackup, func(m *machine) { m.kv("restore", scratch+"/backup", mnt+"/new/parent/0") }, checkRestore},
	{"recover", "", 4, loseMajority, func(m *machine) { m.kv("recover", mnt+"/0") }, checkRecover},
	{"certificates", "ext4", 30, nil, certify, checkCertificates},
	{"renewal", "ext4", 10, certify, certify, checkCertificates},
}

// TestPowerCut checks a cut at the end of each scenario, and at a random sample of its flushes.
func TestPowerCut(t *testing.T) {
	for _, s := range scenarios {
		if testing.Short() {
			s.cuts = min(s.cuts, 4)
		}
		onEachFileSystem(t, s.name, s.sampled, func(m *machine) {
			m.flags = []string{"-snapshot-bytes", "16KiB"}
			blocks, cuts := m.record(s)
			last := len(cuts) - 1
			selected := append([]int{last}, rand.Perm(last)...)[:min(s.cuts, len(cuts))]
			var latest cut
			defer func() {
				if m.Failed() {
					m.Logf("at the cut %+v", latest)
				}
			}()
			for nth, i := range selected {
				latest = cuts[i]
				m.replay(blocks, latest, nth%2 == 1)
				m.mount()
				s.check(m, latest)
				m.unmount()
			}
			m.Logf("%d of %d cuts; %d acknowledged writes", len(selected), len(cuts), m.written)
		})
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func startOne(m *machine) {
	m.bootstrap(mnt, 1)
	m.write(2, 100)
}

func restart(size int) func(*machine, cut) {
	return func(m *machine, c cut) {
		if !c.isInitialized {
			m.bootstrap(mnt, size)
		}
		m.startAll(mnt, size)
		m.expect(c.writes)
	}
}

func startWithoutSyncs(m *machine) {
	m.fault = "fdatasync:retval=0"
	startOne(m)
	m.fault = ""
}

func expectLoss(m *machine, c cut) {
	m.startAll(mnt, 1)
	lost := m.lost(c.writes)
	m.Logf("a server that does not sync has lost %d writes", lost)
	if lost == 0 {
		m.Error("the cuts do not lose unsynced data")
	}
}

func writeAcrossRestarts(m *machine) {
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		m.write(10, 5000)
		m.stop(0, signal)
		m.startAll(mnt, 1)
	}
	m.write(10, 5000)
}

func writeWithACatchUp(m *machine) {
	m.write(10, 5000)
	m.stop(0, syscall.SIGKILL)
	m.write(30, 5000)
	m.startAll(mnt, 3)
	m.expect(m.written)
	m.write(10, 5000)
}

// startWithASlowLeader delays the syncs of the first server, which creates the cluster and so leads it.
func startWithASlowLeader(m *machine) {
	m.fault = "fdatasync:delay_enter=400ms"
	m.start(mnt, 0, 3)
	m.fault = ""
	m.bootstrap(mnt, 3)
}

// writeAcrossTheLeadersCrash ends the leader while it has acknowledged writes that it has not even begun to save.
func writeAcrossTheLeadersCrash(m *machine) {
	began := time.Now()
	for range 20 {
		m.must(errorOf(call(0, "SET", m.written, m.written)))
		m.written++
		m.mark("write")
	}
	if took := time.Since(began); took >= 20*400*time.Millisecond {
		m.Fatalf("the writes took %v, so they have waited for the leader's disk", took)
	}
	m.stop(0, syscall.SIGKILL)
	m.startAll(mnt, 3)
	m.expect(m.written)
}

func errorOf(_ any, err error) error { return err }

func joinFromSnapshot(m *machine) {
	m.kv("snapshot", clients(0))
	m.start(mnt, 1, 2)
	m.awaitVoters(2)
	m.write(3, 100)
}

// checkJoined expects every write on the second voter alone, once a write has needed its acknowledgement.
func checkJoined(m *machine, c cut) {
	if c.writes > writesInBackup {
		m.kv("recover", mnt+"/1")
		m.startAll(mnt, 2) // the first server is empty there
		m.expect(c.writes)
	} else if exists(mnt + "/1/log/manifest") {
		m.kv("check", mnt+"/1")
	}
}

const writesInBackup = 20

// makeBackup leaves a server running whose files are not on the disk under test.
func makeBackup(m *machine) {
	m.bootstrap(scratch, 1)
	m.write(writesInBackup, 5000)
	m.kv("backup", clients(0), scratch+"/backup")
}

func checkBackup(m *machine, c cut) {
	if c.isDone || exists(mnt+"/backup") {
		m.kv("restore", mnt+"/backup", mnt+"/0")
		restart(1)(m, c)
	}
}

func checkRestore(m *machine, c cut) {
	const parent = mnt + "/new/parent"
	if !c.isDone && exists(parent+"/0/restore.part") {
		return // no server starts there
	}
	if !c.isDone && !exists(parent+"/0/log") {
		m.kv("restore", scratch+"/backup", parent+"/0")
	}
	m.startAll(parent, 1)
	m.expect(c.writes)
}

func loseMajority(m *machine) {
	m.bootstrap(mnt, 2)
	m.write(20, 100)
	m.killAll()
}

func checkRecover(m *machine, c cut) {
	if !c.isDone {
		m.kv("recover", mnt+"/0")
	}
	restart(1)(m, c)
}

func certify(m *machine) {
	m.kv("certificates", mnt+"/tls", "a")
	m.must(os.WriteFile(scratch+"/issued", []byte(text(mnt+"/tls/a/server.crt")), 0o600))
}

func text(path string) string {
	content, _ := os.ReadFile(path)
	return string(content)
}

func checkCertificates(m *machine, c cut) {
	trusted := text(mnt + "/tls/a/authority.crt")
	if !c.isDone {
		m.kv("certificates", mnt+"/tls", "a")
	} else if text(mnt+"/tls/a/server.crt") != text(scratch+"/issued") {
		m.Fatal("the new certificate is lost")
	}
	for _, name := range []string{"/tls/authority", "/tls/a/server"} {
		_, err := tls.LoadX509KeyPair(mnt+name+".crt", mnt+name+".key")
		m.must(err)
	}
	if trusted != "" && trusted != text(mnt+"/tls/authority.crt") {
		m.Fatal("the authority was replaced")
	}
}
