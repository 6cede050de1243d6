package main

import (
	"net"
	"strings"
	"testing"
)

func TestDemoNamesAPortThatIsInUse(t *testing.T) {
	unused, used := free(t), free(t)
	other, err := net.Listen("tcp", used)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if err := checkFree(unused, used); err == nil || !strings.Contains(err.Error(), used+", which is in use") {
		t.Errorf("got %v", err)
	}
	if err := checkFree(unused); err != nil {
		t.Errorf("the check has kept a port: %v", err)
	}
}
