package cluster_test

import (
	"errors"
	"strings"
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

// echo returns each command as its result.
type echo struct{ sequence }

func (*echo) Apply(command []byte) []byte { return command }

func TestOpenRSMTakesLongCommands(t *testing.T) {
	config := cluster.Config{Dir: t.TempDir(), Address: "127.0.0.1:0", InsecurePlainText: true}
	server, machine, err := cluster.OpenRSM(config, rsm.Config{Machine: &echo{}})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	if err := server.Init(t.Context()); err != nil {
		t.Fatal(err)
	}
	command := strings.Repeat("long", 16<<10)
	if result, err := machine.Submit(t.Context(), []byte(command)); err != nil || string(result) != command {
		t.Errorf("the result has %d of %d bytes: %v", len(result), len(command), err)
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
