package process

import "log"

// Log returns the logger that replaces package log's standard logger. Each simulated server gets
// its own, which starts with the standard logger's output, prefix and flags. Other callers get the
// standard logger.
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
