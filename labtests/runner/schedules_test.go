package main

import (
	"regexp"
	"testing"
)

// mailboxSource has handlers without a lock, and handlers that pass their argument on from a new goroutine.
const mailboxSource = `
type Mailbox struct {
	last int
	out  chan int
}

func (m *Mailbox) Store(n int, _ *bool) { m.last = n }

func (m *Mailbox) ByLiteral(n int, _ *bool) { go func() { m.out <- n }() }
func (m *Mailbox) ByMethod(n int, _ *bool)  { go m.send(n) }

func (m *Mailbox) send(n int) { m.out <- n }
`

const mailboxTest = `
import (
	"testing"

	"6.5840/labrpc"
)

func connectMailbox(t *testing.T) (*Mailbox, *labrpc.ClientEnd) {
	net, server, m := labrpc.MakeNetwork(), labrpc.MakeServer(), &Mailbox{out: make(chan int, 2)}
	t.Cleanup(net.Cleanup)
	server.AddService(labrpc.MakeService(m))
	net.AddServer("server", server)
	end := net.MakeEnd("client")
	net.Connect("client", "server")
	net.Enable("client", true)
	return m, end
}

func TestMailboxStore(t *testing.T) {
	_, end := connectMailbox(t)
	done := make(chan bool)
	for client := 0; client < 5; client++ {
		go func() {
			for i := 0; i < 50; i++ {
				end.Call("Mailbox.Store", i, new(bool))
			}
			done <- true
		}()
	}
	for client := 0; client < 5; client++ {
		<-done
	}
}
`

// overtakeTest has a message that is overtaken if its goroutine waits while the test sleeps for about as long as an
// RPC between servers takes. Stalls alone do that now and then, so the test fails only if it happens regularly.
const overtakeTest = `package raft

import (
	"testing"
	"time"
)

func overtake(t *testing.T, handler func(*Mailbox, int, *bool)) {
	overtaken := 0
	for round := 0; round < 200; round++ {
		m := &Mailbox{out: make(chan int, 2)}
		handler(m, 1, nil)
		time.Sleep(100 * time.Microsecond)
		m.out <- 2
		if <-m.out == 2 {
			overtaken++
			<-m.out
		}
	}
	if overtaken >= 20 {
		t.Errorf("overtaken in %d rounds", overtaken)
	}
}

func TestLiteral3A(t *testing.T) { overtake(t, (*Mailbox).ByLiteral) }
func TestMethod3A(t *testing.T)  { overtake(t, (*Mailbox).ByMethod) }
func TestSpeed3A(t *testing.T)   { overtake(t, (*Mailbox).ByLiteral) }
`

func TestRaceInHandlerWithoutLockIsReported(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2024, func(dir string) error {
		return writeAll(dir, "src/kvsrv/mailbox.go", "package kvsrv\n"+mailboxSource, "src/kvsrv/mailbox_test.go", "package kvsrv\n"+mailboxTest)
	})
	l.countFiveTimes([]string{"-race", "-run", "MailboxStore"}, `TestMailboxStore +5 +0 +5 `, `data race`, `kvsrv/mailbox.go:8 `)
}

// Some seeds start new goroutines late, whatever the form of the go statement. A test that measures speed is exempt.
func TestNewGoroutineIsOvertaken(t *testing.T) {
	t.Parallel()
	l := newLabEvenIfShort(t, 2024, func(dir string) error {
		return writeAll(dir, "src/raft/mailbox.go", "package raft\n"+mailboxSource, "src/raft/overtake_test.go", overtakeTest)
	})
	code, out, words := l.run(nil, "-impl", "own", "-virtual", "-trace", "off", "-run", "TestLiteral|TestMethod|TestSpeed", "-seed", "1", "-count", "40")
	for _, want := range []string{`TestLiteral3A +40 +\d+ +([5-9]|\d\d) `, `TestMethod3A +40 +\d+ +([5-9]|\d\d) `, `TestSpeed3A +40 +40 +0 `} {
		if code != 1 || !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("exit code %d, and no %q in\n%s%s", code, want, out, words)
		}
	}
}
