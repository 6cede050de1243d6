// Package explain reads a trace and reports what went wrong in it.
//
// Each subpackage imports only those in the lines above it:
//
//	finding, decode        rules and findings; the meaning of messages and of printed stacks
//	phrase                 events and values in English
//	model                  one test of one group, and its cluster after each event
//	source                 the lines of the code under test, and its locks
//	rules, hints, service  violations of Raft; observations about Raft; the service on top of it
//	report                 the text
//
// This package runs them, and ranks the findings by their relation to the failure.
package explain
