package bench

import (
	"context"
	"path/filepath"
	"strings"

	"pontoon.dev/labrun/internal/plugin"
)

const aboutTiKV = "TiKV's crate raft 0.7 on a RawNode: heartbeats every 100 ms, elections after 400 to 800 ms, PreVote and CheckQuorum off. " +
	"Messages are its protobuf, and messages that are ready for one server share an RPC. Every save encodes the whole log."

// identifyPlugin reports whether an implementation is a shared library, and then completes it.
func (b *builder) identifyPlugin(impl *implementation) (bool, error) {
	p, err := plugin.Find(impl.Name, b.root)
	if p == nil {
		return false, err
	}
	p.Release, impl.plugin, impl.About = true, p, p.Label+"."
	switch {
	case impl.Name == plugin.TiKV:
		impl.About = aboutTiKV
	case strings.Trim(impl.Name, "./") == "":
		impl.Name = filepath.Base(p.Project)
	}
	impl.About += " It runs behind pontoon_lab.h, where all servers take turns under one lock."
	return true, nil
}

// buildPlugin builds and verifies an implementation's shared library, if it has one.
func (b *builder) buildPlugin(ctx context.Context, impl *implementation) error {
	if impl.plugin == nil {
		return nil
	}
	if err := impl.plugin.Prepare(ctx, b.root, impl.tree.Dir); err != nil {
		why, words, _ := strings.Cut(err.Error(), ":\n")
		return &notBuilt{why, words}
	}
	var err error
	impl.raft, err = impl.plugin.Pin(b.work)
	return err
}
