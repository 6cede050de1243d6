// Package mapreduce replaces the code that students write in the MapReduce lab of MIT's
// distributed-systems course. It imports no lab code.
//
// In the labs since 2020, workers ask a coordinator for tasks: see [NewCoordinator] and [Work]. The
// labs of 2017 and 2018 provide the master and the workers, which call [Map], [Reduce] and
// [Schedule].
//
// # The protocol between coordinator and workers
//
// A worker has one connection to the coordinator, and runs one task at a time. The coordinator
// reassigns a task when its worker's connection closes, as it does when the worker's process exits,
// or after the timeout [Patience]. A task is done when the first worker reports it as done.
//
// No reduce task starts before all map tasks are done. Each attempt at a map task writes its own
// files, and reduce tasks read the files of the attempt that finished first. An output file gets
// its final name only when it is complete.
//
// When no task is left, the workers wait until the coordinator's process exits, and then exit too.
package mapreduce
