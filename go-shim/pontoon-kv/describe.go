package main

import "sync"

// descriptions has the parts of the replies to COMMAND. All replies share them, because a client may name a
// command any number of times.
type descriptions struct {
	all    [][]byte // the names
	byName map[string]description
}

type description struct{ name, info reply }

var commandDocs = mapping(text("summary"), text(""), text("since"), text(redisVersion), text("group"), text("generic"))

var described = sync.OnceValue(func() descriptions {
	d := descriptions{byName: map[string]description{}}
	for name, cmd := range commands {
		if name == cmd.name {
			d.all = append(d.all, []byte(name))
			d.byName[name] = description{text(name), cmd.info()}
		}
	}
	return d
})

// info is the row of COMMAND INFO.
func (c *command) info() reply {
	flags := set()
	switch {
	case c.has(addsData):
		flags = set(status("write"), status("denyoom"))
	case c.has(writes):
		flags = set(status("write"))
	case c.has(runsScript):
		flags = set(status("noscript"), status("no_mandatory_keys"), status("movablekeys"))
	case c.run != nil:
		flags = set(status("readonly"))
	}
	return array(text(c.name), integer(int64(c.arity)), flags,
		integer(int64(c.first)), integer(int64(c.last)), integer(int64(c.step)), set(), set(), set(), set())
}

// describe is COMMAND, from which cluster clients learn where the keys are.
func (c *connection) describe(args [][]byte) reply {
	name, problem := "info", reply{}
	if len(args) > 1 {
		name, problem = subcommand(args, map[string]int{"info": -2, "count": 2, "docs": -2, "list": 2, "getkeys": -3})
	}
	switch name {
	case "":
		return problem
	case "count":
		return integer(int64(len(commands) / 2))
	case "getkeys":
		return commandKeys(args[2:])
	}
	names := args[min(2, len(args)):]
	if len(names) == 0 {
		names = described().all
	}
	rowsPerName := 1
	if name == "docs" {
		rowsPerName = 2
	}
	rows := make([]reply, 0, rowsPerName*len(names))
	for _, asked := range names {
		switch found, isKnown := described().byName[lower(asked)]; {
		case !isKnown && name == "info":
			rows = append(rows, null)
		case !isKnown:
		case name == "info":
			rows = append(rows, found.info)
		case name == "list":
			rows = append(rows, found.name)
		default:
			rows = append(rows, found.name, commandDocs)
		}
	}
	if name == "docs" {
		return mapping(rows...)
	}
	return array(rows...)
}

// commandKeys is COMMAND GETKEYS.
func commandKeys(args [][]byte) reply {
	cmd, _ := resolve(args)
	if known := lookup(args[0]); known == nil {
		return failure("ERR Invalid command specified")
	} else if known.first == 0 && !known.has(runsScript) {
		return failure("ERR The command has no key arguments")
	} else if cmd == nil {
		return failure("ERR Invalid number of arguments specified for command")
	} else if cmd.name == "once" {
		return commandKeys(args[3:])
	}
	step := max(cmd.step, 1)
	keys := make([]reply, 0, len(args)/step)
	for i, key := range cmd.keysOf(args) {
		if i%step == 0 {
			keys = append(keys, bulk(key))
		}
	}
	return array(keys...)
}
