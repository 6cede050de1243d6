package main

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/gomodule/redigo/redis"
)

const noSession = "-NOSESSION"

// openSession returns the first two words of a ONCE.
func (s *session) openSession() string {
	s.Helper()
	_, name, _ := strings.Cut(s.call("SESSION"), " ")
	if !strings.HasPrefix(name, sessionPrefix) {
		s.Fatalf("SESSION: %s", name)
	}
	return "ONCE " + name
}

// limitSessions lets every server remember only a few names.
func (c simulated) limitSessions(count int) {
	for _, s := range c.servers {
		s.db.mu.Lock()
		s.db.once.Resize(count)
		s.db.mu.Unlock()
	}
}

func TestOnceTakesOnlyNamesFromSession(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		s := c.session(c.Leader())
		once := s.openSession()
		s.expect(once+" "+string(openingNumber)+" INCR n", "-ERR value is not an integer", once+" 0 INCR n", ":1", once+" 0 INCR n", ":1")
		s.expect("INCR n", ":2", "ONCE mine 1 INCR n", noSession, once+"x 1 INCR n", noSession, "SESSION", "$", once+" 1 INCR n", ":3")
		s.expect("DBSIZE", ":1")
		s.expect("MULTI", "+OK", "INCR n", "+QUEUED", "ONCE mine 1 INCR n", "+QUEUED", "EXEC", noSession)
		s.expect("WATCH n", "+OK", "MULTI", "+OK", "ONCE mine 1 INCR n", "+QUEUED", "EXEC", noSession)
		s.expect("WATCH n", "+OK", "MULTI", "+OK", once+" 2 INCR n", "+QUEUED", "EXEC", "*1 :4")
		s.expect("MULTI", "+OK", once+" 3 INCR n", "+QUEUED", "EVAL return 0", "+QUEUED", "EXEC", "-EXECABORT", "GET n", "$1 4")
		s.expect("MULTI", "+OK", "SESSION", "-ERR Command not allowed", "DISCARD", "+OK")
	})
}

func TestStoredNameThatAClientChoseIsRejected(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		if _, err := c.servers[c.Leader()].write(parseLines("ONCE mine 7 INCR n")); err != nil {
			c.Fatal(err)
		}
		s := c.session(c.Leader())
		s.expect("ONCE mine 7 INCR n", noSession, "ONCE mine 8 INCR n", noSession, "GET n", "$1 1")
	})
}

func TestForgottenSessionIsRejectedEvenAtTheMemoryLimit(t *testing.T) {
	withMemoryLimit(t, true, func(c simulated, s *session) {
		c.limitSessions(2)
		retry := s.openSession() + " 1 INCR n"
		s.expect(retry, ":1", "SESSION", "$", retry, ":1", "SESSION", "$", retry, noSession)
		s.fill(testMemoryLimit)
		s.expect(retry, noSession, "GET n", "$1 1")
	})
}

// Each client repeats its command until its name is forgotten, so many retries race with the SESSION that ends theirs.
func TestRetryThatRacesWithTheEndOfItsSessionIsNotExecuted(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		c.limitSessions(6)
		var clients sync.WaitGroup
		for client := range 8 {
			conn := c.connect(c.Leader())
			clients.Go(func() {
				for round := range 30 {
					name, err := redis.String(conn.Do("SESSION"))
					for retry := 0; err == nil && retry < 3+client; retry++ {
						var count int
						if count, err = redis.Int(conn.Do("ONCE", name, 1, "INCR", fmt.Sprint(client, "-", round))); count > 1 {
							c.Errorf("a command was executed %d times", count)
						}
					}
					if err != nil && !strings.HasPrefix("-"+err.Error(), noSession) {
						c.Error(err)
					}
				}
			})
		}
		clients.Wait()
	})
}

func TestOnceDoesNotFollowASessionInItsEntry(t *testing.T) {
	b, once := newBatch(1), &queuedWrite{group: parseLines("ONCE name 1 INCR n"), watch: &watch{}}
	if b.add(once); !b.accepts(once) {
		t.Error("two commands with ONCE do not share an entry")
	}
	if b.add(&queuedWrite{group: [][][]byte{opening([]byte("other"))}}); b.accepts(once) {
		t.Error("the name could be forgotten between its check and its command")
	}
}
