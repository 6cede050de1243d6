package main

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
)

// loopback is an address of this process alone, if the system has more than one. Outgoing connections
// use 127.0.0.1, so they cannot take the port of a server while it is down.
var loopback = sync.OnceValue(func() string {
	pid := os.Getpid()
	host := fmt.Sprintf("127.%d.%d.%d", 1+pid>>16, byte(pid>>8), byte(pid))
	listener, err := net.Listen("tcp", host+":0")
	if err != nil {
		return "127.0.0.1"
	}
	listener.Close()
	return host
})

// ports counts the ports that free has tried. They are below the range of ephemeral ports.
var ports atomic.Int32

// free returns an unused address, and never the same one twice.
func free(t *testing.T) string {
	for port := ports.Add(1); port < 10_000; port = ports.Add(1) {
		if address := netip.AddrPortFrom(netip.MustParseAddr(loopback()), uint16(10_000+port)); canBind(address) {
			return address.String()
		}
	}
	t.Fatal("no port is free")
	return ""
}

// canBind probes an address while no process is forked. A child would inherit the socket, and
// keep the port in use until it calls exec.
func canBind(address netip.AddrPort) bool {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		return false
	}
	defer syscall.Close(socket)
	return syscall.Bind(socket, &syscall.SockaddrInet4{Addr: address.Addr().As4(), Port: int(address.Port())}) == nil
}

func TestFreePortsCanBeUsedWhileProcessesStart(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var starters sync.WaitGroup
	defer starters.Wait()
	defer cancel()
	for range 4 {
		starters.Go(func() {
			for ctx.Err() == nil {
				_ = exec.Command("true").Run()
			}
		})
	}
	for range 1000 {
		listener, err := net.Listen("tcp", free(t))
		if err != nil {
			t.Fatal(err)
		}
		listener.Close()
	}
}
