package protocol

// Killed is the prefix of an output line that lists the IDs of the goroutines of killed servers. A
// test that exceeds its time limit ([LimitEnv]) prints this line with a dump of all stacks. The
// labrun tool uses the line to tell these goroutines from the live ones in the dump.
const Killed = "goroutines of killed servers:"
