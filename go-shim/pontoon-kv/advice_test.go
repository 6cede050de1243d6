package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"pontoon.dev/go-shim/pontoon-kv/internal/address"
)

func (c *cluster) expectHealth(status, part string) {
	c.Helper()
	c.until(fmt.Sprintf("/health has %q", part), func() bool { return strings.Contains(get(status, "/health"), part) })
}

func TestServerNoticesThatItsClientAddressLeadsElsewhere(t *testing.T) {
	t.Parallel()
	c, status := newCluster(t, 2), free(t)
	first, moved := c.all[0], c.all[1]
	c.settleAll(c.all)
	moved.kill()
	stranger := c.add(os.Args[0])
	stranger.clients, moved.clients = moved.clients, stranger.clients
	c.start(moved, "-status", status)
	repair := fmt.Sprintf("RAFT ADD 2 %s %s", moved.proxy.address, moved.clients)
	c.expectHealth(status, "does not reach itself there: send "+repair)
	c.start(stranger, "-bootstrap", "3="+stranger.address())
	c.expectHealth(status, "server 3 replies there: send "+repair)
	if n := strings.Count(c.output(moved), "does not reach itself"); n != 1 {
		t.Errorf("the log has the warning %d times", n)
	}
	c.until("server 1 leads", func() bool {
		// If the moved server leads, server 1 would redirect this command to the wrong address.
		ask(moved.clients, access{}, "RAFT", "LEADER", "1")
		reply, _ := c.query(first, "SET", "progress", "1")
		return reply == "OK"
	})
	c.expect(first, repair, "+OK")
	c.until("the warning ends", func() bool { return get(status, "/health") == "ok\n" })
}

func TestDeclaredAddressMayBeSilent(t *testing.T) {
	t.Parallel()
	closed := free(t)
	host, _ := address.Split(closed)
	public := "127.0.0.1:1," + closed
	s := &server{db: newDatabase()}
	for _, isDeclared := range []bool{false, true} {
		o := &options{id: 1, clients: ":2", address: ":1,:2"}
		if isDeclared {
			o.address, o.givesAddress = public, true
		}
		problem, isCertain := s.checkOwnAddress(o, public)
		if isCertain == isDeclared || strings.Contains(problem, "RAFT ADD 1 127.0.0.1:1 "+host+":2,") == isDeclared {
			t.Errorf("with -address %v: %q, %v", isDeclared, problem, isCertain)
		}
	}
}

func TestJoinNeverStartsASecondClusterSilently(t *testing.T) {
	t.Parallel()
	c, status := newCluster(t, 1), free(t)
	first, early, late := c.all[0], c.add(os.Args[0]), c.add(os.Args[0])
	c.expect(first, "SET paid yes", "+OK")
	first.kill()
	early.join(first)
	c.start(early, "-bootstrap", "2="+early.address(), "-status", status)
	c.expectHealth(status, "ok\n")
	c.start(first)
	c.expectHealth(status, "warning: server 2 is a cluster of its own")

	late.join(first)
	c.start(late, "-bootstrap", "3="+late.address())
	c.settled(late)
}

func TestMistakesWithANewServerAreNamed(t *testing.T) {
	t.Parallel()
	c, status := newCluster(t, 2), free(t)
	c.settleAll(c.all)
	first, fresh := c.all[0], c.add(os.Args[0])
	c.start(fresh, "-bootstrap", fmt.Sprintf("1=%s,%s 2=%s,%s 3=%s", first.proxy.address, free(t), c.all[1].proxy.address, free(t), fresh.address()))
	c.until("the server exits", fresh.hasExited)
	if output := c.output(fresh); !strings.Contains(output, "on an empty directory with -join") {
		t.Error(output)
	}

	// The Raft port is closed. Without a limit, the reply would be that of an expired context.
	c.until("the closed port is rejected", func() bool {
		_, err := ask(first.clients, access{}, "RAFT", "ADD", "3", fresh.listen, fresh.clients, "FORCE")
		return err != nil && strings.Contains(err.Error(), "does not reply at "+fresh.listen)
	})
	if _, err := ask(first.clients, access{}, "RAFT", "ADD", "3", fresh.listen, first.clients); err == nil || strings.Contains(err.Error(), "FORCE") {
		t.Errorf("at another member's address: %v", err)
	}

	c.must(os.RemoveAll(fresh.folder))
	closed := free(t)
	c.start(fresh, "-join", closed, "-status", status)
	c.expectHealth(status, "-join has failed: dial tcp "+closed)
}

func TestCertificatesNeedsADirectory(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for dir, isAccepted := range map[string]bool{"1": false, "./1": true, "2026": true} {
		command := exec.Command(program, "certificates", dir, "2", "3")
		command.Dir, command.Env = t.TempDir(), append(os.Environ(), "PONTOON_KV_SERVER=1")
		output, err := command.CombinedOutput()
		if created, _ := os.ReadDir(command.Dir); (err == nil) != isAccepted || (len(created) > 0) != isAccepted {
			t.Errorf("%s: %v, %v: %s", dir, err, created, output)
		}
	}
}
