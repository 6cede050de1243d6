// Package shards implements the sharded key/value service of the labs until 2024, and its
// controller. Keys are divided into ten shards. The controller is a replicated service that keeps a
// numbered sequence of configurations, each of which assigns the shards to replica groups. The
// groups transfer shards to each other. An adapter in the lab's own packages declares the names
// that the lab's tests expect.
//
// # A group's replicated state
//
// The state consists of the group's current configuration, the shards that it owns, and its
// outgoing transfers. A transfer is a set of shards that one group must send to another. Along with
// its keys, a shard stores the serial number of each client's latest write, so a write is executed
// once even if the client retries it at the shard's next owner.
//
// The log has four kinds of entries:
//
//   - A client's operation. The group checks that it owns the key's shard when it applies the
//     entry, because the shard may have moved since the entry was proposed.
//   - A new configuration. It is ignored unless it has the next number and all shards of the
//     current one have arrived. The group stops serving the shards that it loses, and creates one
//     transfer for each group that receives some of them.
//   - An incoming transfer. It is ignored unless it belongs to the current configuration and its
//     shards are still missing. The group serves these shards immediately, without waiting for
//     other transfers.
//   - The deletion of an outgoing transfer, after the receiving group has acknowledged it.
//
// Duplicate and delayed entries are therefore harmless.
//
// # The leader's tasks
//
// A group's leader sends the outgoing transfers, and asks the controller for the next
// configuration. That request is a long poll: the controller replies as soon as the configuration
// exists, or after half a second. The request adds no entry to the controller's log.
//
// A group's new leader first appends an empty entry, because it can commit entries of earlier terms
// only together with an entry of its own term (Raft paper, §5.4.2).
package shards
