package main

import (
	"log"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestStepOfTheLeadersClockIsLoggedWithItsSize(t *testing.T) {
	var step atomic.Int64
	wallClock = func() time.Time { return time.Now().Add(time.Duration(step.Load())) }
	defer func() { wallClock = time.Now }()
	var logged strings.Builder
	previous := log.Writer()
	log.SetOutput(&logged)
	defer log.SetOutput(previous)
	simulate(t, 0, func(c simulated) {
		conn := c.connect(c.Leader())
		step.Store(int64(30 * time.Minute))
		conn.Do("SET", "k", 1)
		step.Store(0)
		if _, err := conn.Do("RAFT", "CLOCK"); err != nil {
			c.Fatal(err)
		}
	})
	log.SetOutput(previous)
	if !strings.Contains(logged.String(), "by=29m59.9") { // less the time that the write took
		t.Errorf("the log is:\n%s", &logged)
	}
}
