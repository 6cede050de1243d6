package benchreport

// The metrics that several benchmarks report.
var (
	Throughput    = Figure{Key: "ops_per_s", Name: "throughput", Unit: "ops/s", More: true, Log: true}
	MedianLatency = Figure{Key: "p50_ms", Name: "median latency", Unit: "ms", Log: true}
	TailLatency   = Figure{Key: "p99_ms", Name: "99th percentile", Unit: "ms", Log: true}
	CPU           = Figure{Key: "cpu_us_per_op", Name: "CPU", Unit: "µs/op", Log: true}
	RPCs          = Figure{Key: "rpcs_per_op", Name: "RPCs", Unit: "per op", Log: true}
	PeakMemory    = Figure{Key: "max_rss_mb", Name: "peak memory", Unit: "MB"}
)

// The metrics that a lab's test reports about itself.
var (
	TestRPCs  = Figure{Key: "rpcs", Name: "RPCs", Log: true}
	TestBytes = Figure{Key: "bytes", Name: "bytes", Log: true}
)
