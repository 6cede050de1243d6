package cluster_test

import (
	"errors"
	"testing"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/rsm"
)

func TestServerOfOpenRSMRejectsPropose(t *testing.T) {
	config := cluster.Config{Dir: t.TempDir(), Address: "127.0.0.1:0", InsecurePlainText: true}
	server, machine, err := cluster.OpenRSM(config, rsm.Config{Machine: &echo{}})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	if err := server.Init(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := server.Propose(t.Context(), []byte("pay")); !errors.Is(err, raft.ErrConfig) {
		t.Errorf("got %v, want ErrConfig", err)
	}
	if result, err := machine.Submit(t.Context(), []byte("pay")); err != nil || string(result) != "pay" {
		t.Errorf("Submit returns %q, %v", result, err)
	}
}
