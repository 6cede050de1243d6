package lab

import "sync"

// killSignal stops a server's RPCs and deliveries.
type killSignal struct {
	once sync.Once
	done chan struct{} // closed by set
}

func newKillSignal() *killSignal { return &killSignal{done: make(chan struct{})} }

func (k *killSignal) set() { k.once.Do(func() { close(k.done) }) }

func (k *killSignal) isSet() bool {
	select {
	case <-k.done:
		return true
	default:
		return false
	}
}
