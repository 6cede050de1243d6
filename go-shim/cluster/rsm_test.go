//go:build go1.25

package cluster_test

import (
	"errors"
	"testing"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/rsm"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

func TestOpenRSMRejectsWhatItWouldIgnore(t *testing.T) {
	config := cluster.Config{Dir: t.TempDir(), Address: "127.0.0.1:0", InsecurePlainText: true}
	for _, machine := range []rsm.Config{
		{},
		{Machine: &sequence{}, Raft: raft.Config{ReadLease: true}},
		{Machine: &sequence{}, Storage: &storage.Memory{}},
	} {
		if _, _, err := cluster.OpenRSM(config, machine); !errors.Is(err, rsm.ErrConfig) {
			t.Errorf("%+v: got %v, want ErrConfig", machine, err)
		}
	}
}

func TestOpenRSMTakesLongCommands(t *testing.T) {
	config := cluster.Config{Dir: t.TempDir(), Address: "127.0.0.1:0", InsecurePlainText: true}
	server, machine, err := cluster.OpenRSM(config, rsm.Config{Machine: &sequence{}})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	if err := server.Init(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := machine.Submit(t.Context(), make([]byte, 64<<10)); err != nil {
		t.Error(err)
	}
}

func TestOpenRSMDerivesSnapshotBytes(t *testing.T) {
	var size uint64
	config := cluster.Config{Dir: t.TempDir(), Address: "127.0.0.1:0", InsecurePlainText: true}
	config.Configure = func(node *raft.Config, _ *transport.Options) { size = node.SnapshotBytes }
	server, _, err := cluster.OpenRSM(config, rsm.Config{Machine: &sequence{}, MaxStateBytes: 2000})
	if err != nil {
		t.Fatal(err)
	}
	if err := server.Close(); err != nil || size != 1000 {
		t.Errorf("SnapshotBytes is %d, want 1000: %v", size, err)
	}
}
