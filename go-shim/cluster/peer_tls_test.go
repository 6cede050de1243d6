package cluster_test

import (
	"testing"

	"pontoon.dev/go-shim/transport"
)

func TestClusterChangesFromTLSDirToPeerTLSOneServerAtATime(t *testing.T) {
	run(t, "abc", func(s *site) {
		authority, err := transport.NewAuthority("test")
		s.must(err)
		isChanged := false
		s.tuneTransport(func(options *transport.Options) {
			dir := s.TempDir()
			s.must(authority.WriteHost(dir, options.Host))
			config, err := transport.LoadTLS(dir)
			s.must(err)
			options.InsecurePlainText = false
			if isChanged {
				options.PeerTLS = config
			} else {
				options.TLSDir = dir
			}
		})
		s.create("abc")
		isChanged = true
		for _, host := range hosts("abc") {
			s.must(s.servers[host].Close())
			s.start(host)
			s.settle("abc")
			s.write(host)
		}
	})
}
