// Package disktest tests pontoon-kv on real file systems, on block devices that fail and lose power. Its
// tests need the build tag selftest, and run only in the virtual machine that make test-disks starts.
package disktest
