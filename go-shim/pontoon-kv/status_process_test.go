package main

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func (c *cluster) expectHealth(status, part string) {
	c.Helper()
	c.until(fmt.Sprintf("/health has %q", part), func() bool { return strings.Contains(get(status, "/health"), part) })
}

func TestWaitingServerIsLiveButNotReady(t *testing.T) {
	t.Parallel()
	c, status := newIdleCluster(t), free(t)
	waiting := c.add(os.Args[0])
	c.listPeers(c.all)
	c.start(waiting, "-status", status)
	c.expectHealth(status, "run init once")
	if body := get(status, "/live"); body != "ok\n" {
		t.Errorf("/live of a waiting server is %q", body)
	}
	request, _ := http.NewRequest("OPTIONS", "http://"+status+"/leader", nil)
	response, err := http.DefaultClient.Do(request)
	c.must(err)
	response.Body.Close()
	if response.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("OPTIONS /leader: %s", response.Status)
	}
}

func TestInvalidClientCertificateIsNamed(t *testing.T) {
	t.Parallel()
	c, status, dir := newCluster(t, 2), free(t), t.TempDir()
	c.must(c.authority.WriteHost(dir, "elsewhere"))
	flags := []string{"-clients-cert", dir + "/server.crt", "-clients-key", dir + "/server.key", "-clients-ca", dir + "/authority.crt"}
	killAll(c.all)
	c.start(c.all[1], flags...)
	c.start(c.all[0], append(flags, "-status", status)...)
	c.expectHealth(status, "warning: the clock of "+c.all[1].clients+" cannot be compared, because its -clients-cert is not valid")
}

func TestServerSurvivesTheReaderOfItsLog(t *testing.T) {
	t.Parallel()
	c, listen, clients := &cluster{T: t}, free(t), free(t)
	reader, writer, err := os.Pipe()
	c.must(err)
	reader.Close()
	defer writer.Close()
	server := exec.Command(os.Args[0], "-data", t.TempDir(), "-insecure", "-listen", listen, "-clients", clients, "-peers", listen)
	server.Env, server.Stderr = append(os.Environ(), "PONTOON_KV_SERVER=1"), writer
	c.must(server.Start())
	defer server.Wait()
	defer server.Process.Kill()
	c.initialize(&process{clients: clients})
	c.until("the server has logged its election and serves", func() bool {
		_, err := ask(clients, access{}, "SET", "paid", "yes")
		return err == nil
	})
}
