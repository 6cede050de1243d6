package shards

import (
	"context"
	"sync"
	"time"
)

// Directory is the interface through which groups and clients look up configurations.
type Directory interface {
	// Query returns the configuration with number num, or the latest one if num is -1 or too large.
	Query(num int) Config
	// Await waits until the configuration with number num exists, and returns it and true. The last
	// argument is a timeout. Await returns false if that expires or ctx is done first. An
	// implementation may also return false before the timeout.
	Await(ctx context.Context, num int, patience time.Duration) (Config, bool)
}

// pollInterval is how often a controller that cannot Await is asked.
const pollInterval = 100 * time.Millisecond

// DirectoryOf adapts a client of the shard controller to the [Directory] interface. Pass the client
// and its Query method. If the client is or embeds this package's [Clerk], the result is that
// Clerk. For any other client, such as a student's, the result waits for a new configuration by
// polling the Query method.
func DirectoryOf(clerk any, query func(num int) Config) Directory {
	if c, ok := clerk.(interface{ Directory() Directory }); ok {
		return c.Directory()
	}
	return polled(query)
}

type polled func(num int) Config

func (query polled) Query(num int) Config { return query(num) }

func (query polled) Await(ctx context.Context, num int, patience time.Duration) (Config, bool) {
	if c := query(num); c.Num == num {
		return c, true
	}
	select {
	case <-time.After(min(patience, pollInterval)):
	case <-ctx.Done():
	}
	return Config{}, false
}

// Call sends a request to the named server and returns the reply. ok is false if the request or the
// reply was lost. It may be called concurrently.
type Call func(server string, request []byte) (reply []byte, ok bool)

// End is an RPC endpoint that leads to one server. The labs' *labrpc.ClientEnd implements it.
type End interface {
	Call(method string, args any, reply any) bool
}

// Dial returns a [Call] function that sends requests over the labs' RPC package. Every request goes
// to the same RPC method, which the first argument names. The function makeEnd creates the RPC
// endpoint for a server. It is called only once for each server, because the labs never free an
// endpoint.
func Dial(method string, makeEnd func(server string) End) Call {
	var mu sync.Mutex
	ends := map[string]End{}
	return func(server string, request []byte) (reply []byte, ok bool) {
		mu.Lock()
		end := ends[server]
		if end == nil {
			end = makeEnd(server)
			ends[server] = end
		}
		mu.Unlock()
		ok = end.Call(method, request, &reply)
		return reply, ok
	}
}
