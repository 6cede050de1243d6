package rafttest

// Part B: log replication.

import (
	"math/rand"
	"time"
)

// mustStart gives a leader a command, which it must take, at one of these indexes.
func (c *Cluster) mustStart(leader int, command int, indexes ...int) {
	c.t.Helper()
	got, _, ok := c.Raft(leader).Start(command)
	if !ok {
		c.Fatalf("leader %d rejected a command", leader)
	}
	for _, index := range indexes {
		if got == index {
			return
		}
	}
	c.Fatalf("the command got index %d, which is none of %v", got, indexes)
}

// randomText returns n random letters.
func randomText(n int) string {
	text := make([]byte, n)
	for i := range text {
		text[i] = byte('a' + rand.Intn(26))
	}
	return string(text)
}

// BasicAgree: commands get the indexes 1, 2 and 3, and nothing else is there.
func BasicAgree(c *Cluster) {
	for index := 1; index <= 3; index++ {
		if count, _ := c.NCommitted(index); count > 0 {
			c.Fatalf("something was committed at index %d before Start", index)
		}
		if got := c.One(index*100, c.N, false); got != index {
			c.Fatalf("the command got index %d instead of %d", got, index)
		}
	}
}

// RPCBytes: each command should travel to each peer once.
func RPCBytes(c *Cluster) {
	c.One(99, c.N, false)
	before := c.BytesTotal()

	sent := int64(0)
	for index := 2; index <= 11; index++ {
		command := randomText(5000)
		if got := c.One(command, c.N, false); got != index {
			c.Fatalf("the command got index %d instead of %d", got, index)
		}
		sent += int64(len(command))
	}

	got := c.BytesTotal() - before
	if limit := int64(c.N)*sent + 50000; got > limit {
		c.Fatalf("%d bytes of RPCs are too many; the limit is %d", got, limit)
	}
}

// FollowerFailure: followers go one after the other, until the leader is alone.
func FollowerFailure(c *Cluster) {
	c.step("all servers agree")
	c.commitFirstTry(101)
	_, followers := c.findLeader()

	c.step("a follower is isolated, and the others keep agreeing")
	c.isolate(followers[0])
	c.commitFirstTry(102)
	time.Sleep(ElectionTimeout)
	c.commitFirstTry(103)
	leader, followers := c.findLeader()

	c.step("the leader alone accepts a command, but does not commit it")
	c.isolate(followers...)
	c.mustStart(leader, 104, 4)
	time.Sleep(2 * ElectionTimeout)
	c.checkNoAgreement(4)
}

// LeaderFailure: leaders go one after the other, until there is no majority.
func LeaderFailure(c *Cluster) {
	c.step("all servers agree")
	c.commitFirstTry(101)
	first, _ := c.findLeader()

	c.step("the leader is isolated, and the others keep agreeing")
	c.isolate(first)
	c.commitFirstTry(102)
	time.Sleep(ElectionTimeout)
	c.commitFirstTry(103)
	second, _ := c.findLeader()

	c.step("the second leader is isolated too, so nothing is committed")
	c.isolate(second)
	c.forEach(func(server int) { c.offer(server, 104) })
	time.Sleep(2 * ElectionTimeout)
	c.checkNoAgreement(4)
}

// FailAgree: a follower comes back and gets what it has missed.
func FailAgree(c *Cluster) {
	c.step("all servers agree")
	c.commitFirstTry(101)
	_, followers := c.findLeader()

	c.step("a follower is isolated, and the others keep agreeing")
	c.isolate(followers[0])
	c.commitFirstTry(102, 103)
	time.Sleep(ElectionTimeout)
	c.commitFirstTry(104, 105)

	c.step("the follower returns and catches up")
	c.reconnect(followers[0])
	c.commit(106)

	c.step("all servers still agree later")
	time.Sleep(ElectionTimeout)
	c.commit(107)
}

// FailNoAgree: three of five servers are away, and nothing is committed until they are back.
func FailNoAgree(c *Cluster) {
	c.step("all servers agree")
	c.commitFirstTry(10)
	leader, followers := c.findLeader()
	majority := followers[:3]

	c.step("a leader with a minority accepts a command, but does not commit it")
	c.isolate(majority...)
	c.mustStart(leader, 20, 2)
	time.Sleep(2 * ElectionTimeout)
	c.checkNoAgreement(2)

	c.step("the majority returns, and all servers agree")
	c.reconnect(majority...)
	leader, _ = c.findLeader()
	c.mustStart(leader, 30, 2, 3) // it may or may not have the uncommitted command
	c.commit(1000)
}

// ConcurrentStarts: commands that are started at once are all committed.
func ConcurrentStarts(c *Cluster) {
	c.inOneTerm(func() bool { return c.concurrentStarts(5) })
}

// inOneTerm calls f until the term has not changed meanwhile, as f tells: five
// times at most.
func (c *Cluster) inOneTerm(f func() bool) {
	c.t.Helper()
	for try := 0; try < 5; try++ {
		if try > 0 {
			time.Sleep(3 * time.Second) // let it settle
		}
		if f() {
			return
		}
	}
	c.Fatalf("the term changed in every try")
}

// concurrentStarts gives the leader commands from n goroutines at once. All of
// them must be committed; false means that the term has changed meanwhile.
func (c *Cluster) concurrentStarts(n int) bool {
	leader := c.Raft(c.CheckOneLeader())
	_, term, ok := leader.Start(1)
	if !ok {
		return false
	}

	indexes := make([]int, n) // 0 where refused or in another term
	var starters clients
	starters.start(n, func(i int) {
		index, now, ok := leader.Start(100 + i)
		if ok && now == term {
			indexes[i] = index
		}
	})
	starters.Wait()
	if c.termChanged(term) {
		return false
	}

	committed := map[int]bool{}
	for _, index := range indexes {
		if index == 0 {
			continue
		}
		command, ok := c.wait(index, c.N, term).(int)
		if !ok {
			c.Fatalf("the command at index %d is no int", index)
		}
		if command == -1 {
			return false
		}
		committed[command] = true
	}
	for i := 0; i < n; i++ {
		if !committed[100+i] {
			c.Fatalf("command %d is missing", 100+i)
		}
	}
	return true
}

// Rejoin: a leader comes back with commands that were never committed.
func Rejoin(c *Cluster) {
	c.step("all servers agree")
	c.commit(101)
	first, _ := c.findLeader()

	c.step("the isolated leader collects commands, while the others commit their own")
	c.isolate(first)
	c.offer(first, 102, 103, 104)
	c.commit(103)
	second, _ := c.findLeader()

	c.step("the first leader returns in place of the second")
	c.isolate(second)
	c.reconnect(first)
	c.commit(104)

	c.step("the second leader returns")
	c.reconnect(second)
	c.commit(105)
}

// Backup: logs differ in many entries, and a leader finds out where in few RPCs.
func Backup(c *Cluster) {
	const many = 50

	c.step("all servers agree")
	c.commitRandom(1)
	first, followers := c.findLeader()
	partner, trio := followers[0], followers[1:]

	c.step("the leader and one follower collect entries that they cannot commit")
	c.isolate(trio...)
	c.offerRandom(first, many)
	time.Sleep(ElectionTimeout / 2)

	c.step("the other three commit different entries")
	c.isolate(first, partner)
	c.reconnect(trio...)
	c.commitRandom(many)
	second, _ := c.findLeader()
	witness := trio[0]
	if witness == second {
		witness = trio[1]
	}

	c.step("two of those three collect entries that they cannot commit")
	c.isolate(witness)
	c.offerRandom(second, many)
	time.Sleep(ElectionTimeout / 2)

	c.step("the third repairs the logs of the first leader and its follower")
	c.only(first, partner, witness)
	c.commitRandom(many)

	c.step("all servers return, and all logs are repaired")
	c.connectAll()
	c.commitRandom(1)
}

// Count: elections, agreement and idle servers take few RPCs.
func Count(c *Cluster) {
	c.CheckOneLeader()
	if n := c.rpcSum(); n < 1 || n > 30 {
		c.Fatalf("%d RPCs to elect the first leader; 1 to 30 are reasonable", n)
	}

	after := 0
	c.inOneTerm(func() (same bool) {
		after, same = c.countAgreement(10)
		return same
	})

	time.Sleep(ElectionTimeout)
	if idle := c.rpcSum() - after; idle > 3*20 {
		c.Fatalf("%d RPCs in an idle second; the limit is %d", idle, 3*20)
	}
}

// rpcSum returns the number of RPCs that reached a server.
func (c *Cluster) rpcSum() int {
	sum := 0
	for i := 0; i < c.N; i++ {
		sum += c.RpcCount(i)
	}
	return sum
}

// countAgreement starts a burst of commands, waits for n of them, and limits
// the RPCs that takes. It returns rpcSum at that point; false means that the
// term has changed meanwhile.
func (c *Cluster) countAgreement(n int) (int, bool) {
	leader := c.Raft(c.CheckOneLeader())
	before := c.rpcSum()

	first, term, ok := leader.Start(1)
	if !ok {
		return 0, false
	}
	var commands []int
	for i := 1; i <= n+1; i++ {
		command := int(rand.Int31())
		index, now, ok := leader.Start(command)
		if now != term || !ok {
			return 0, false
		}
		if index != first+i {
			c.Fatalf("command %d of a burst got index %d instead of %d", i, index, first+i)
		}
		commands = append(commands, command)
	}

	for i := 1; i <= n; i++ {
		command := c.wait(first+i, c.N, term)
		if command == -1 {
			return 0, false
		}
		if command != commands[i-1] {
			c.Fatalf("index %d holds %v instead of %d", first+i, command, commands[i-1])
		}
	}

	if c.termChanged(term) {
		return 0, false
	}
	after := c.rpcSum()
	if limit := (n + 1 + 3) * 3; after-before > limit {
		c.Fatalf("%d RPCs for %d commands; the limit is %d", after-before, n, limit)
	}
	return after, true
}
