package hook

// SaveFirstStorage is a storage on which a leader with ProfileLab saves entries before it sends them.
type SaveFirstStorage interface{ savesFirst() }

// SaveFirst is embedded to implement SaveFirstStorage without an exported method.
type SaveFirst struct{}

func (SaveFirst) savesFirst() {}
