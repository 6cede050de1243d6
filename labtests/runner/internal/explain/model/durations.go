package model

import "time"

// MaxStall is how long a server may delay a committed entry or a method call.
const MaxStall = time.Second

// MaxRejections is how many rejections of one request in a row are too many.
const MaxRejections = 6

// Overdue is how long a connected follower may lack entries.
const Overdue = 1500 * time.Millisecond

// MaxElectionTime is enough for a connected majority to elect a leader. The labs allow five seconds.
const MaxElectionTime = 2500 * time.Millisecond

// TestWait is how long the labs' tests wait for a leader or for agreement.
const TestWait = 10 * time.Second

// Instant bounds the delay between an event and its direct effect.
const Instant = 20 * time.Millisecond

// MaxSilence is longer than any sensible interval of heartbeats: the labs allow
// ten a second.
const MaxSilence = time.Second
