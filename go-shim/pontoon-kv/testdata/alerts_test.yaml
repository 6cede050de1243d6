# Tests for promtool test rules, which make test-deploy runs.
rule_files: [../deploy/alerts.yaml]
tests:
  - name: a short restart, and another program that is down
    interval: 1m
    input_series:
      - {series: 'up{job="kv", instance="a"}', values: 1+0x5 0 1+0x13}
      - {series: 'pontoon_raft_healthy{job="kv", instance="a"}', values: 1+0x5 stale 1+0x13}
      - {series: 'up{job="web", instance="w"}', values: 0+0x20}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: []
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples: []
  - name: one server stops
    interval: 1m
    input_series:
      - {series: 'up{job="kv", instance="a"}', values: 1+0x5 0+0x14}
      - {series: 'pontoon_raft_healthy{job="kv", instance="a"}', values: 1+0x5 stale}
      - {series: 'up{job="kv", instance="b"}', values: 1+0x20}
      - {series: 'pontoon_raft_healthy{job="kv", instance="b"}', values: 1+0x20}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="PontoonServerDown", job="kv", instance="a"}', value: 1}
  - name: one server never started
    interval: 1m
    input_series:
      - {series: 'up{job="kv", instance="a"}', values: 0+0x20}
      - {series: 'up{job="kv", instance="b"}', values: 1+0x20}
      - {series: 'pontoon_raft_healthy{job="kv", instance="b"}', values: 1+0x20}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="PontoonServerDown", job="kv", instance="a"}', value: 1}
  - name: all servers stop
    interval: 1m
    input_series:
      - {series: 'up{job="kv", instance="a"}', values: 1+0x5 0+0x14}
      - {series: 'pontoon_raft_healthy{job="kv", instance="a"}', values: 1+0x5 stale}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="PontoonServerDown", job="kv", instance="a"}', value: 1}
          - {labels: '{alertname="PontoonClusterGone", job="kv"}', value: 1}
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="PontoonServerDown", job="kv", instance="a"}', value: 1}
          - {labels: '{alertname="PontoonClusterGone", job="kv"}', value: 1}
          - {labels: '{alertname="PontoonNoMetrics"}', value: 1}
  - name: the targets of one cluster disappear
    interval: 1m
    input_series:
      - {series: 'up{job="kv", instance="a"}', values: 1+0x5 stale}
      - {series: 'pontoon_raft_healthy{job="kv", instance="a"}', values: 1+0x5 stale}
      - {series: 'up{job="other", instance="b"}', values: 1+0x20}
      - {series: 'pontoon_raft_healthy{job="other", instance="b"}', values: 1+0x20}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="PontoonClusterGone", job="kv"}', value: 1}
  - name: no server was ever scraped
    interval: 1m
    input_series:
      - {series: 'up{job="web", instance="w"}', values: 1+0x20}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PontoonNoMetrics"}', value: 1}
  - name: a healthy state of 10 GB, with slow clients and one snapshot
    interval: 1m
    input_series:
      - {series: 'pontoon_raft_healthy{job="kv", instance="a"}', values: 1+0x40}
      - {series: 'pontoon_raft_log_bytes{job="kv", instance="a"}', values: 3e9+1e8x25 5e8+1e8x14}
      - {series: 'pontoon_raft_snapshot_trigger_bytes{job="kv", instance="a"}', values: 5e9+0x40}
      - {series: 'pontoon_raft_disk_free_bytes{job="kv", instance="a"}', values: 18e9-1e8x20 14e9-2e9x4 20e9-1e8x14}
      - {series: 'pontoon_raft_disk_needed_bytes{job="kv", instance="a"}', values: 10.1e9+0x20 1e8+0x4 10.1e9+0x14}
    promql_expr_test:
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[40m]))
        eval_time: 40m
        exp_samples: []
  - name: snapshots do not keep up
    interval: 1m
    input_series:
      - {series: 'pontoon_raft_healthy{job="kv", instance="a"}', values: 1+0x40}
      - {series: 'pontoon_raft_log_bytes{job="kv", instance="a"}', values: 5e8+1e8x40}
      - {series: 'pontoon_raft_snapshot_trigger_bytes{job="kv", instance="a"}', values: 5e8+0x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 14m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 17m
        exp_samples:
          - {labels: '{alertname="PontoonLargeLog"}', value: 1}
  - name: a large log on a server that reports no trigger
    interval: 1m
    input_series:
      - {series: 'pontoon_raft_healthy{job="kv", instance="a"}', values: 1+0x40}
      - {series: 'pontoon_raft_log_bytes{job="kv", instance="a"}', values: 3e8+0x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="PontoonLargeLog"}', value: 1}
  - name: the volume fills up, and is enlarged
    interval: 1m
    input_series:
      - {series: 'pontoon_raft_healthy{job="kv", instance="a"}', values: 1+0x40}
      - {series: 'pontoon_raft_disk_free_bytes{job="kv", instance="a"}', values: 2e9-1e8x15 5e9+0x24}
      - {series: 'pontoon_raft_disk_needed_bytes{job="kv", instance="a"}', values: 1e9+0x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="PontoonLowDiskSpace"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: the space is low only before each snapshot
    interval: 1m
    input_series:
      - {series: 'pontoon_raft_healthy{job="kv", instance="a"}', values: 1+0x40}
      - {series: 'pontoon_raft_disk_free_bytes{job="kv", instance="a"}', values: 2e8 2e8 1e8 2e8 2e8 1e8 2e8 2e8 1e8}
      - {series: 'pontoon_raft_disk_needed_bytes{job="kv", instance="a"}', values: 1.3e8+0x8}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="PontoonLowDiskSpace"}', value: 1}
  - name: one voter and a replica after a recovery, until there are three voters
    interval: 1m
    input_series:
      - {series: 'pontoon_raft_voters{job="kv", instance="a"}', values: 1+0x19 3+0x10}
      - {series: 'pontoon_raft_voters_replying{job="kv", instance="a"}', values: 1+0x19 3+0x10}
      - {series: 'pontoon_raft_peer_active{job="kv", instance="a", peer="2"}', values: 1+0x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertname="PontoonNoSpareVoter", alertstate="firing"})
        eval_time: 14m
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertname="PontoonNoSpareVoter", alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="PontoonNoSpareVoter", job="kv"}', value: 1}
      - expr: count by (alertname, job) (ALERTS{alertname="PontoonNoSpareVoter", alertstate="firing"})
        eval_time: 21m
        exp_samples: []
  - name: one of three voters stays down
    interval: 1m
    input_series:
      - {series: 'pontoon_raft_voters{job="kv", instance="a"}', values: 3+0x20}
      - {series: 'pontoon_raft_voters_replying{job="kv", instance="a"}', values: 2+0x20}
      - {series: 'pontoon_raft_peer_active{job="kv", instance="a", peer="2"}', values: 0+0x20}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertname="PontoonNoSpareVoter", alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="PontoonNoSpareVoter", job="kv"}', value: 1}
  - name: one of five voters stays down, and then another
    interval: 1m
    input_series:
      - {series: 'pontoon_raft_voters{job="kv", instance="a"}', values: 5+0x40}
      - {series: 'pontoon_raft_voters_replying{job="kv", instance="a"}', values: 4+0x19 3+0x20}
      - {series: 'pontoon_raft_peer_active{job="kv", instance="a", peer="2"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertname="PontoonNoSpareVoter", alertstate="firing"})
        eval_time: 19m
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertname="PontoonNoSpareVoter", alertstate="firing"})
        eval_time: 36m
        exp_samples:
          - {labels: '{alertname="PontoonNoSpareVoter", job="kv"}', value: 1}
  - name: a single server
    interval: 1m
    input_series:
      - {series: 'pontoon_raft_voters{job="kv", instance="a"}', values: 1+0x30}
      - {series: 'pontoon_raft_voters_replying{job="kv", instance="a"}', values: 1+0x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertname="PontoonNoSpareVoter", alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: a rolling restart that takes four minutes for each of three voters
    interval: 1m
    input_series:
      - {series: 'pontoon_raft_voters{job="kv", instance="a"}', values: 3+0x9 stale}
      - {series: 'pontoon_raft_voters_replying{job="kv", instance="a"}', values: 3 3 2+0x7 stale}
      - {series: 'pontoon_raft_peer_active{job="kv", instance="a", peer="2"}', values: 1 1 0+0x3 1+0x3 stale}
      - {series: 'pontoon_raft_voters{job="kv", instance="b"}', values: 3+0x20}
      - {series: 'pontoon_raft_voters_replying{job="kv", instance="b"}', values: _x10 2+0x3 3+0x6}
      - {series: 'pontoon_raft_peer_active{job="kv", instance="b", peer="1"}', values: _x10 0+0x3 1+0x6}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertname="PontoonNoSpareVoter", alertstate="firing"})
        eval_time: 13m
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertname="PontoonNoSpareVoter", alertstate="firing"})
        eval_time: 18m
        exp_samples: []
