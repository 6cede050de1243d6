package main

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/transport"
)

// copyOf returns a server on a copy of a stopped server's directory, at other addresses.
func (c *cluster) copyOf(original *process) *process {
	p := c.add(os.Args[0])
	c.must(os.CopyFS(p.folder, os.DirFS(original.folder)))
	p.flags = []string{"-id", fmt.Sprint(original.id), "-tls", c.path("tls", original.id), "-address", p.address()}
	return p
}

// Two of three directories are copied, and start beside their originals. The original's third server
// then runs alone, and a request from the copy would make it a follower of the copy's leader.
func TestMovedCopyNeitherNamesNorContactsItsOriginal(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	originals, third := c.all[:3], c.all[2]
	c.expect(third, "SET paid yes", "+OK")
	c.settleAll(originals)
	killAll(originals)
	copies := []*process{c.copyOf(c.all[0]), c.copyOf(c.all[1])}
	list := fmt.Sprintf("1=%s 2=%s", copies[0].address(), copies[1].address())
	for i, p := range copies {
		c.start(originals[i])
		c.start(p, "-bootstrap", list)
		c.until("the copy has noticed its original", func() bool { return strings.Contains(c.output(p), "this directory is a copy") })
		killAll([]*process{p, originals[i]})
	}
	logged := len(c.output(third))
	c.start(third)
	for _, list := range []string{list, list + " 3=" + address.Join(free(t), free(t))} {
		for _, p := range copies {
			c.start(p, "-bootstrap", list)
		}
		c.until("the copy has stored its addresses", func() bool {
			for _, p := range copies {
				nodes, _ := c.query(p, "CLUSTER", "NODES")
				for _, original := range originals {
					if strings.Contains(nodes, original.clients) {
						t.Fatalf("the copy shows\n%s", nodes)
					}
				}
			}
			_, err := ask(copies[0].clients, access{}, "SET", "paid", "twice")
			return err == nil && strings.Count(c.output(copies[0]), "Address:"+copies[0].address()) > 0 &&
				strings.Count(c.output(copies[0]), "Address:"+copies[1].address()) > 0
		})
		killAll(copies)
	}
	if output := c.output(copies[0]); strings.Count(output, "this directory is a copy") != 3 {
		t.Errorf("the copy has not remembered its original at every start:\n%s", output)
	}
	if output := c.output(third)[logged:]; strings.Contains(output, "following a new leader") {
		t.Errorf("the original has followed the copy:\n%s", output)
	}
}

// The listed servers move, and -bootstrap lacks the one that has joined. One listed server needs its
// vote, and two do not.
func TestMovedClusterKeepsAMemberThatHasJoined(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 2} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, size)
			listed, joined := c.all[:size], c.add(os.Args[0])
			joined.join(listed[0])
			c.start(joined)
			c.expect(listed[0], "SET paid yes", "+OK")
			c.settleAll(c.all)
			killAll(listed)
			var list []string
			for _, p := range listed {
				p.proxy.listener.Close()
				p.listen, p.clients = free(t), free(t)
				p.proxy = newProxy(t, p.listen)
				list = append(list, fmt.Sprintf("%d=%s", p.id, p.address()))
			}
			for _, p := range listed {
				p.flags = []string{"-bootstrap", strings.Join(list, " "), "-address", p.address()}
				c.start(p)
			}
			for _, p := range listed {
				c.expect(joined, "CLUSTER NODES", p.clients+"@")
				c.expect(p, "CLUSTER NODES", joined.clients+"@")
				c.until("the move is complete", func() bool {
					_, err := os.Stat(filepath.Join(p.folder, "moved"))
					return os.IsNotExist(err)
				})
			}
			c.settled(joined)
		})
	}
}

func TestCopyDoesNotDisplaceARunningMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	first, original := c.all[0], c.all[1]
	c.settleAll(c.all)
	original.kill()
	copied := c.copyOf(original)
	c.start(original)
	c.lead(first)
	c.start(copied, "-join", first.clients)
	c.until("the join is rejected", func() bool { return strings.Contains(c.output(copied), "still runs at "+original.clients) })
	c.expect(first, "CLUSTER NODES", original.clients+"@")
}

func TestLongerBootstrapListStartsNoSecondCluster(t *testing.T) {
	t.Parallel()
	c, status := newCluster(t, 1), free(t)
	first, joining, waiting := c.all[0], c.add(os.Args[0]), c.add(os.Args[0])
	c.expect(first, "SET paid yes", "+OK")
	list := fmt.Sprintf("%s 2=%s 3=%s", c.found, joining.address(), waiting.address())
	joining.join(first)
	c.start(joining, "-bootstrap", list)
	c.start(waiting, "-bootstrap", list, "-status", status)
	c.settled(joining)
	c.expectHealth(status, "give -join "+first.clients)

	if body := get(status, "/live"); body != "ok\n" {
		t.Errorf("/live of a waiting server is %q", body)
	}
	request, _ := http.NewRequest("OPTIONS", "http://"+status+"/leader", nil)
	response, err := http.DefaultClient.Do(request)
	c.must(err)
	if response.Body.Close(); response.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("OPTIONS /leader: %s", response.Status)
	}
}

func TestLeaderShowsAStoppedMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	leader, stopped := c.all[0], c.all[2]
	c.settleAll(c.all)
	c.lead(leader)
	stopped.kill()
	c.expect(leader, "CLUSTER NODES", stopped.clients+"@0 slave,fail ", " disconnected")
	c.expect(c.all[1], "RAFT MEMBERS", stopped.proxy.address, "leader")
	c.expect(leader, "RAFT REMOVE "+stopped.clients, "no member has the address")
	c.expect(leader, "RAFT REMOVE "+c.all[1].proxy.address, "FORCE", "server 3 is "+stopped.proxy.address)
	c.expect(c.all[1], "RAFT REMOVE "+stopped.proxy.address, "+OK")
	if id, err := parseID(nodeName(16)); id != 16 {
		t.Errorf("the name of server 16 is read as %d, %v", id, err)
	}
}

func TestServerSurvivesTheReaderOfItsLog(t *testing.T) {
	t.Parallel()
	c, listen, clients := &cluster{T: t}, free(t), free(t)
	reader, writer, err := os.Pipe()
	c.must(err)
	reader.Close()
	defer writer.Close()
	server := exec.Command(os.Args[0], "-data", t.TempDir(), "-insecure", "-id", "1", "-listen", listen, "-clients", clients, "-bootstrap", "1="+address.Join(listen, clients))
	server.Env, server.Stderr = append(os.Environ(), "PONTOON_KV_SERVER=1"), writer
	c.must(server.Start())
	defer server.Wait()
	defer server.Process.Kill()
	c.until("the server has logged its election and serves", func() bool {
		_, err := ask(clients, access{}, "SET", "paid", "yes")
		return err == nil
	})
}

func TestInvalidClientCertificateIsNamed(t *testing.T) {
	c, dir := &cluster{T: t}, t.TempDir()
	c.must(certificates(dir, "elsewhere"))
	config, err := transport.LoadTLS(filepath.Join(dir, "elsewhere"))
	c.must(err)
	listener, err := tls.Listen("tcp", free(t), config)
	c.must(err)
	defer listener.Close()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			conn.Read(make([]byte, 1))
			conn.Close()
		}
	}()
	s := &server{db: newDatabase(), access: access{tls: &tls.Config{RootCAs: config.RootCAs}}}
	if err := s.checkClientAddress(t.Context(), 2, listener.Addr().String(), true); !strings.Contains(fmt.Sprint(err), "invalid -clients-cert") {
		t.Errorf("got %v", err)
	}
}
