package script

import (
	"sort"

	lua "github.com/yuin/gopher-lua"
)

var tableLibrary = map[string]builtin{
	"concat": concatElements, "insert": insert, "remove": remove, "sort": sortElements, "maxn": maxIndex,
	"foreach": forEach, "foreachi": forEachElement,
	"getn": func(c call) int { return c.returnInteger(c.length(c.table(1))) },
}

func concatElements(c call) int {
	separator := ""
	if !c.isMissing(2) {
		separator = c.text(2)
	}
	t, result := c.table(1), buffer{machine: c.Machine}
	for i, last := c.integerOr(3, 1), c.integerOr(4, c.length(t)); i <= last; i++ {
		text, ok := toText(element(t, i))
		if !ok {
			return c.fail("invalid value (%s) at index %d in table for 'concat'", element(t, i).Type(), i)
		}
		result.add(text)
		if i < last {
			result.add(separator)
		}
	}
	return c.returns(result.value())
}

func insert(c call) int {
	t := c.table(1)
	end := c.length(t) + 1
	index := end
	if c.count() == 3 {
		index = c.integer(2)
	} else if c.count() != 2 {
		return c.fail("wrong number of arguments to 'insert'")
	}
	for i := end; i > index; i-- {
		c.storeAt(t, i, element(t, i-1))
	}
	c.storeAt(t, index, c.arg(c.count()))
	return 0
}

func remove(c call) int {
	t := c.table(1)
	last := c.length(t)
	index := c.integerOr(2, last)
	if index < 1 || index > last {
		return 0
	}
	removed := element(t, index)
	for i := index; i < last; i++ {
		c.storeAt(t, i, element(t, i+1))
	}
	c.storeAt(t, last, lua.LNil)
	return c.returns(removed)
}

// sorter sorts a table in place.
type sorter struct {
	call
	list  *lua.LTable
	size  int
	order *lua.LFunction // nil for the operator <
}

func (s sorter) Len() int { return s.size }

func (s sorter) Swap(i, j int) {
	a, b := element(s.list, i+1), element(s.list, j+1)
	s.storeAt(s.list, i+1, b)
	s.storeAt(s.list, j+1, a)
}

func (s sorter) Less(i, j int) bool {
	a, b := element(s.list, i+1), element(s.list, j+1)
	if s.order != nil {
		return lua.LVAsBool(s.invoke(s.order, a, b))
	}
	s.step()
	return s.thread.LessThan(a, b)
}

func sortElements(c call) int {
	s := sorter{call: c, list: c.table(1), size: c.length(c.table(1))}
	if !c.isMissing(2) {
		s.order = c.callback(2)
	}
	sort.Sort(s)
	return 0
}

func maxIndex(c call) int {
	highest := lua.LNumber(0)
	for key := range c.entries(c.table(1)) {
		if x, ok := key.(lua.LNumber); ok {
			highest = max(highest, x)
		}
	}
	return c.returns(highest)
}

func forEach(c call) int {
	t, visit := c.table(1), c.callback(2)
	for key, value := range c.entries(t) {
		if result := c.invoke(visit, key, value); result != lua.LNil {
			return c.returns(result)
		}
	}
	return 0
}

func forEachElement(c call) int {
	t, visit := c.table(1), c.callback(2)
	for i := range c.length(t) {
		if result := c.invoke(visit, lua.LNumber(i+1), element(t, i+1)); result != lua.LNil {
			return c.returns(result)
		}
	}
	return 0
}
