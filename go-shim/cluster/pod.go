package cluster

import (
	"net"
	"os"
	"slices"
	"strings"
)

// isOwnPod reports whether Kubernetes has given the name in address to the pod that runs this process.
//
// After a restart, DNS caches can return the previous pod's IP address for half a minute. The kubelet's hosts
// file is current, but a resolver finds a name there only with the cluster's domain, which addresses often omit.
func isOwnPod(address string) bool {
	hosts, _ := os.ReadFile("/etc/hosts") // without it, DNS decides
	host, _, _ := net.SplitHostPort(address)
	ip := podIP(string(hosts), host)
	if ip == nil {
		return false
	}
	interfaces, _ := net.InterfaceAddrs()
	return slices.ContainsFunc(interfaces, func(own net.Addr) bool {
		network, ok := own.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}

// podIP returns the address that a hosts file has for the name POD.SERVICE.NAMESPACE.svc.DOMAIN that host
// abbreviates, or nil.
func podIP(hosts, host string) net.IP {
	isFullName := func(name string) bool {
		labels := strings.Split(name, ".")
		return len(labels) > 4 && labels[3] == "svc" && strings.HasPrefix(name, strings.ToLower(host)+".")
	}
	for line := range strings.SplitSeq(hosts, "\n") {
		line, _, _ = strings.Cut(line, "#")
		if fields := strings.Fields(line); slices.ContainsFunc(fields, isFullName) {
			return net.ParseIP(fields[0])
		}
	}
	return nil
}
