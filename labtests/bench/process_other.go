//go:build !linux

package main

import (
	"errors"
	"syscall"
)

func processAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// processUsage returns zeros: CPU time and memory are read from Linux's /proc.
func processUsage(int) (resources, error) { return resources{}, nil }

func watchOthers() func() float64 { return func() float64 { return 0 } }

func machineEvents(string) metrics { return metrics{} }

func processEvents(int) metrics { return nil }

func (*syncDelay) intercept() error { return errors.New("only Linux can delay a process's syncs") }
