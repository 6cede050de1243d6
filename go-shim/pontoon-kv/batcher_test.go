package main

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Every client gets the replies to its own commands, and a round that hangs does not keep the next.
func TestClientsShareRounds(t *testing.T) {
	var mu sync.Mutex
	rounds, begun, hangs := 0, make(chan struct{}), make(chan struct{})
	shared := together{do: func(group [][][]byte) (replies []reply, err error) {
		mu.Lock()
		rounds++
		isFirst := rounds == 1
		mu.Unlock()
		if isFirst {
			close(begun)
			<-hangs
		}
		for _, args := range group {
			replies = append(replies, bulk(args[0]))
		}
		return replies, nil
	}}
	var clients, first sync.WaitGroup
	first.Go(func() { shared.execute([][][]byte{{[]byte("first")}}) })
	<-begun
	for i := range 200 {
		clients.Go(func() {
			group := [][][]byte{{fmt.Append(nil, i, "a")}, {fmt.Append(nil, i, "b")}}
			replies, err := shared.execute(group)
			if err != nil || len(replies) != len(group) {
				t.Errorf("client %d gets %d replies: %v", i, len(replies), err)
			}
			for j, reply := range replies {
				if string(reply.data) != string(group[j][0]) {
					t.Errorf("client %d gets %s, not %s", i, reply.data, group[j][0])
				}
			}
		})
	}
	clients.Wait()
	close(hangs)
	first.Wait()
	if rounds > 100 {
		t.Errorf("%d rounds", rounds)
	}
}

// Clients that send one command after the other all come to share each round, and do not fall
// apart into those who wait and those who are answered.
func TestRoundsWaitForClientsThatComeBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clients, commands = 16, 50
		rounds := 0
		shared := together{do: func(group [][][]byte) ([]reply, error) {
			rounds++
			time.Sleep(2 * time.Millisecond)
			return make([]reply, len(group)), nil
		}}
		var all sync.WaitGroup
		for i := range clients {
			all.Go(func() {
				for range commands {
					time.Sleep(time.Duration(i) * 20 * time.Microsecond)
					shared.execute([][][]byte{{[]byte("command")}})
				}
			})
		}
		all.Wait()
		if rounds > commands+commands/5 {
			t.Errorf("%d rounds for %d commands of each client", rounds, commands)
		}
	})
}
