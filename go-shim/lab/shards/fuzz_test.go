package shards

import "testing"

// FuzzState applies a command to a restored group and to a restored controller. Both must accept their next snapshot.
func FuzzState(f *testing.F) {
	first := Config{Num: 1, Groups: map[int][]string{1: {"a"}}}
	first.balance()
	group := &state{gid: 1}
	group.advance(first)
	f.Add(group.snapshot(0), []byte{opPut, 1, 1, 1, 'k', 'v'})
	f.Add(group.snapshot(0), first.next().append([]byte{opConfig}))
	f.Add(group.snapshot(0), newShard().append([]byte{opInstall, 1, 3}))
	f.Add(first.append(nil), appendGroups([]byte{opJoin}, map[int][]string{2: {"b"}}))
	f.Fuzz(func(t *testing.T, snapshot, command []byte) {
		s := &state{gid: 1}
		s.restore(snapshot) // a rejected snapshot leaves the empty state
		s.apply(command)
		if err := s.restore(s.snapshot(0)); err != nil {
			t.Error(err)
		}
		c := &Controller{configs: []Config{{}}, grown: make(chan struct{})}
		c.Restore(snapshot)
		c.Apply(command)
		if err := c.Restore(c.Snapshot()); err != nil {
			t.Error(err)
		}
	})
}
