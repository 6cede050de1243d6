package protocol

// Killed is the prefix of an output line that lists the IDs of the goroutines that belong to killed
// servers. A test prints the line when it panics at its virtual time limit, so that the labrun tool
// can recognize these goroutines in the stack dump.
const Killed = "goroutines of killed servers:"
