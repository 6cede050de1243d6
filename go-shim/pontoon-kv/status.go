package main

import (
	"fmt"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"pontoon.dev/go-shim/metrics"
	"pontoon.dev/go-shim/raft"
)

// showStatus serves /metrics, /health and /leader.
func showStatus(at string, node *raft.Node) error {
	return http.ListenAndServe(at, statusHandler(node))
}

// statusHandler returns 503 at /health only if the server cannot serve. A warning, such as a
// certificate near expiry, often affects all servers, and a load balancer must keep them.
func statusHandler(node *raft.Node) http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(metrics.New(node, nil), collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	check := func(to http.ResponseWriter, request *http.Request) {
		switch err := node.Health(); {
		case !metrics.CanServe(err):
			http.Error(to, err.Error(), http.StatusServiceUnavailable)
		case request.URL.Path == "/leader" && node.State().Role != raft.Leader:
			http.Error(to, "not the leader", http.StatusServiceUnavailable)
		case err != nil:
			fmt.Fprintln(to, "warning:", err)
		default:
			fmt.Fprintln(to, "ok")
		}
	}
	mux.HandleFunc("GET /health", check)
	mux.HandleFunc("GET /leader", check)
	return mux
}
