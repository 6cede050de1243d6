package script

import lua "github.com/yuin/gopher-lua"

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
	for i, last := c.intOr(3, 1), c.intOr(4, c.length(t)); i <= last; i++ {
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
		index = c.int(2)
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
	index := c.intOr(2, last)
	if index < 1 || index > last {
		return 0
	}
	results := c.returns(element(t, index))
	for i := index; i < last; i++ {
		c.storeAt(t, i, element(t, i+1))
	}
	c.storeAt(t, last, lua.LNil)
	return results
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
