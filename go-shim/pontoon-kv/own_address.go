package main

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"time"

	"pontoon.dev/go-shim/metrics"
	"pontoon.dev/go-shim/pontoon-kv/internal/address"
)

// watchOwnAddress warns while the address to which clients are redirected does not lead to this
// server. It checks at intervals, and whenever the stored address changes.
func (s *server) watchOwnAddress(o *options) {
	var checked, doubted string
	var last time.Time
	for ; s.node.Err() == nil; time.Sleep(tickInterval) {
		stored := s.link.current(o.id, s.member(o.id).Address)
		if stored == checked && time.Since(last) < surveyInterval || !metrics.CanServe(s.node.Health()) {
			continue
		}
		checked, last = stored, time.Now()
		problem, isCertain := s.checkOwnAddress(o, stored)
		if problem != "" && !isCertain {
			if doubted != stored {
				doubted = stored
				slog.Warn("pontoon-kv: " + problem)
			}
			problem = ""
		}
		s.wrongAddress.warn(problem)
	}
}

// checkOwnAddress returns what is wrong with this server's stored client address, or "". Behind NAT
// or a proxy a server may not reach its own address, so silence alone is not certain.
func (s *server) checkOwnAddress(o *options, stored string) (problem string, isCertain bool) {
	at := address.Clients(stored)
	if at == "" || at == o.clients {
		return "", false
	}
	repair := fmt.Sprintf("send RAFT ADD %d %s %s", o.id, address.Servers(stored), o.clientsInsteadOf(at))
	prefix := fmt.Sprintf("clients are sent to %s for server %d, which listens at %s", at, o.id, o.clients)
	found, err := s.probe(at, s.access.tls)
	if err == nil {
		cluster := s.node.Identity().Cluster
		err = found.is(o.id, cluster)
		if isBalanced := isShared(s.shownMembers(), at) && found.is(found.server, cluster) == nil; err == nil || isBalanced {
			return "", false
		}
		return fmt.Sprintf("%s, but %v: %s", prefix, err, repair), true
	}
	isConfirmed := o.givesAddress && address.Clients(o.address) == at
	if isConfirmed && otherRedisAt(at, s.access.tls, err) == nil {
		return "", false
	}
	if errors.Is(err, errOtherProgram) {
		return fmt.Sprintf("%s, but %v there: %s", prefix, errOtherProgram, repair), true
	}
	return fmt.Sprintf("%s and does not reach itself there: %s, or give -address %s if clients do reach it there", prefix, repair, stored),
		isDialError(err) && (o.givesAddress || address.IsLocal(at))
}

// clientsInsteadOf returns the client address that should replace a wrong one, as far as the flags tell.
func (o *options) clientsInsteadOf(wrong string) string {
	right := address.Clients(o.address)
	if address.HasWildcard(address.Join(right, right)) {
		host, _ := address.Split(wrong)
		_, port := address.Split(right)
		right = net.JoinHostPort(host, strconv.Itoa(port))
	}
	if right == wrong {
		return "HOST:PORT"
	}
	return right
}
