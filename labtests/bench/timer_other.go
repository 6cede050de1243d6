//go:build !linux

package main

import "time"

type preciseTimer struct{}

func newPreciseTimer() (*preciseTimer, error) { return &preciseTimer{}, nil }
func (*preciseTimer) sleep(d time.Duration)   { time.Sleep(d) }
func (*preciseTimer) close()                  {}
