package rafttest

// What the harnesses of all labs need to put servers and clients on a network.

import (
	"crypto/rand"
	"fmt"
	"log"
	"runtime"
	"sync"

	"6.5840/labrpc"
)

var cpuWarning sync.Once

// UseFourThreads lets goroutines run in parallel, and warns once if this machine cannot do that.
func UseFourThreads() {
	runtime.GOMAXPROCS(4)
	if runtime.NumCPU() == 1 {
		cpuWarning.Do(func() { fmt.Println("warning: only one CPU; races may go unnoticed") })
	}
}

// Dial returns a disabled end to a server, and the end's name, which is never used again.
func Dial(net *labrpc.Network, server interface{}) (*labrpc.ClientEnd, string) {
	var id [20]byte // drawing another number of bytes would change the run of every seed
	if _, err := rand.Read(id[:]); err != nil {
		log.Fatalf("no randomness: %v", err)
	}
	name := fmt.Sprintf("%x", id)
	end := net.MakeEnd(name)
	net.Connect(name, server)
	return end, name
}

// DialAll is Dial for the servers 0 to n-1.
func DialAll(net *labrpc.Network, n int) (ends []*labrpc.ClientEnd, names []string) {
	for len(ends) < n {
		end, name := Dial(net, len(ends))
		ends, names = append(ends, end), append(names, name)
	}
	return ends, names
}

// Serve makes the methods of the receivers reachable under a server's name.
func Serve(net *labrpc.Network, name interface{}, receivers ...interface{}) {
	server := labrpc.MakeServer()
	for _, receiver := range receivers {
		server.AddService(labrpc.MakeService(receiver))
	}
	net.AddServer(name, server)
}

// A Mesh names the ends between servers: mesh[from][to]. A server that was never started has none.
// The caller must serialize its methods.
type Mesh [][]string

// Rewire gives a server new, disabled ends. Those of its previous incarnation are never switched again.
func (m Mesh) Rewire(net *labrpc.Network, server int) (ends []*labrpc.ClientEnd) {
	ends, m[server] = DialAll(net, len(m))
	return ends
}

// Switch enables or disables both directions between two servers.
func (m Mesh) Switch(net *labrpc.Network, a, b int, enabled bool) {
	for _, link := range [][2]int{{a, b}, {b, a}} {
		if names := m[link[0]]; names != nil {
			net.Enable(names[link[1]], enabled)
		}
	}
}
