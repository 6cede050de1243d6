package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"
	"unicode/utf8"

	"pontoon.dev/go-shim/raft"
)

var (
	errInvalid = errors.New("invalid request")
	errHeld    = errors.New("the lock is held")
)

type api struct {
	node *raft.Node
	fsm  *locks
	now  func() time.Time // this server's clock
}

// propose puts the time into a command, and replicates it.
func (a api) propose(ctx context.Context, c command) (lock, error) {
	if !utf8.ValidString(c.Name) || !utf8.ValidString(c.Owner) { // JSON would change other bytes
		return lock{}, fmt.Errorf("%w: the name and the owner must be UTF-8", errInvalid)
	}
	c.Now = a.now().UnixMilli()
	encoded, _ := json.Marshal(c) // strings and integers cannot fail
	result, err := a.node.Propose(ctx, encoded)
	if err != nil {
		return lock{}, err
	}
	return result.Value.(lock), nil
}

func (a api) acquire(r *http.Request) (any, error) {
	owner := r.FormValue("owner")
	ttl, err := time.ParseDuration(r.FormValue("ttl"))
	if err != nil || owner == "" || ttl < time.Millisecond {
		return nil, fmt.Errorf("%w: give an owner, and a ttl of at least 1ms", errInvalid)
	}
	c := command{Op: "acquire", Name: r.PathValue("name"), Owner: owner, TTL: ttl.Milliseconds()}
	l, err := a.propose(r.Context(), c)
	if err == nil && l.Owner != owner {
		err = fmt.Errorf("%w by %q", errHeld, l.Owner)
	}
	return l, err
}

func (a api) release(r *http.Request) (any, error) {
	token, err := strconv.ParseUint(r.FormValue("token"), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("%w: give the lock's token", errInvalid)
	}
	return a.propose(r.Context(), command{Op: "release", Name: r.PathValue("name"), Token: token})
}

func (a api) get(r *http.Request) (any, error) {
	if err := a.node.Read(r.Context()); err != nil {
		return nil, err
	}
	l := a.fsm.get(r.PathValue("name"))
	if l.isExpired(a.now().UnixMilli()) { // only the log decides that, so that all servers agree
		return a.propose(r.Context(), command{Op: "expire", Name: r.PathValue("name")})
	}
	return l, nil
}

// handle serves a function's result as JSON, and gives the function a deadline.
func handle(pattern string, serve func(*http.Request) (any, error)) {
	http.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), 15*time.Second)
		defer cancel()
		switch value, err := serve(r.WithContext(ctx)); {
		case errors.Is(err, errInvalid):
			http.Error(w, err.Error(), http.StatusBadRequest)
		case errors.Is(err, errHeld):
			http.Error(w, err.Error(), http.StatusConflict)
		case err != nil: // a command may still take effect
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		default:
			w.Header().Set("Content-Type", "application/json")
			json.NewEncoder(w).Encode(value)
		}
	})
}
