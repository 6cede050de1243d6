package rafttest

// Part B: log replication.

import (
	"math/rand"
	"sync"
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
	c.One(101, c.N, false)

	leader1 := c.CheckOneLeader()
	c.Disconnect((leader1 + 1) % c.N)
	c.One(102, c.N-1, false)
	time.Sleep(ElectionTimeout)
	c.One(103, c.N-1, false)

	// The leader alone takes commands, and commits none.
	leader2 := c.CheckOneLeader()
	c.Disconnect((leader2 + 1) % c.N)
	c.Disconnect((leader2 + 2) % c.N)
	c.mustStart(leader2, 104, 4)
	time.Sleep(2 * ElectionTimeout)
	c.checkNoAgreement(4)
}

// LeaderFailure: leaders go one after the other, until there is no majority.
func LeaderFailure(c *Cluster) {
	c.One(101, c.N, false)

	leader1 := c.CheckOneLeader()
	c.Disconnect(leader1)
	c.One(102, c.N-1, false)
	time.Sleep(ElectionTimeout)
	c.One(103, c.N-1, false)

	// No two servers can talk any more.
	leader2 := c.CheckOneLeader()
	c.Disconnect(leader2)
	for i := 0; i < c.N; i++ {
		c.Raft(i).Start(104)
	}
	time.Sleep(2 * ElectionTimeout)
	c.checkNoAgreement(4)
}

// FailAgree: a follower comes back and gets what it has missed.
func FailAgree(c *Cluster) {
	c.One(101, c.N, false)

	leader := c.CheckOneLeader()
	follower := (leader + 1) % c.N
	c.Disconnect(follower)
	c.One(102, c.N-1, false)
	c.One(103, c.N-1, false)
	time.Sleep(ElectionTimeout)
	c.One(104, c.N-1, false)
	c.One(105, c.N-1, false)

	c.Connect(follower)
	c.One(106, c.N, true)
	time.Sleep(ElectionTimeout)
	c.One(107, c.N, true)
}

// FailNoAgree: three of five servers are away, and nothing is committed until they are back.
func FailNoAgree(c *Cluster) {
	c.One(10, c.N, false)

	leader := c.CheckOneLeader()
	for k := 1; k <= 3; k++ {
		c.Disconnect((leader + k) % c.N)
	}
	c.mustStart(leader, 20, 2)
	time.Sleep(2 * ElectionTimeout)
	c.checkNoAgreement(2)

	for k := 1; k <= 3; k++ {
		c.Connect((leader + k) % c.N)
	}
	// The three may have elected a leader that has never seen command 20.
	c.mustStart(c.CheckOneLeader(), 30, 2, 3)
	c.One(1000, c.N, true)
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
	var wg sync.WaitGroup
	for i := range indexes {
		wg.Add(1)
		go func(i int) {
			defer wg.Done()
			if index, now, ok := leader.Start(100 + i); ok && now == term {
				indexes[i] = index
			}
		}(i)
	}
	wg.Wait()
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
	c.One(101, c.N, true)

	// A leader cut off collects commands that will have to go.
	leader1 := c.CheckOneLeader()
	c.Disconnect(leader1)
	c.Raft(leader1).Start(102)
	c.Raft(leader1).Start(103)
	c.Raft(leader1).Start(104)
	c.One(103, c.N-1, true)

	leader2 := c.CheckOneLeader()
	c.Disconnect(leader2)
	c.Connect(leader1)
	c.One(104, c.N-1, true)

	c.Connect(leader2)
	c.One(105, c.N, true)
}

// Backup: logs differ in many entries, and a leader finds out where in few RPCs.
func Backup(c *Cluster) {
	c.One(rand.Int(), c.N, true)

	// A minority's leader collects commands that will not commit.
	leader1 := c.CheckOneLeader()
	for k := 2; k <= 4; k++ {
		c.Disconnect((leader1 + k) % c.N)
	}
	for i := 0; i < 50; i++ {
		c.Raft(leader1).Start(rand.Int())
	}
	time.Sleep(ElectionTimeout / 2)
	c.Disconnect(leader1)
	c.Disconnect((leader1 + 1) % c.N)

	// The other three commit a lot.
	for k := 2; k <= 4; k++ {
		c.Connect((leader1 + k) % c.N)
	}
	for i := 0; i < 50; i++ {
		c.One(rand.Int(), 3, true)
	}

	// Their leader too ends up in a minority, with commands of its own.
	leader2 := c.CheckOneLeader()
	other := (leader1 + 2) % c.N
	if leader2 == other {
		other = (leader2 + 1) % c.N
	}
	c.Disconnect(other)
	for i := 0; i < 50; i++ {
		c.Raft(leader2).Start(rand.Int())
	}
	time.Sleep(ElectionTimeout / 2)

	// One up-to-date server brings the first minority back.
	c.only(leader1, (leader1+1)%c.N, other)
	for i := 0; i < 50; i++ {
		c.One(rand.Int(), 3, true)
	}

	c.connectAll()
	c.One(rand.Int(), c.N, true)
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
