package cluster

// These sections of the manual have the conditions and the alternatives that an error leaves out.
const (
	seeMissingVolume = ". See docs/recover.md#a-missing-volume"
	seeNewCluster    = ". See docs/recover.md#a-new-cluster-waits-for-its-peers"
	seeNoLeader      = ". See docs/recover.md#no-leader"
	seeOtherAddress  = ". See docs/recover.md#a-directory-at-another-address"
	seeTwoClusters   = ". See docs/recover.md#two-clusters-share-an-address"
)
