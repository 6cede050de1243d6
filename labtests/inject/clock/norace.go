//go:build !race

package clock

func ignoreSync() {}

func observeSync() {}
