package model

import "time"

// MaxStall is how long a server may sit on a committed entry.
const MaxStall = time.Second

// MaxRejections is how many refusals of one request in a row are too many.
const MaxRejections = 6

// Overdue is how long a follower that can be reached may lack entries.
const Overdue = 1500 * time.Millisecond

// MaxElectionTime is a time within which a majority that can talk elects a leader, with
// any sensible timeouts; the labs demand one within five seconds.
const MaxElectionTime = 2500 * time.Millisecond

// TestWait is how long the labs' tests wait for a leader or for agreement.
const TestWait = 10 * time.Second

// Instant is how much later than it becomes a candidate a server may ask for
// votes.
const Instant = 20 * time.Millisecond

// MaxSilence is longer than any sensible interval of heartbeats: the labs allow
// ten a second.
const MaxSilence = time.Second
