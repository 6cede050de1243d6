package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"pontoon.dev/go-shim/transport"
)

// The test binary is also the server.
func TestMain(m *testing.M) {
	if os.Getenv("LOCKS_SERVER") != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

// freeAddresses returns ports below the ephemeral ones, which no outgoing connection can take.
func freeAddresses(t *testing.T, count int) (addresses []string) {
	for i := range 1000 {
		listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", 24000+(count*os.Getpid()+i)%1000))
		if err != nil {
			continue
		}
		listener.Close()
		if addresses = append(addresses, listener.Addr().String()); len(addresses) == count {
			return addresses
		}
	}
	t.Fatal("no port is free")
	return nil
}

func startServer(t *testing.T, args ...string) *exec.Cmd {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	server, log := exec.Command(program, args...), &bytes.Buffer{}
	server.Env, server.Stderr = append(os.Environ(), "LOCKS_SERVER=1"), log
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		server.Process.Kill()
		server.Wait()
		t.Log(log)
	})
	return server
}

// await repeats a request until it succeeds, and returns the reply.
func await(t *testing.T, method, url string) (body []byte) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		request, _ := http.NewRequest(method, "http://"+url, nil)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			continue
		}
		body, err = io.ReadAll(response.Body)
		response.Body.Close()
		if err == nil && response.StatusCode == http.StatusOK {
			return body
		}
	}
	t.Fatalf("%s %s does not succeed: %s", method, url, body)
	return nil
}

// The test follows the commands of docs/service.md.
func TestProcessesAgreeAfterARestartAndALostDisk(t *testing.T) {
	addresses, dir, certificates := freeAddresses(t, 6), t.TempDir(), t.TempDir()
	web, peers := addresses[:3], addresses[3:]
	authority, err := transport.NewAuthority("locks")
	if err != nil {
		t.Fatal(err)
	}
	if err := authority.WriteHost(certificates, "127.0.0.1"); err != nil {
		t.Fatal(err)
	}
	start := func(i int, name string) *exec.Cmd {
		return startServer(t, append([]string{filepath.Join(dir, name), certificates, web[i], peers[i]}, peers...)...)
	}
	start(0, "1")
	start(1, "2")
	third := start(2, "3")
	await(t, "POST", web[0]+"/cluster/init")
	for _, address := range web {
		await(t, "GET", address+"/health")
	}
	await(t, "POST", web[0]+"/locks/door?owner=a&ttl=500ms")
	var granted lock
	if err := json.Unmarshal(await(t, "POST", web[1]+"/locks/door?owner=b&ttl=1h"), &granted); err != nil {
		t.Fatal(err)
	}
	expectAgreement := func() {
		t.Helper()
		var got lock
		if err := json.Unmarshal(await(t, "GET", web[2]+"/locks/door"), &got); err != nil || got != granted {
			t.Fatalf("got %+v and %v, want %+v", got, err, granted)
		}
	}
	expectAgreement()

	third.Process.Kill()
	third.Wait()
	third = start(2, "3")
	expectAgreement()

	third.Process.Signal(syscall.SIGTERM)
	if err := third.Wait(); err != nil {
		t.Errorf("after SIGTERM: %v", err)
	}
	start(2, "new disk")
	await(t, "POST", web[0]+"/cluster/remove?address="+peers[2])
	await(t, "GET", web[2]+"/health")
	expectAgreement()
}
