package explain

import "testing"

func TestGetStateIsCheckedFromTheStartOfTheCall(t *testing.T) {
	const newTerm = "30 2>1 ask t2 : yes t2\n"
	t.Run("a slow call began in the old term", func(t *testing.T) {
		expect(t, parse(t, seen+"20 1 enter GetState l1\n"+newTerm+"3000 1 state t1 l1"), "")
	})
	t.Run("a fast call began in the new term", func(t *testing.T) {
		expect(t, parse(t, seen+newTerm+"40 1 enter GetState l1\n41 1 state t1 l1"), "term-falls")
	})
	t.Run("a slow call began before the leader was deposed", func(t *testing.T) {
		expect(t, parse(t, replace(refused, seen, seen+"15 0 enter GetState l1\n")+"3000 0 state leader t1 l1"), "")
	})
}
