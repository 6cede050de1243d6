package script

import lua "github.com/yuin/gopher-lua"

// sorter sorts a table in place. It makes the comparisons of Lua 5.1's quicksort, because those decide the order of
// equal elements, and whether an inconsistent order is an error.
type sorter struct {
	call
	list  *lua.LTable
	order *lua.LFunction // nil for the operator <
}

func sortElements(c call) int {
	s := sorter{call: c, list: c.table(1)}
	if !c.isMissing(2) {
		s.order = c.callback(2)
	}
	s.sort(1, c.length(s.list))
	return 0
}

func (s sorter) at(i int) lua.LValue { return element(s.list, i) }

func (s sorter) swap(i, j int) {
	a, b := s.at(i), s.at(j)
	s.storeAt(s.list, i, b)
	s.storeAt(s.list, j, a)
}

func (s sorter) isLess(a, b lua.LValue) bool {
	if s.order != nil {
		return lua.LVAsBool(s.invoke(s.order, a, b))
	}
	s.step()
	kept := s.returns(a, b) // see invoke
	isLess := s.thread.LessThan(a, b)
	s.thread.Pop(kept)
	return isLess
}

func (s sorter) sort(low, high int) {
	for low < high {
		if s.isLess(s.at(high), s.at(low)) {
			s.swap(low, high)
		}
		if high-low == 1 {
			return
		}
		middle := (low + high) / 2
		if s.isLess(s.at(middle), s.at(low)) {
			s.swap(middle, low)
		} else if s.isLess(s.at(high), s.at(middle)) {
			s.swap(middle, high)
		}
		if high-low == 2 {
			return
		}
		// Only the smaller part takes a level of recursion.
		if split := s.partition(low, middle, high); split-low < high-split {
			s.sort(low, split-1)
			low = split + 1
		} else {
			s.sort(split+1, high)
			high = split - 1
		}
	}
}

// partition returns the final position of the element in the middle.
func (s sorter) partition(low, middle, high int) int {
	const invalidOrder = "invalid order function for sorting"
	pivot := s.at(middle)
	s.swap(middle, high-1)
	for i, j := low, high-1; ; s.swap(i, j) {
		for i++; s.isLess(s.at(i), pivot); i++ {
			if i > high {
				s.fail(invalidOrder)
			}
		}
		for j--; s.isLess(pivot, s.at(j)); j-- {
			if j < low {
				s.fail(invalidOrder)
			}
		}
		if j < i {
			s.swap(high-1, i)
			return i
		}
	}
}
