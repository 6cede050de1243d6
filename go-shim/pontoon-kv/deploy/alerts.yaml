# Prometheus rules for servers with the default settings. Give each cluster its own job. The thresholds are
# starting points, so adjust them to your load.
groups:
  - name: pontoon-kv
    rules:
      # The first two rules know a job by the metrics that it had in the last day.
      - alert: PontoonServerDown
        expr: up == 0 and on (job) last_over_time(pontoon_raft_healthy[1d])
        for: 1m
        annotations:
          description: >-
            Prometheus cannot reach the server's -status port. Check that the server runs.
      - alert: PontoonClusterGone
        expr: group by (job) (last_over_time(pontoon_raft_healthy[1d])) unless on (job) pontoon_raft_healthy
        for: 1m
        annotations:
          description: >-
            No server of the cluster reports metrics. If you have deleted the cluster, silence this alert for a day.
      - alert: PontoonNoMetrics
        expr: absent(pontoon_raft_healthy)
        for: 5m
        annotations:
          description: >-
            No server of any cluster reports metrics. Check the servers, and Prometheus's targets.
      - alert: PontoonUnhealthy
        expr: pontoon_raft_healthy == 0
        for: 30s
        annotations:
          description: >-
            The server cannot serve clients. /health has the reason. If its directory is empty, check its volume
            before you remove its member.
      - alert: PontoonWarning
        expr: pontoon_raft_warning == 1
        for: 1m
        annotations:
          description: >-
            The server needs attention. The label reason is certificate, snapshot, foreign_cluster or members, and
            /health has the details.
      - alert: PontoonNotOneLeader
        expr: sum by (job) (pontoon_raft_leader) != 1
        for: 30s
        annotations:
          description: >-
            The cluster has no leader, or the job has more than one cluster.
      - alert: PontoonRepeatedElections
        expr: increase(pontoon_raft_leader_changes_total[10m]) > 10 or delta(pontoon_raft_term[10m]) > 5
        annotations:
          description: >-
            The leader keeps changing. Check the disks and the network.
      - alert: PontoonPeerSilent
        expr: pontoon_raft_peer_active == 0
        for: 1m
        annotations:
          description: >-
            A member does not reply to the leader. The /health of the other servers does not show this. If a
            server runs at its address, that one may lack its volume.
      # A server without other members has no peer_active, and is taken to be alone on purpose. Raise the
      # duration if a rolling restart takes longer.
      - alert: PontoonNoSpareVoter
        expr: >-
          group by (job) (pontoon_raft_voters_replying <= floor(pontoon_raft_voters / 2) + 1)
          and on (job) pontoon_raft_peer_active
        for: 15m
        annotations:
          description: >-
            The cluster stops if one more voter fails. Start or replace the voters that are down. If RAFT MEMBERS
            lists fewer than three voters, as after a recovery, make more servers voters.
      - alert: PontoonPeerFallingBehind
        expr: deriv(pontoon_raft_peer_entries_behind[5m]) > 0 and pontoon_raft_peer_entries_behind > 10000
        for: 5m
        annotations:
          description: >-
            A member falls further behind the leader.
      - alert: PontoonApplyFallingBehind
        expr: pontoon_raft_commit_index - pontoon_raft_applied_index > 10000 or pontoon_raft_applying_seconds > 5 or pontoon_raft_backlog_bytes > 100e6
        for: 1m
        annotations:
          description: >-
            Commands are not applied fast enough.
      - alert: PontoonSlowDisk
        expr: pontoon_raft_saving_seconds > 0.5 or rate(pontoon_raft_save_seconds_total[5m]) / rate(pontoon_raft_saves_total[5m]) > 0.25
        for: 1m
        annotations:
          description: >-
            The current or the average disk write takes a large part of the election timeout.
      # The second condition is for a server that reports no trigger.
      - alert: PontoonLargeLog
        expr: >-
          pontoon_raft_log_bytes > 3 * (pontoon_raft_snapshot_trigger_bytes > 0) and pontoon_raft_log_bytes > 50e6
          or (pontoon_raft_log_bytes > 200e6 unless pontoon_raft_snapshot_trigger_bytes > 0)
        for: 5m
        annotations:
          description: >-
            The log is far beyond the size at which a snapshot is due, so snapshots are slow or fail.
      # The free space rises and falls with each snapshot, so the rule looks at a share of the time.
      - alert: PontoonLowDiskSpace
        expr: sum_over_time((pontoon_raft_disk_free_bytes < bool pontoon_raft_disk_needed_bytes)[10m:15s]) > 4
        annotations:
          description: >-
            For over a minute of the last ten, the volume had too little free space for the log and the next
            snapshot. Enlarge it, or remove other files outside the data directory, because the server stops if its
            log does not fit.
      - alert: PontoonOverloaded
        expr: increase(pontoon_raft_overloaded_total[5m]) > 0
        annotations:
          description: >-
            The server has rejected commands, because too many were pending or they could not enter the log in time.
            Commands that only wait do not count. Reduce the writes, or check the disks and the network.
      - alert: PontoonSnapshotFailed
        expr: increase(pontoon_raft_snapshot_failures_total[30m]) > 0
        annotations:
          description: >-
            A snapshot could not be written. Check the free space.
      - alert: PontoonCertificateExpires
        expr: pontoon_raft_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        annotations:
          description: >-
            The certificate or its authority expires within a month.
      - alert: PontoonKVWarning
        expr: pontoon_kv_warning == 1
        for: 1m
        annotations:
          description: >-
            /health has the details. The label reason is client_certificate if another member's certificate for
            clients is invalid, or memory if the data is near -max-memory.
      - alert: PontoonClockSkew
        expr: pontoon_kv_clock_skew_seconds > 1
        for: 1m
        annotations:
          description: >-
            The servers' clocks differ, or the log's clock is ahead of this server's. Synchronize the clocks, and
            send RAFT CLOCK if the alert stays.
