//go:build go1.25

package process

import "log"

// Log replaces the standard logger of package log. A server gets a logger of its own, which
// starts with the settings that initialization left.
func Log() *log.Logger {
	p := server()
	if p == nil {
		return log.Default()
	}
	if p.logger.Load() == nil {
		p.logger.CompareAndSwap(nil, log.New(log.Writer(), log.Prefix(), log.Flags()))
	}
	return p.logger.Load()
}
