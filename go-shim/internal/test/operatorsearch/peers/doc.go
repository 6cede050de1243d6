// Package peers is the mode of the operator search that uses only package cluster: every server has a
// directory, an address and a list of peers. The servers run on real files and on the TCP transport,
// over a simulated network in virtual time. Package operatorsearch explains plans and the commands.
//
// Five hosts are for the original cluster, and the first of them are its peers. Three more hosts,
// with a list of their own, are for a copy. The operator adds and removes servers, replaces disks, starts servers
// without their volumes and mounts those again, starts copies at wrong addresses and on cloned machines, deletes
// files, repeats init, and spells addresses differently. It recovers and restores, also on hosts that the list lacks,
// beside the old cluster, and on several servers. Servers are killed, links break, and disks hang, fail or run short.
//
// # Properties
//
// They are the same as in package operatorsearch, with these additions:
//
//   - Property 1: a cluster also survives an init, and the start of an empty server or a misplaced copy.
//   - Property 2: the command check and Recover accept every directory that Open accepts.
//   - Property 3: no voter is removed unless the operator has asked for that.
//   - Property 4: a server starts in its own directory.
//   - Property 6: neither a copy nor the original dials the other's hosts or has its servers as members.
//     At another address, a directory is rejected and left unchanged.
//   - Property 7: an empty server that can find its cluster, or is on its list, becomes the only voter at
//     its socket, however the address is spelled, or names the member whose removal it waits for. A removed server
//     says that it was removed.
//   - Property 9: a recovered or restored server does not start its cluster while a listed peer has data.
//
// # Exceptions
//
//   - While members change, a cluster must serve only if it would with and without each change. A forced
//     removal counts as such a change.
//   - The exception of package operatorsearch for a leader that leaves applies here too.
//   - Init cannot know of a cluster if no listed server has a directory of it, and no member reaches
//     the server. That is the same situation as a first start.
//   - A recovered or restored cluster need not start while another server of its hosts is down, unreachable or not empty.
//   - An empty server need not join while the servers of two clusters run on the hosts of its list.
//   - A cluster need not serve once its servers have stopped for a recovered rival (property 4).
//
// No disk is rolled back in place here. Package operatorsearch covers that.
package peers
