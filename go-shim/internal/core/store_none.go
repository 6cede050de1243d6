//go:build pontoon_none

package core

// OpenStoreReadOnly fails.
func OpenStoreReadOnly(string) (*Store, error) { return nil, errNone }
