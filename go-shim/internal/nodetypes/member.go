package nodetypes

// member is the underlying type of raft.Member. Package raft imports this one, so that type cannot be named here.
type member = struct {
	ID      uint64
	Address string
	Learner bool
	Data    string `json:",omitempty"`
}

// FindMember returns the raft.Member that has the ID, or the zero value and false.
func FindMember[M ~member](members []M, id uint64) (M, bool) {
	for _, m := range members {
		if member(m).ID == id {
			return m, true
		}
	}
	return M{}, false
}
