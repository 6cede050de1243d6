package cluster

import (
	"strings"
	"testing"
)

func FuzzHostsFile(f *testing.F) {
	f.Add("127.0.0.1 localhost\n10.0.0.7\tkv-0.kv.default.svc.cluster.local kv-0 # the pod\n", "kv-0.kv")
	f.Fuzz(func(t *testing.T, hosts, host string) {
		if podIP(hosts, host) != nil && !strings.Contains(hosts, strings.ToLower(host)+".") {
			t.Errorf("%q has an address, but no entry", host)
		}
	})
}
