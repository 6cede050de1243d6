package conformance

import (
	"slices"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

var (
	startResults = &rig.Rule{ID: "start-results", Source: "the lab", Guide: "other-findings",
		Text: "On the leader, Start appends the command and returns its index, counting from 1, the current term and true. On another server it appends nothing and returns false."}
	appliesCommands = &rig.Rule{ID: "applies-commands", Source: "§5.3", Guide: "applych",
		Text: "The leader replicates and commits each command, and every server applies the committed commands once and in order."}
)

var applyScenarios = []experiment{
	{"start-on-leader", startResults, 3, startOnLeader},
	{"start-on-follower", startResults, 3, startOnFollower},
	{"three-commands", appliesCommands, 3, commandsOneByOne},
	{"three-commands-five-servers", appliesCommands, 5, commandsOneByOne},
	{"concurrent-starts", appliesCommands, 3, concurrentStarts},
	{"commands-in-flight", appliesCommands, 3, commandsInFlight},
	{"slow-service", appliesCommands, 3, slowService},
}

func startOnLeader(c *rig.Cluster) {
	leader, followers := elected(c, c.Servers...)
	check := func() *rig.Command {
		term := leader.Term
		cmd := c.Start(leader)
		c.Refresh(leader)
		c.Require(leader.Leads && leader.Term == term, leaderChanged)
		c.Expect(cmd.Accepted, "Start on %v returned false, but GetState before and after it reported the leader of term %d.", leader, term)
		c.Expect(cmd.Term == term, "Start on %v returned term %d, but GetState before and after it returned term %d.", leader, cmd.Term, term)
		return cmd
	}
	c.Test("Start is called three times on the leader, %v, whose requests are delayed.", leader)
	for _, s := range followers {
		c.Link(leader, s, rig.Hold, rig.Drop)
	}
	for want := 1; want <= 3; want++ {
		cmd := check()
		c.Expect(cmd.Index == want, "Start on %v returned index %d for the cluster's command number %d.", leader, cmd.Index, want)
	}
	leader, _ = settle(c, followers...)
	c.Step("Start is called on the next leader, %v.", leader)
	check()
}

func startOnFollower(c *rig.Cluster) {
	_, followers := elected(c, c.Servers...)
	s := followers[0]
	c.Test("Start is called on %v, a follower.", s)
	term := s.Term
	cmd := c.Start(s)
	c.Refresh(s)
	c.Require(!s.Leads && s.Term == term, leaderChanged)
	c.Expect(!cmd.Accepted, "Start on %v returned true, but GetState before and after it reported a follower.", s)
	c.Step("%v is elected by %v.", s, followers[1])
	appoint(c, rig.Pass, s, followers[1])
	expose(c, followers...)
}

func commandsOneByOne(c *rig.Cluster) {
	leader, _ := elected(c, c.Servers...)
	c.Test("The leader, %v, starts three commands, each after the previous one is applied. No message is lost.", leader)
	for range 3 {
		expectApplied(c, leader, start(c, leader, 1)[0], c.Servers...)
	}
	c.Sleep(2 * heartbeat) // a repetition may follow
}

func concurrentStarts(c *rig.Cluster) {
	leader, _ := running(c, c.Servers...)
	c.Test("Ten goroutines call Start on %v concurrently.", leader)
	var commands []*rig.Command
	for range 10 {
		commands = append(commands, c.GoStart(leader))
	}
	c.Within(timerLimit, func() bool {
		return !slices.ContainsFunc(commands, func(cmd *rig.Command) bool { return !cmd.Returned })
	})
	byIndex := map[int]*rig.Command{}
	for _, cmd := range commands {
		c.Require(cmd.Accepted && cmd.Term == commands[0].Term, leaderChanged)
		c.Expect(byIndex[cmd.Index] == nil, "Start on %v returned index %d for both %v and %v.", leader, cmd.Index, byIndex[cmd.Index], cmd)
		byIndex[cmd.Index] = cmd
	}
	for _, cmd := range commands {
		expectApplied(c, leader, cmd, c.Servers...)
	}
}

// stream starts n bursts of commands at short intervals, and returns the last command.
func stream(c *rig.Cluster, leader *rig.Server, n, burst int, interval time.Duration) *rig.Command {
	var last *rig.Command
	for range n {
		last = start(c, leader, burst)[burst-1]
		c.Sleep(interval)
	}
	return last
}

func commandsInFlight(c *rig.Cluster) {
	leader, _ := running(c, c.Servers...)
	c.Test("A round trip takes 24 ms, and %v starts a command every 5 ms.", leader)
	usual := c.Latency
	c.Latency = 12 * time.Millisecond
	last := stream(c, leader, 16, 1, 5*time.Millisecond)
	if !c.Within(time.Second, func() bool { return last.AppliedBy != nil }) {
		c.Step("The network is fast again.") // a Raft may ignore replies that take this long
		c.Latency = usual
	}
	expectApplied(c, leader, last, c.Servers...)
}

func slowService(c *rig.Cluster) {
	leader, _ := running(c, c.Servers...)
	c.Test("The services take 10 ms for each message on applyCh, and %v starts three commands every 8 ms.", leader)
	for _, s := range c.Servers {
		s.ServiceDelay = 10 * time.Millisecond
	}
	expectApplied(c, leader, stream(c, leader, 6, 3, 8*time.Millisecond), c.Servers...)
}
