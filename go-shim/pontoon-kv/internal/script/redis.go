package script

import (
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// Host executes the commands of a script.
type Host interface {
	// Call may keep its arguments. An error aborts the script, and Run returns it.
	Call(args [][]byte) (Reply, error)
	// HeldBytes returns the memory that the script's commands keep, which counts as the script's.
	HeldBytes() int
}

// Reply is the reply to a command of a script.
type Reply struct {
	Kind   byte // the RESP3 type: one of + - : $ * _
	Number int64
	Data   []byte
	Items  []Reply
}

func (m *Machine) redisLibrary() *lua.LTable {
	library := m.library(map[string]builtin{
		"call": redisCall, "error_reply": errorReply, "status_reply": statusReply, "sha1hex": redisSHA1, "setresp": setProtocol,
		"pcall":              func(c call) int { return c.returns(c.toLua(c.execute())) },
		"replicate_commands": func(c call) int { return c.returns(lua.LTrue) },
		"log":                func(call) int { return 0 }, // a script must not fill the server's log
	})
	for level, name := range []string{"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"} {
		library.RawSetString(name, lua.LNumber(level))
	}
	library.RawSetString("REDIS_VERSION", lua.LString("7.0.0"))
	library.RawSetString("REDIS_VERSION_NUM", lua.LNumber(7<<16))
	return library
}

func redisCall(c call) int {
	reply := c.execute()
	if reply.Kind == '-' {
		return c.raise(c.toLua(reply))
	}
	return c.returns(c.toLua(reply))
}

func (c call) execute() Reply {
	if c.count() == 0 {
		return Reply{Kind: '-', Data: []byte("ERR Please specify at least one argument for this redis lib call")}
	}
	args := make([][]byte, c.count())
	for i := range args {
		var word string
		switch v := c.arg(i + 1).(type) {
		case lua.LString:
			word = string(v)
		case lua.LNumber:
			word = formatNumber(float64(v), 17)
		default:
			return Reply{Kind: '-', Data: []byte("ERR Lua redis lib command arguments must be strings or integers")}
		}
		c.charge(len(word))
		args[i] = []byte(word)
	}
	reply, err := c.host.Call(args)
	if err != nil {
		c.abort(err)
	}
	return reply
}

func (m *Machine) toLua(r Reply) lua.LValue {
	switch r.Kind {
	case ':':
		return lua.LNumber(r.Number)
	case '$':
		return m.newString(r.Data)
	case '+':
		return m.tableWith("ok", string(r.Data))
	case '-':
		return m.tableWith("err", string(r.Data))
	case '*':
		list := m.newTable(len(r.Items))
		for i, item := range r.Items {
			list.RawSetInt(i+1, m.toLua(item))
		}
		return list
	}
	if m.usesRESP3 {
		return lua.LNil
	}
	return lua.LFalse
}

const badReplyArguments = "ERR wrong number or type of arguments"

func errorReply(c call) int {
	if c.count() != 1 || c.arg(1).Type() != lua.LTString {
		return c.returns(c.tableWith("err", badReplyArguments))
	}
	message := strings.TrimPrefix(c.text(1), "-")
	if !strings.Contains(message, " ") { // the first word is the error's code
		message = "ERR " + message
	}
	return c.returns(c.tableWith("err", strings.TrimRight(message, "\r\n")))
}

func statusReply(c call) int {
	if c.count() != 1 || c.arg(1).Type() != lua.LTString {
		return c.returns(c.tableWith("err", badReplyArguments))
	}
	return c.returns(c.tableWith("ok", c.text(1)))
}

func redisSHA1(c call) int {
	if c.count() != 1 {
		return c.raise(c.tableWith("err", "ERR wrong number of arguments"))
	}
	text, _ := toText(c.arg(1))
	return c.returns(c.newString([]byte(sha1Hex([]byte(text)))))
}

func setProtocol(c call) int {
	if c.count() != 1 {
		return c.raise(c.tableWith("err", "ERR redis.setresp() requires one argument."))
	}
	version, _ := c.toNumber(c.arg(1))
	if version != 2 && version != 3 {
		return c.raise(c.tableWith("err", "ERR RESP version must be 2 or 3."))
	}
	c.usesRESP3 = version == 3
	return 0
}
