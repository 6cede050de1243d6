package protocol

// Killed is the prefix of a line that lists the goroutine IDs of killed servers. The line is part
// of the panic at the virtual time limit, because a stack dump alone does not identify all of these
// goroutines.
const Killed = "goroutines of killed servers:"
