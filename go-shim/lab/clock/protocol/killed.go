package protocol

// Killed begins the line of a panic at the virtual time limit that lists the IDs of the goroutines
// of killed servers. A dump does not show that, unless they have woken up since.
const Killed = "goroutines of killed servers:"
