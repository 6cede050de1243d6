// Package roles runs the searches of package operatorsearch and package peers with servers that avoid
// leadership, and the latter also with read replicas. A plan's setup ends with the hosts that have each option,
// as a binary number: with avoid=101, they are hosts 1 and 3, and hosts 6 and 8 repeat that pattern.
//
// The properties are the same, with these additions:
//
//   - Property 1: a connected majority of the voters serves, whatever has happened to the replicas.
//   - Property 7: a replica joins as a learner, and no server ever lists it as a voter.
//   - Property 7: unless messages are lost at random, the leaders stop changing after each step. If the
//     network and the disks work, a server that avoids leadership leads only if no other voter is healthy.
package roles
