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
