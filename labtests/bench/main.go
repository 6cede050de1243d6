// Command bench benchmarks durable servers, each in a process of its own on the loopback interface.
// make bench-service and make bench-etcd run it in this directory. docs/internals/benchmarks.md describes the rows.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"pontoon.dev/labrun/benchreport"
)

const usage = `usage: bench [flags] service|etcd
       bench [-work DIR] [-kills N] kill PROGRAM

service compares durable key/value servers. Its systems are pontoon, pontoon-kv, dragonboat,
dragonboat-tan, hashicorp, etcd, redis, and the absolute path of another Pontoon checkout
or of its directory go-shim/pontoon-kv.
etcd compares etcd on Pontoon with etcd on its own Raft. Its systems are pontoon and own.
kill checks that a cluster of the etcd in PROGRAM loses no write in N rounds of kill -9.

`

type options struct {
	suite    string
	etcd     string // the program for kill
	work     string
	systems  []string
	only     *regexp.Regexp
	repeats  int
	duration time.Duration
	kills    int
	keys     []int
	profiles string
	// The catch-up row.
	behindMB, catchUpMegabits int
	// The row with a long log.
	logMiB, logValueBytes int
	burstClients          int
	files                 benchreport.Files
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	o, err := parse(os.Args[1:])
	if err == nil {
		err = run(ctx, o)
	}
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func parse(args []string) (*options, error) {
	o := &options{}
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.Usage = func() {
		fmt.Fprint(flags.Output(), usage)
		flags.PrintDefaults()
	}
	flags.StringVar(&o.work, "work", "../../target/etcd", "directory for programs and data; its disk is the one that is measured")
	systems := flags.String("systems", "", "comma-separated systems; the first is compared with the others (default all)")
	only := flags.String("only", "", "regular expression that selects rows, such as ^write, ^links, ^groups or ^keys")
	flags.IntVar(&o.repeats, "repeats", 5, "runs of each row; the report has their medians")
	flags.DurationVar(&o.duration, "duration", 5*time.Second, "length of each load, after a warm-up of a fifth of that")
	flags.IntVar(&o.kills, "kills", 5, "leaders killed in each run of a failover row")
	keys := flags.String("keys", "1000000", fmt.Sprintf("comma-separated key counts for the keys rows, each at most %d", maxKeys))
	flags.IntVar(&o.behindMB, "behind", 500, "megabytes that the follower lacks in the catchup row")
	flags.IntVar(&o.catchUpMegabits, "catchup-mbit", 1000, "megabits per second of the links in the catchup row")
	flags.IntVar(&o.logMiB, "log-mib", 640, "MiB of values that the row with a long log writes")
	flags.IntVar(&o.logValueBytes, "log-value", 16<<10, "bytes of each value in that row")
	flags.IntVar(&o.burstClients, "burst", 100, "clients in the burst row, each of which writes 1 MiB")
	flags.StringVar(&o.profiles, "cpuprofile", "", "write CPU profiles of each row to this directory (not for pontoon-kv, etcd and redis)")
	o.files.AddFlags(flags)
	if err := flags.Parse(args); err != nil {
		return nil, err
	}
	o.suite, o.etcd = flags.Arg(0), flags.Arg(1)
	o.systems = defaultSystems[o.suite]
	if *systems != "" {
		o.systems = strings.Split(*systems, ",")
	}
	switch {
	case o.suite == "kill" && flags.NArg() != 2:
		return nil, errors.New("kill needs the path of an etcd program; make test-etcd SUITE=kill builds one")
	case o.suite != "kill" && (flags.NArg() != 1 || defaultSystems[o.suite] == nil):
		return nil, fmt.Errorf("expected service or etcd after the flags, got %q", flags.Args())
	case o.repeats < 1 || o.kills < 1:
		return nil, errors.New("-repeats and -kills must be at least 1")
	case o.behindMB < 1 || o.catchUpMegabits < 1:
		return nil, errors.New("-behind and -catchup-mbit must be at least 1")
	case o.logMiB < 1 || o.logValueBytes < 1:
		return nil, errors.New("-log-mib and -log-value must be at least 1")
	case o.burstClients < 1:
		return nil, errors.New("-burst must be at least 1")
	case o.duration < 10*time.Millisecond:
		return nil, fmt.Errorf("-duration %v: must be at least 10ms", o.duration)
	case len(slices.Compact(slices.Sorted(slices.Values(o.systems)))) < len(o.systems):
		return nil, fmt.Errorf("-systems %s: names a system twice", *systems)
	}
	for word := range strings.SplitSeq(*keys, ",") {
		n, err := strconv.Atoi(word)
		if err != nil || n < 1 || n > maxKeys || slices.Contains(o.keys, n) {
			return nil, fmt.Errorf("-keys %s: expected different numbers from 1 to %d", *keys, maxKeys)
		}
		o.keys = append(o.keys, n)
	}
	var err error
	if o.only, err = regexp.Compile(*only); err != nil {
		return nil, fmt.Errorf("-only: %w", err)
	}
	o.work, err = filepath.Abs(o.work)
	return o, err
}

// run prints the report also after an interrupt, with the runs that were complete.
func run(ctx context.Context, o *options) error {
	if o.suite == "kill" {
		return killRounds(ctx, o)
	}
	d, err := measure(ctx, o, os.Stderr)
	if d == nil {
		return err
	}
	d.Markdown(os.Stdout)
	if len(d.Failures()) > 0 {
		err = errors.Join(err, errors.New("the report lists failures"))
	}
	return errors.Join(err, o.files.Write(d))
}
