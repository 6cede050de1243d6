package etcd

import "time"

// observe records the core's events, if the environment variable PONTOON_TRACE names a
// directory.
func (rn *RawNode) observe() {
	if rn.observer != nil {
		events, _ := rn.core.Events() // the next input reports a failure
		rn.observer.Told(events, time.Now())
	}
}
