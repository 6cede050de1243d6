package storageinfo

import "strings"

// WithoutAdvice returns err with only the cause as its text. The store's advice for a corrupt file is meant for a stopped
// server, and a running node gives its own.
func WithoutAdvice(err error) error {
	if err == nil {
		return nil
	}
	return causeOnly{err}
}

type causeOnly struct{ error }

func (c causeOnly) Unwrap() error { return c.error }

func (c causeOnly) Error() string {
	cause, _, _ := strings.Cut(c.error.Error(), ". Keep this directory")
	return cause
}
