// Package stress has only tests. They run seeded clusters in virtual time, on disks that are too slow for their
// clients, amid crashes, partitions, leadership transfers and membership changes. They check that:
//
//   - all servers apply the same commands, each once and with the content that its caller gave;
//   - an acknowledged command is applied at its index, and a rejected one is never applied;
//   - the commands of one ProposeAll keep their order;
//   - a server keeps its storage ID across a crash;
//   - every call returns, and leaves nothing in the leader's queue.
//
// A seed fixes the random choices, but not Go's scheduling. The flags -first and -seeds select the seeds.
package stress
