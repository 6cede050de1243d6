package space

// Pace spreads the room that a volume has left over the rest of a download, so that a leader can keep all
// entries until its follower has the snapshot. Writes that would fit anyway do not exceed it.
type Pace struct {
	hasBegun bool
	unsent   uint64
	limit    uint64 // of the bytes written
}

// Allows reports whether another command may be written. It takes the bytes that the follower still lacks,
// and the running total of the commands.
func (p *Pace) Allows(log Volume, unsent, written uint64) bool {
	room := log.roomForTransfer()
	switch {
	case !log.IsShort():
		*p = Pace{}
		return true
	case !p.hasBegun && room == 0:
		return true // waiting would save nothing
	case !p.hasBegun:
		*p = Pace{hasBegun: true, unsent: unsent, limit: written + room/8}
	case unsent < p.unsent:
		unpromised := minus(room, minus(p.limit, written))
		p.limit += uint64(float64(unpromised) * float64(p.unsent-unsent) / float64(p.unsent))
		p.unsent = unsent
	}
	return written <= p.limit
}
