package mr

// Coordinator gives the tasks of one job to workers.
//
// Your definitions here.
type Coordinator struct{}

// MakeCoordinator starts a coordinator for a job: a map task for each of the files, and
// nReduce reduce tasks. It returns at once, and workers can reach the coordinator
// from then on.
func MakeCoordinator(files []string, nReduce int) *Coordinator {
	// Your code here, in place of this notice.
	println("mr/coordinator.go is only a skeleton, so its tests fail until you write it.")
	println("  To run them on Pontoon, in the repository's root: make test-1")
	return &Coordinator{}
}

// Done reports whether the whole job is done. main/mrcoordinator.go asks once a second.
func (c *Coordinator) Done() bool {
	// Your code here.
	return false
}
