// Package peers is the mode of the operator search that uses only package cluster: every server has a
// directory, an address and a list of peers. The servers run on real files and on the TCP transport,
// over a simulated network in virtual time. Package operatorsearch explains plans and the commands.
//
// Five hosts are for the original cluster, and the first of them are its peers. Three more hosts,
// with a list of their own, are for a copy. The operator adds and removes servers, replaces disks and
// mounts them again, starts copies at wrong addresses and on cloned machines, deletes files, repeats
// init, recovers and restores. Servers are killed, links break, and disks hang or fail.
//
// # Properties
//
// The first seven are the guarantees to operators.
//
//  1. No request makes things worse. A cluster that served still serves after a removal, a transfer, an
//     init, or the start of an empty server or of a misplaced copy. A cluster serves if a majority of its
//     voters runs on its own directories and is connected.
//  2. Data is never stranded. A recovered copy of any directory serves, with all that its server applied.
//  3. Acknowledged writes survive, and no message advises erasing the last copy. The servers of a
//     cluster apply the same writes, each once. A server with some files missing does not start empty.
//  4. There are no false alarms. A server starts in its own directory, and stops only for a disk fault
//     or because a recovered or restored server runs at a member's address.
//  5. Health is true. A server that cannot read reports a fault within four election timeouts, says
//     what to do, and logs it.
//  6. A copy never reaches the original. Neither dials the other's hosts or has its servers as members.
//     At another address, a directory is rejected and left unchanged.
//  7. There is no second cluster without a forced init, a recovery or a restore.
//  8. The procedures work. A correct request succeeds. An empty server that can find its cluster becomes
//     the only voter at its address, every member catches up, and a removed server says so.
//
// # Exceptions
//
//   - While members change, a cluster must serve only if it would with and without each change. A forced
//     removal counts as such a change.
//   - A leader checks only its own links. If it removes itself or transfers leadership while a link
//     between the other servers is broken, the cluster may stop serving until the link is repaired.
//   - Init cannot know of a cluster if no listed server has a directory of it, and no member reaches
//     the server. That is the same situation as a first start.
//   - An empty server need not join while the servers of two clusters run on the hosts of its list.
//   - A cluster need not serve once its servers have stopped for a recovered rival (property 4).
//
// No disk is rolled back in place here. Package operatorsearch covers that.
package peers
