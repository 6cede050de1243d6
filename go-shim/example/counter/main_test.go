package main

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

// The test binary is also the server.
func TestMain(m *testing.M) {
	if os.Getenv("COUNTER_SERVER") != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

// freeAddresses returns ports below the ephemeral ones, which no outgoing connection can take.
func freeAddresses(t *testing.T, count int) (addresses []string) {
	for i := range 2000 {
		listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", 27000+(count*os.Getpid()+i)%2000))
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

func TestEveryServerAcceptsWritesAndReads(t *testing.T) {
	addresses, dir := freeAddresses(t, 6), t.TempDir()
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for i, address := range addresses[:3] {
		server, log := exec.Command(program, append([]string{fmt.Sprint(i + 1), address, addresses[3+i]}, addresses[3:]...)...), &bytes.Buffer{}
		server.Dir, server.Env, server.Stderr = dir, append(os.Environ(), "COUNTER_SERVER=1"), log
		if err := server.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			server.Process.Kill()
			server.Wait()
			t.Log(log)
		})
	}
	// call repeats a request while the server starts, or an election interrupts it.
	call := func(method, address string) (value, attempts int) {
		client := http.Client{Timeout: time.Minute}
		for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
			request, _ := http.NewRequest(method, "http://"+address+"/visits", nil)
			response, err := client.Do(request)
			if err != nil {
				continue
			}
			attempts++
			body, _ := io.ReadAll(response.Body)
			response.Body.Close()
			if value, err = strconv.Atoi(strings.TrimSpace(string(body))); err == nil {
				return value, attempts
			}
		}
		t.Fatalf("%s at %s does not succeed", method, address)
		return
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) { // until all servers listen
		if response, err := http.Post("http://"+addresses[0]+"/cluster/init", "", nil); err == nil {
			body, _ := io.ReadAll(response.Body)
			if response.Body.Close(); strings.Contains(string(body), "initialized") {
				break
			}
		}
		if time.Now().After(deadline) {
			t.Fatal("the cluster is not initialized")
		}
	}
	last := 0
	for i, address := range addresses[:3] {
		before, _ := call("GET", address)
		value, attempts := call("POST", address)
		if before != last || value <= last || value > last+attempts {
			t.Fatalf("after %d, server %d reads %d, and %d attempts increment that to %d", last, i+1, before, attempts, value)
		}
		last = value
	}
}

func TestSnapshotReplacesTheCounters(t *testing.T) {
	source, target := &counters{values: map[string]int{"\xff": 2}}, &counters{values: map[string]int{"old": 1}}
	var snapshot bytes.Buffer
	write, _ := source.Save()
	if err := write(&snapshot); err != nil {
		t.Fatal(err)
	}
	if err := target.Restore(raft.Snapshot{State: &snapshot}); err != nil || len(target.values) != 1 || target.values["\xff"] != 2 {
		t.Errorf("%v, %v", target.values, err)
	}
}

func TestUnknownCommandStopsTheServer(t *testing.T) {
	defer func() {
		if cause := fmt.Sprint(recover()); !strings.Contains(cause, "upgrade this server") {
			t.Errorf("Apply ended with %s", cause)
		}
	}()
	(&counters{values: map[string]int{}}).Apply(raft.Entry{})
}

func TestNameMayHaveAnyBytes(t *testing.T) {
	if value := (&counters{values: map[string]int{}}).Apply(raft.Entry{Command: []byte("\x00op:\xff")}); value != 1 {
		t.Errorf("the counter is %v", value)
	}
}
