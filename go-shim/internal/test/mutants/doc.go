// Package mutants has only tests. They remove each safety guard of package raft in turn, and check
// that a directed test notices. The guards are listed in guards.txt.
package mutants
