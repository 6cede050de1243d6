// Pontoon-kv is a replicated, durable key/value server that speaks Redis' protocol. It is
// also an example of how to use the packages cluster and raft. Its -help says how to run it.
//
// DIR/authority.key signs the certificates, also later ones for new servers. Whoever has it can
// add servers: keep it away from them.
package main

import (
	"flag"
	"fmt"
	"os"
	"strings"
)

const usage = `pontoon-kv -data DIR -listen a:7001 -clients a:6379 -peers a:7001,b:7001,c:7001 -tls DIR
                                    runs a server; use the same command line at every start
pontoon-kv init HOST:PORT           creates the cluster, once, when all peers run
pontoon-kv certificates DIR a b c   writes a directory with certificates for each host
pontoon-kv send HOST:PORT COMMAND…  sends a command, such as RAFT MEMBERS, and prints the reply
pontoon-kv snapshot HOST:PORT       makes a running server take a snapshot
pontoon-kv backup HOST:PORT FILE    writes a backup of a running cluster
pontoon-kv rescue HOST:PORT FILE    writes one server's memory as a backup, which may lack writes
pontoon-kv restore FILE DIR         starts a new cluster from a backup
pontoon-kv check DIR|FILE           verifies the directory of a stopped server, or a backup
pontoon-kv recover DIR              makes a stopped server the only member of a new cluster
pontoon-kv demo DIR                 three servers on this machine

HOST:PORT is a server's -clients address. init, send, snapshot, backup and rescue take
-password-file and -clients-ca before it.
FILE may be - for standard input or output.

`

var programCommands = map[string]func(args []string) error{
	"certificates": certificatesCommand,
	"init":         initCommand,
	"send":         sendCommand,
	"snapshot":     snapshotCommand,
	"backup":       backupCommand,
	"rescue":       rescueCommand,
	"restore":      restoreCommand,
	"recover":      recoverCommand,
	"check":        withPath("check", "DIR|FILE", checkPath),
	"demo":         withPath("demo", "DIR", demo),
	"help":         func([]string) error { return serve([]string{"-help"}) },
}

func main() {
	var err error
	switch args := os.Args[1:]; {
	case len(args) == 0 || strings.HasPrefix(args[0], "-"):
		err = serve(args)
	case programCommands[args[0]] != nil:
		err = programCommands[args[0]](args[1:])
	default:
		err = fmt.Errorf("%q is not a command or a flag: see pontoon-kv -help", args[0])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "pontoon-kv:", err)
		os.Exit(1)
	}
}

// parseCommand parses a command's flags, and returns between least and most other arguments. form
// describes them.
func parseCommand(flags *flag.FlagSet, form string, least, most int, args []string) ([]string, error) {
	line := fmt.Sprintf("usage: pontoon-kv %s %s", flags.Name(), form)
	flags.Usage = func() {
		fmt.Fprintln(flags.Output(), line)
		flags.PrintDefaults()
	}
	flags.Parse(args)
	for i, arg := range flags.Args() {
		name, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		// Later arguments of send are the command's, and may be any text.
		if strings.HasPrefix(arg, "-") && flags.Lookup(name) != nil && (i < least || i >= most || flags.NArg() > most) {
			return nil, fmt.Errorf("put %s before the other arguments\n%s", arg, line)
		}
	}
	if flags.NArg() < least || flags.NArg() > most {
		return nil, fmt.Errorf("wrong number of arguments\n%s", line)
	}
	return flags.Args(), nil
}

// withPath returns a command that takes one path and no flags.
func withPath(name, form string, run func(path string) error) func([]string) error {
	return func(args []string) error {
		args, err := parseCommand(flag.NewFlagSet(name, flag.ExitOnError), form, 1, 1, args)
		if err != nil {
			return err
		}
		return run(args[0])
	}
}
