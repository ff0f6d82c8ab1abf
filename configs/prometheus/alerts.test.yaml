# For promtool test rules. Generated from configs/monitoring/testdata/cases.yaml.
evaluation_interval: 1m
rule_files:
    - alerts.yaml
tests:
    - input_series:
        - series: up{job="tradepost",instance="a"}
          values: 0+0x6
      interval: 1m
      name: NodeDown fires
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="NodeDown",alertstate="firing"}) or vector(0)
    - input_series:
        - series: up{job="tradepost",instance="a"}
          values: 0 0 0 1 0 0 0
      interval: 1m
      name: NodeDown is silent
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="NodeDown",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_cert_expiry_timestamp_seconds{job="tradepost",instance="a",kind="node"}
          values: 5097600+0x1
      interval: 1m
      name: CertRenewalFailing fires
      promql_expr_test:
        - eval_time: 1m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="CertRenewalFailing",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_cert_expiry_timestamp_seconds{job="tradepost",instance="a",kind="node"}
          values: 5270400+0x1
      interval: 1m
      name: CertRenewalFailing is silent
      promql_expr_test:
        - eval_time: 1m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="CertRenewalFailing",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_cert_expiry_timestamp_seconds{job="tradepost",instance="a",kind="web"}
          values: 518400+0x61
      interval: 1m
      name: CertExpiry fires
      promql_expr_test:
        - eval_time: 61m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="CertExpiry",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_cert_expiry_timestamp_seconds{job="tradepost",instance="a",kind="web"}
          values: 691200+0x61
      interval: 1m
      name: CertExpiry is silent
      promql_expr_test:
        - eval_time: 61m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="CertExpiry",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_cert_expiry_timestamp_seconds{job="tradepost",instance="a",kind="ca"}
          values: 80000+0x61
      interval: 1m
      name: CertExpiryImminent fires
      promql_expr_test:
        - eval_time: 61m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="CertExpiryImminent",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_cert_expiry_timestamp_seconds{job="tradepost",instance="a",kind="ca"}
          values: 172800+0x61
      interval: 1m
      name: CertExpiryImminent is silent
      promql_expr_test:
        - eval_time: 61m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="CertExpiryImminent",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_site_lease_seconds{job="tradepost",instance="a",peer_site="lisbon"}
          values: 640000+0x6
        - series: tradepost_site_lease_term_seconds{job="tradepost",instance="a",peer_site="lisbon"}
          values: 2592000+0x6
      interval: 1m
      name: LeaseExpiring fires
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="LeaseExpiring",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_site_lease_seconds{job="tradepost",instance="a",peer_site="lisbon"}
          values: 660000+0x6
        - series: tradepost_site_lease_term_seconds{job="tradepost",instance="a",peer_site="lisbon"}
          values: 2592000+0x6
      interval: 1m
      name: LeaseExpiring is silent
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="LeaseExpiring",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_site_lease_seconds{job="tradepost",instance="a",peer_site="lisbon"}
          values: -500+0x6
        - series: tradepost_site_lease_term_seconds{job="tradepost",instance="a",peer_site="lisbon"}
          values: 3600+0x6
      interval: 1m
      name: LeaseExpiring fires
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="LeaseExpiring",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_site_lease_seconds{job="tradepost",instance="a",peer_site="lisbon"}
          values: 3150+0x6
        - series: tradepost_site_lease_term_seconds{job="tradepost",instance="a",peer_site="lisbon"}
          values: 3600+0x6
      interval: 1m
      name: LeaseExpiring is silent
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="LeaseExpiring",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_store_fsync_duration_seconds_bucket{job="tradepost",instance="a",db="base",le="0.5"}
          values: 0+90x12
        - series: tradepost_store_fsync_duration_seconds_bucket{job="tradepost",instance="a",db="base",le="1"}
          values: 0+100x12
        - series: tradepost_store_fsync_duration_seconds_bucket{job="tradepost",instance="a",db="base",le="+Inf"}
          values: 0+100x12
      interval: 1m
      name: SlowFsync fires
      promql_expr_test:
        - eval_time: 12m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="SlowFsync",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_store_fsync_duration_seconds_bucket{job="tradepost",instance="a",db="base",le="0.5"}
          values: 0+100x12
        - series: tradepost_store_fsync_duration_seconds_bucket{job="tradepost",instance="a",db="base",le="1"}
          values: 0+100x12
        - series: tradepost_store_fsync_duration_seconds_bucket{job="tradepost",instance="a",db="base",le="+Inf"}
          values: 0+100x12
      interval: 1m
      name: SlowFsync is silent
      promql_expr_test:
        - eval_time: 12m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="SlowFsync",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_store_fsync_duration_seconds_bucket{job="tradepost",instance="a",db="base",le="1"}
          values: 0+90x12
        - series: tradepost_store_fsync_duration_seconds_bucket{job="tradepost",instance="a",db="base",le="2.5"}
          values: 0+100x12
        - series: tradepost_store_fsync_duration_seconds_bucket{job="tradepost",instance="a",db="base",le="+Inf"}
          values: 0+100x12
      interval: 1m
      name: VerySlowFsync fires
      promql_expr_test:
        - eval_time: 12m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="VerySlowFsync",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_store_fsync_duration_seconds_bucket{job="tradepost",instance="a",db="base",le="1"}
          values: 0+100x12
        - series: tradepost_store_fsync_duration_seconds_bucket{job="tradepost",instance="a",db="base",le="2.5"}
          values: 0+100x12
        - series: tradepost_store_fsync_duration_seconds_bucket{job="tradepost",instance="a",db="base",le="+Inf"}
          values: 0+100x12
      interval: 1m
      name: VerySlowFsync is silent
      promql_expr_test:
        - eval_time: 12m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="VerySlowFsync",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_disk_free_bytes{job="tradepost",instance="a"}
          values: 40+0x11
        - series: tradepost_store_size_bytes{job="tradepost",instance="a",db="base"}
          values: 1000+0x11
      interval: 1m
      name: StoreFull fires
      promql_expr_test:
        - eval_time: 11m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="StoreFull",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_disk_free_bytes{job="tradepost",instance="a"}
          values: 60+0x11
        - series: tradepost_store_size_bytes{job="tradepost",instance="a",db="base"}
          values: 1000+0x11
      interval: 1m
      name: StoreFull is silent
      promql_expr_test:
        - eval_time: 11m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="StoreFull",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_disk_free_bytes{job="tradepost",instance="a"}
          values: 1000-5x12
        - series: tradepost_store_size_bytes{job="tradepost",instance="a",db="base"}
          values: 1000+0x12
      interval: 1m
      name: StoreFull fires
      promql_expr_test:
        - eval_time: 12m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="StoreFull",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_disk_free_bytes{job="tradepost",instance="a"}
          values: 1000-3x12
        - series: tradepost_store_size_bytes{job="tradepost",instance="a",db="base"}
          values: 1000+0x12
      interval: 1m
      name: StoreFull is silent
      promql_expr_test:
        - eval_time: 12m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="StoreFull",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_disk_free_bytes{job="tradepost",instance="a"}
          values: 9e9-5e8x12
        - series: tradepost_store_size_bytes{job="tradepost",instance="a",db="base"}
          values: 1e8+0x12
      interval: 1m
      name: StoreFull fires
      promql_expr_test:
        - eval_time: 12m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="StoreFull",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_disk_free_bytes{job="tradepost",instance="a"}
          values: 83e9-5e8x12
        - series: tradepost_store_size_bytes{job="tradepost",instance="a",db="base"}
          values: 1e8+0x12
      interval: 1m
      name: StoreFull is silent
      promql_expr_test:
        - eval_time: 12m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="StoreFull",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_disk_free_bytes{job="tradepost",instance="a"}
          values: 59e9-5e8x110
        - series: tradepost_store_size_bytes{job="tradepost",instance="a",db="base"}
          values: 1e8+0x110
      interval: 1m
      name: StoreFull fires
      promql_expr_test:
        - eval_time: 110m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="StoreFull",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_disk_free_bytes{job="tradepost",instance="a"}
          values: 59e9+0x69 9e9+0x40
        - series: tradepost_store_size_bytes{job="tradepost",instance="a",db="base"}
          values: 1e8+0x110
      interval: 1m
      name: StoreFull is silent
      promql_expr_test:
        - eval_time: 110m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="StoreFull",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_disk_free_bytes{job="tradepost",instance="a"}
          values: 200e9-5e8x62
      interval: 1m
      name: DiskFilling fires
      promql_expr_test:
        - eval_time: 62m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="DiskFilling",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_disk_free_bytes{job="tradepost",instance="a"}
          values: 200e9-3e9x10 170e9+0x51
      interval: 1m
      name: DiskFilling is silent
      promql_expr_test:
        - eval_time: 62m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="DiskFilling",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_store_oldest_read_tx_seconds{job="tradepost",instance="a",db="base"}
          values: 1900+0x6
      interval: 1m
      name: LongReader fires
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="LongReader",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_store_oldest_read_tx_seconds{job="tradepost",instance="a",db="base"}
          values: 1700+0x6
      interval: 1m
      name: LongReader is silent
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="LongReader",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_protocol_version_active{job="tradepost",instance="a"}
          values: 5+0x1441
        - series: tradepost_protocol_version_active{job="tradepost",instance="b"}
          values: 4+0x1441
      interval: 1m
      name: VersionSkew fires
      promql_expr_test:
        - eval_time: 1441m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="VersionSkew",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_protocol_version_active{job="tradepost",instance="a"}
          values: 5+0x1441
        - series: tradepost_protocol_version_active{job="tradepost",instance="b"}
          values: 4+0x1400 5+0x40
      interval: 1m
      name: VersionSkew is silent
      promql_expr_test:
        - eval_time: 1441m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="VersionSkew",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_clock_offset_seconds{job="tradepost",instance="a"}
          values: -6+0x16
      interval: 1m
      name: ClockSkew fires
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="ClockSkew",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_clock_offset_seconds{job="tradepost",instance="a"}
          values: 4+0x16
      interval: 1m
      name: ClockSkew is silent
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="ClockSkew",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_decisions_panicked_total{job="tradepost",instance="a"}
          values: 0 0 1 1
      interval: 1m
      name: DecisionPanicked fires
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="DecisionPanicked",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_decisions_panicked_total{job="tradepost",instance="a"}
          values: 1 1 1 1
      interval: 1m
      name: DecisionPanicked is silent
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="DecisionPanicked",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_raft_has_leader{job="tradepost",instance="a"}
          values: 0+0x2
        - series: tradepost_raft_has_leader{job="tradepost",instance="b"}
          values: 0+0x2
      interval: 1m
      name: NoLeader fires
      promql_expr_test:
        - eval_time: 2m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="NoLeader",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_raft_has_leader{job="tradepost",instance="a"}
          values: 0+0x2
        - series: tradepost_raft_has_leader{job="tradepost",instance="b"}
          values: 1+0x2
      interval: 1m
      name: NoLeader is silent
      promql_expr_test:
        - eval_time: 2m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="NoLeader",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_raft_has_leader{job="tradepost",instance="a"}
          values: 0 0 0 stale
      interval: 1m
      name: NoLeader fires
      promql_expr_test:
        - eval_time: 10m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="NoLeader",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_raft_has_leader{job="tradepost",instance="a"}
          values: 0 0 0 1+0x7
      interval: 1m
      name: NoLeader is silent
      promql_expr_test:
        - eval_time: 10m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="NoLeader",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_autopilot_failure_tolerance{job="tradepost",instance="a"}
          values: 0+0x6
        - series: tradepost_raft_peer_lag_entries{job="tradepost",instance="a",peer="node-2"}
          values: 0+0x6
      interval: 1m
      name: FailureToleranceZero fires
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="FailureToleranceZero",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_autopilot_failure_tolerance{job="tradepost",instance="a"}
          values: 1+0x6
        - series: tradepost_raft_peer_lag_entries{job="tradepost",instance="a",peer="node-2"}
          values: 0+0x6
      interval: 1m
      name: FailureToleranceZero is silent
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="FailureToleranceZero",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_autopilot_failure_tolerance{job="tradepost",instance="a"}
          values: 0+0x6
        - series: tradepost_raft_peer_lag_entries{job="tradepost",instance="a",peer="node-2"}
          values: 0+0x6
      interval: 1m
      name: FailureToleranceZero fires
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="FailureToleranceZero",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_autopilot_failure_tolerance{job="tradepost",instance="a"}
          values: 0+0x6
        - series: tradepost_raft_peer_lag_entries{job="tradepost",instance="a",peer="node-2"}
          values: _
      interval: 1m
      name: FailureToleranceZero is silent
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="FailureToleranceZero",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_raft_term{job="tradepost",instance="a"}
          values: 0+1x12
      interval: 1m
      name: LeaderChurn fires
      promql_expr_test:
        - eval_time: 12m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="LeaderChurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_raft_term{job="tradepost",instance="a"}
          values: 2+0x5 3+0x6
      interval: 1m
      name: LeaderChurn is silent
      promql_expr_test:
        - eval_time: 12m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="LeaderChurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_raft_commit_duration_seconds_bucket{job="tradepost",instance="a",le="0.25"}
          values: 0+0x12
        - series: tradepost_raft_commit_duration_seconds_bucket{job="tradepost",instance="a",le="0.5"}
          values: 0+10x12
        - series: tradepost_raft_commit_duration_seconds_bucket{job="tradepost",instance="a",le="+Inf"}
          values: 0+10x12
        - series: tradepost_raft_append_rpc_duration_seconds_bucket{job="tradepost",instance="a",peer="node-2",le="0.1"}
          values: 0+10x12
        - series: tradepost_raft_append_rpc_duration_seconds_bucket{job="tradepost",instance="a",peer="node-2",le="0.25"}
          values: 0+10x12
        - series: tradepost_raft_append_rpc_duration_seconds_bucket{job="tradepost",instance="a",peer="node-2",le="+Inf"}
          values: 0+10x12
        - series: tradepost_raft_is_leader{job="tradepost",instance="a"}
          values: 1+0x12
      interval: 1m
      name: SlowCommit fires
      promql_expr_test:
        - eval_time: 12m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="SlowCommit",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_raft_commit_duration_seconds_bucket{job="tradepost",instance="a",le="0.25"}
          values: 0+0x12
        - series: tradepost_raft_commit_duration_seconds_bucket{job="tradepost",instance="a",le="0.5"}
          values: 0+10x12
        - series: tradepost_raft_commit_duration_seconds_bucket{job="tradepost",instance="a",le="+Inf"}
          values: 0+10x12
        - series: tradepost_raft_append_rpc_duration_seconds_bucket{job="tradepost",instance="a",peer="node-2",le="0.1"}
          values: 0+0x12
        - series: tradepost_raft_append_rpc_duration_seconds_bucket{job="tradepost",instance="a",peer="node-2",le="0.25"}
          values: 0+10x12
        - series: tradepost_raft_append_rpc_duration_seconds_bucket{job="tradepost",instance="a",peer="node-2",le="+Inf"}
          values: 0+10x12
        - series: tradepost_raft_is_leader{job="tradepost",instance="a"}
          values: 1+0x12
      interval: 1m
      name: SlowCommit is silent
      promql_expr_test:
        - eval_time: 12m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="SlowCommit",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_raft_commit_duration_seconds_bucket{job="tradepost",instance="a",le="0.25"}
          values: 0+0x12
        - series: tradepost_raft_commit_duration_seconds_bucket{job="tradepost",instance="a",le="0.5"}
          values: 0+10x12
        - series: tradepost_raft_commit_duration_seconds_bucket{job="tradepost",instance="a",le="+Inf"}
          values: 0+10x12
        - series: tradepost_raft_is_leader{job="tradepost",instance="a"}
          values: 1+0x12
      interval: 1m
      name: SlowCommit fires
      promql_expr_test:
        - eval_time: 12m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="SlowCommit",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_raft_commit_duration_seconds_bucket{job="tradepost",instance="a",le="0.25"}
          values: 0+10x12
        - series: tradepost_raft_commit_duration_seconds_bucket{job="tradepost",instance="a",le="0.5"}
          values: 0+10x12
        - series: tradepost_raft_commit_duration_seconds_bucket{job="tradepost",instance="a",le="+Inf"}
          values: 0+10x12
        - series: tradepost_raft_is_leader{job="tradepost",instance="a"}
          values: 1+0x12
      interval: 1m
      name: SlowCommit is silent
      promql_expr_test:
        - eval_time: 12m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="SlowCommit",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_raft_peer_lag_entries{job="tradepost",instance="a",peer="node-2"}
          values: 1100+0x11
      interval: 1m
      name: FollowerLagging fires
      promql_expr_test:
        - eval_time: 11m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="FollowerLagging",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_raft_peer_lag_entries{job="tradepost",instance="a",peer="node-2"}
          values: 900+0x11
      interval: 1m
      name: FollowerLagging is silent
      promql_expr_test:
        - eval_time: 11m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="FollowerLagging",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_raft_peer_lag_entries{job="tradepost",instance="a",peer="node-2"}
          values: 1100+0x11 stale
        - series: up{job="tradepost",instance="a"}
          values: 1+0x11 0+0x3
        - series: tradepost_raft_is_leader{job="tradepost",instance="b"}
          values: 0+0x15
      interval: 1m
      name: FollowerLagging fires
      promql_expr_test:
        - eval_time: 15m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="FollowerLagging",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_raft_peer_lag_entries{job="tradepost",instance="a",peer="node-2"}
          values: 1100+0x11 stale
        - series: up{job="tradepost",instance="a"}
          values: 1+0x11 0+0x3
        - series: tradepost_raft_is_leader{job="tradepost",instance="b"}
          values: 0+0x13 1 1
      interval: 1m
      name: FollowerLagging is silent
      promql_expr_test:
        - eval_time: 15m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="FollowerLagging",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_node_frozen{job="tradepost",instance="a",peer_site="lisbon"}
          values: 1+0x1
      interval: 1m
      name: NodeFrozen fires
      promql_expr_test:
        - eval_time: 1m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="NodeFrozen",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_node_frozen{job="tradepost",instance="a",peer_site="lisbon"}
          values: 0+0x1
      interval: 1m
      name: NodeFrozen is silent
      promql_expr_test:
        - eval_time: 1m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="NodeFrozen",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_replication_blocked{job="tradepost",instance="a",reason="fenced"}
          values: 1+0x6
      interval: 1m
      name: NodeRejected fires
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="NodeRejected",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_replication_blocked{job="tradepost",instance="a",reason="fenced"}
          values: 0+0x6
      interval: 1m
      name: NodeRejected is silent
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="NodeRejected",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_replication_peer_age_seconds{job="tradepost",instance="a",peer_site="lisbon"}
          values: 40+0x16
        - series: tradepost_raft_is_leader{job="tradepost",instance="a"}
          values: 1+0x16
        - series: tradepost_replication_peer_age_seconds{job="tradepost",instance="b",peer_site="lisbon"}
          values: 40+0x16
      interval: 1m
      name: ReplicaUnreachable fires
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="ReplicaUnreachable",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_replication_peer_age_seconds{job="tradepost",instance="a",peer_site="lisbon"}
          values: 40+0x16
        - series: tradepost_raft_is_leader{job="tradepost",instance="a"}
          values: 1+0x16
        - series: tradepost_replication_peer_age_seconds{job="tradepost",instance="b",peer_site="lisbon"}
          values: 20+0x16
      interval: 1m
      name: ReplicaUnreachable is silent
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="ReplicaUnreachable",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_replication_peer_age_seconds{job="tradepost",instance="a",peer_site="lisbon"}
          values: 40+0x16
        - series: tradepost_raft_is_leader{job="tradepost",instance="a"}
          values: 1+0x16
      interval: 1m
      name: ReplicaUnreachable fires
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="ReplicaUnreachable",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_replication_peer_age_seconds{job="tradepost",instance="a",peer_site="lisbon"}
          values: 40+0x16
        - series: tradepost_raft_is_leader{job="tradepost",instance="a"}
          values: 0+0x16
      interval: 1m
      name: ReplicaUnreachable is silent
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="ReplicaUnreachable",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_sync_state{job="tradepost",instance="a",peer="4",peer_site="lisbon",state="stalled"}
          values: 1+0x6
        - series: tradepost_sync_state{job="tradepost",instance="a",peer="5",peer_site="porto",state="catching_up"}
          values: 1+0x6
      interval: 1m
      name: SyncStalled fires
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="SyncStalled",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_sync_state{job="tradepost",instance="a",peer="4",peer_site="lisbon",state="stalled"}
          values: 1 1 1 0 0 0 0
        - series: tradepost_sync_state{job="tradepost",instance="a",peer="5",peer_site="porto",state="catching_up"}
          values: 1+0x6
      interval: 1m
      name: SyncStalled is silent
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="SyncStalled",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_outbox_oldest_age_seconds{job="tradepost",instance="a"}
          values: 400+0x6
        - series: tradepost_replication_lag_seconds{job="tradepost",instance="a"}
          values: 5+0x6
      interval: 1m
      name: OutboxStuck fires
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="OutboxStuck",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_outbox_oldest_age_seconds{job="tradepost",instance="a"}
          values: 400+0x6
        - series: tradepost_replication_lag_seconds{job="tradepost",instance="a"}
          values: 400+0x6
      interval: 1m
      name: OutboxStuck is silent
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="OutboxStuck",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_outbox_oldest_age_seconds{job="tradepost",instance="a"}
          values: 1000+0x1
      interval: 1m
      name: SiteOffline fires
      promql_expr_test:
        - eval_time: 1m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="SiteOffline",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_outbox_oldest_age_seconds{job="tradepost",instance="a"}
          values: 800+0x1
      interval: 1m
      name: SiteOffline is silent
      promql_expr_test:
        - eval_time: 1m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="SiteOffline",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_outbox_oldest_age_seconds{job="tradepost",instance="a"}
          values: 30000+0x1
      interval: 1m
      name: OutboxOld fires
      promql_expr_test:
        - eval_time: 1m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="OutboxOld",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_outbox_oldest_age_seconds{job="tradepost",instance="a"}
          values: 28000+0x1
      interval: 1m
      name: OutboxOld is silent
      promql_expr_test:
        - eval_time: 1m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="OutboxOld",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_outbox_oldest_age_seconds{job="tradepost",instance="a"}
          values: 30000 30000 stale
        - series: up{job="tradepost",instance="a"}
          values: 1 1 0+0x8
      interval: 1m
      name: OutboxOld fires
      promql_expr_test:
        - eval_time: 10m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="OutboxOld",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_outbox_oldest_age_seconds{job="tradepost",instance="a"}
          values: 30000 30000 stale _x6 0 0
        - series: up{job="tradepost",instance="a"}
          values: 1 1 0+0x6 1 1
      interval: 1m
      name: OutboxOld is silent
      promql_expr_test:
        - eval_time: 10m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="OutboxOld",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_outbox_bytes{job="tradepost",instance="a"}
          values: 0+1000x32
        - series: tradepost_disk_free_bytes{job="tradepost",instance="a"}
          values: 1000000+0x32
      interval: 1m
      name: OutboxFillingDisk fires
      promql_expr_test:
        - eval_time: 32m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="OutboxFillingDisk",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_outbox_bytes{job="tradepost",instance="a"}
          values: 0+500x32
        - series: tradepost_disk_free_bytes{job="tradepost",instance="a"}
          values: 1000000+0x32
      interval: 1m
      name: OutboxFillingDisk is silent
      promql_expr_test:
        - eval_time: 32m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="OutboxFillingDisk",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_outbox_bytes{job="tradepost",instance="a"}
          values: 0+1000x40
        - series: tradepost_disk_free_bytes{job="tradepost",instance="a"}
          values: 1000000+0x40
      interval: 1m
      name: OutboxFillingDisk fires
      promql_expr_test:
        - eval_time: 40m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="OutboxFillingDisk",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_outbox_bytes{job="tradepost",instance="a"}
          values: 0+20000x10 200000+0x29
        - series: tradepost_disk_free_bytes{job="tradepost",instance="a"}
          values: 1000000+0x40
      interval: 1m
      name: OutboxFillingDisk is silent
      promql_expr_test:
        - eval_time: 40m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="OutboxFillingDisk",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_conflicts_total{job="tradepost",instance="a",rule="conflict"}
          values: 0+1x200 220+20x99
      interval: 1m
      name: ConflictsRising fires
      promql_expr_test:
        - eval_time: 300m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="ConflictsRising",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_conflicts_total{job="tradepost",instance="a",rule="conflict"}
          values: 0+20x300
      interval: 1m
      name: ConflictsRising is silent
      promql_expr_test:
        - eval_time: 300m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="ConflictsRising",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_replication_refused_total{job="tradepost",instance="a",reason="forbidden"}
          values: 0+1x3
        - series: tradepost_replication_refused_total{job="tradepost",instance="a",reason="timeout"}
          values: 0+1x3
      interval: 1m
      name: PeerRefused fires
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="PeerRefused",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_replication_refused_total{job="tradepost",instance="a",reason="forbidden"}
          values: 0+0x3
        - series: tradepost_replication_refused_total{job="tradepost",instance="a",reason="timeout"}
          values: 0+1x3
      interval: 1m
      name: PeerRefused is silent
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="PeerRefused",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_replication_refused_total{job="tradepost",instance="a",reason="unavailable"}
          values: 0+90x21
      interval: 1m
      name: Overloaded fires
      promql_expr_test:
        - eval_time: 21m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="Overloaded",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_replication_refused_total{job="tradepost",instance="a",reason="unavailable"}
          values: 0+30x21
      interval: 1m
      name: Overloaded is silent
      promql_expr_test:
        - eval_time: 21m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="Overloaded",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_state_hash_mismatch_total{job="tradepost",instance="a"}
          values: 0 0 1 1
        - series: tradepost_node_info{job="tradepost",instance="a",role="master"}
          values: 1+0x3
      interval: 1m
      name: MastersDiverged fires
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="MastersDiverged",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_state_hash_mismatch_total{job="tradepost",instance="a"}
          values: 0 0 1 1
        - series: tradepost_node_info{job="tradepost",instance="a",role="master"}
          values: _
      interval: 1m
      name: MastersDiverged is silent
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="MastersDiverged",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_state_hash_mismatch_total{job="tradepost",instance="a"}
          values: 0 0 1 1
        - series: tradepost_node_info{job="tradepost",instance="a",role="replica"}
          values: 1+0x3
        - series: tradepost_node_info{job="tradepost",instance="a",role="master"}
          values: _
      interval: 1m
      name: StateDiverged fires
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="StateDiverged",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_state_hash_mismatch_total{job="tradepost",instance="a"}
          values: 0 0 1 1
        - series: tradepost_node_info{job="tradepost",instance="a",role="replica"}
          values: _
        - series: tradepost_node_info{job="tradepost",instance="a",role="master"}
          values: 1 1 1 stale
      interval: 1m
      name: StateDiverged is silent
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="StateDiverged",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_state_repair_failures_total{job="tradepost",instance="a"}
          values: 0 0 1 1
      interval: 1m
      name: RepairFailing fires
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="RepairFailing",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_state_repair_failures_total{job="tradepost",instance="a"}
          values: 1 1 1 1
      interval: 1m
      name: RepairFailing is silent
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="RepairFailing",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_state_diverged_age_seconds{job="tradepost",instance="a"}
          values: 1000+0x6
      interval: 1m
      name: RepairPending fires
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="RepairPending",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_state_diverged_age_seconds{job="tradepost",instance="a"}
          values: 800+0x6
      interval: 1m
      name: RepairPending is silent
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="RepairPending",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_store_damage_total{job="tradepost",instance="a",db="base"}
          values: 0 0 1 1
      interval: 1m
      name: CorruptionDetected fires
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="CorruptionDetected",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_store_damage_total{job="tradepost",instance="a",db="base"}
          values: 1 1 1 1
      interval: 1m
      name: CorruptionDetected is silent
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="CorruptionDetected",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_file_damage_total{job="tradepost",instance="a"}
          values: 0 0 1 1
      interval: 1m
      name: FileCorrupt fires
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="FileCorrupt",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_file_damage_total{job="tradepost",instance="a"}
          values: 1 1 1 1
      interval: 1m
      name: FileCorrupt is silent
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="FileCorrupt",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_store_sync_failures_total{job="tradepost",instance="a",db="base"}
          values: 0 0 1 1
      interval: 1m
      name: SyncFailed fires
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="SyncFailed",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_store_sync_failures_total{job="tradepost",instance="a",db="base"}
          values: 1 1 1 1
      interval: 1m
      name: SyncFailed is silent
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="SyncFailed",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_store_sync_failed{job="tradepost",instance="a",db="base"}
          values: 1+0x1
      interval: 1m
      name: SyncFailed fires
      promql_expr_test:
        - eval_time: 1m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="SyncFailed",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_store_sync_failed{job="tradepost",instance="a",db="base"}
          values: 0+0x1
      interval: 1m
      name: SyncFailed is silent
      promql_expr_test:
        - eval_time: 1m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="SyncFailed",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_scrub_round_timestamp_seconds{job="tradepost",instance="a",db="base"}
          values: -345600+0x61
      interval: 1m
      name: ScrubOld fires
      promql_expr_test:
        - eval_time: 61m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="ScrubOld",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_scrub_round_timestamp_seconds{job="tradepost",instance="a",db="base"}
          values: -172800+0x61
      interval: 1m
      name: ScrubOld is silent
      promql_expr_test:
        - eval_time: 61m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="ScrubOld",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_mirror_lag_seconds{job="tradepost",instance="a"}
          values: 700+60x6
      interval: 1m
      name: MirrorBehind fires
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="MirrorBehind",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_mirror_lag_seconds{job="tradepost",instance="a"}
          values: 1+0x6
      interval: 1m
      name: MirrorBehind is silent
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="MirrorBehind",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_backup_timestamp_seconds{job="tradepost",instance="a"}
          values: -172800+0x16
      interval: 1m
      name: BackupOld fires
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="BackupOld",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_backup_timestamp_seconds{job="tradepost",instance="a"}
          values: -86400+0x16
      interval: 1m
      name: BackupOld is silent
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="BackupOld",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_backup_last_success_timestamp_seconds{job="tradepost",instance="a",target="s3"}
          values: -8000+0x16
        - series: tradepost_backup_interval_seconds{job="tradepost",instance="a",target="s3"}
          values: 3600+0x16
      interval: 1m
      name: BackupMissed fires
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="BackupMissed",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_backup_last_success_timestamp_seconds{job="tradepost",instance="a",target="s3"}
          values: -4000+0x16
        - series: tradepost_backup_interval_seconds{job="tradepost",instance="a",target="s3"}
          values: 3600+0x16
      interval: 1m
      name: BackupMissed is silent
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="BackupMissed",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_backup_last_success_timestamp_seconds{job="tradepost",instance="a",target="s3"}
          values: 0 0 stale
        - series: tradepost_backup_interval_seconds{job="tradepost",instance="a",target="s3"}
          values: 3600 3600 stale
        - series: up{job="tradepost",instance="a"}
          values: 1 1 0+0x138
      interval: 1m
      name: BackupMissed fires
      promql_expr_test:
        - eval_time: 140m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="BackupMissed",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_backup_last_success_timestamp_seconds{job="tradepost",instance="a",target="s3"}
          values: 0 0 stale
        - series: tradepost_backup_interval_seconds{job="tradepost",instance="a",target="s3"}
          values: 3600 3600 stale
        - series: up{job="tradepost",instance="a"}
          values: 1+0x140
      interval: 1m
      name: BackupMissed is silent
      promql_expr_test:
        - eval_time: 140m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="BackupMissed",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_backup_drill_last_success_timestamp_seconds{job="tradepost",instance="a",target="s3"}
          values: -3110400+0x61
      interval: 1m
      name: DrillOld fires
      promql_expr_test:
        - eval_time: 61m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="DrillOld",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_backup_drill_last_success_timestamp_seconds{job="tradepost",instance="a",target="s3"}
          values: -2937600+0x61
      interval: 1m
      name: DrillOld is silent
      promql_expr_test:
        - eval_time: 61m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="DrillOld",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_replication_timeline_switch{job="tradepost",instance="a"}
          values: 1+0x31
      interval: 1m
      name: RestoreRunning fires
      promql_expr_test:
        - eval_time: 31m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="RestoreRunning",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_replication_timeline_switch{job="tradepost",instance="a"}
          values: 1+0x20 0+0x10
      interval: 1m
      name: RestoreRunning is silent
      promql_expr_test:
        - eval_time: 31m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="RestoreRunning",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_restore_lost_edits_total{job="tradepost",instance="a"}
          values: 0 0 1 1
      interval: 1m
      name: RestoreLostEdits fires
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="RestoreLostEdits",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_restore_lost_edits_total{job="tradepost",instance="a"}
          values: 1 1 1 1
      interval: 1m
      name: RestoreLostEdits is silent
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="RestoreLostEdits",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_replication_lag_seconds{job="tradepost",instance="a"}
          values: 70+0x6
        - series: tradepost_relay_sessions{job="tradepost",instance="a"}
          values: 2+0x6
        - series: tradepost_node_info{job="tradepost",instance="a",role="replica"}
          values: 1+0x6
        - series: tradepost_raft_is_leader{job="tradepost",instance="b"}
          values: 1+0x6
      interval: 1m
      name: RelayLagging fires
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="RelayLagging",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_replication_lag_seconds{job="tradepost",instance="a"}
          values: 70+0x6
        - series: tradepost_relay_sessions{job="tradepost",instance="a"}
          values: 0+0x6
        - series: tradepost_node_info{job="tradepost",instance="a",role="replica"}
          values: 1+0x6
        - series: tradepost_raft_is_leader{job="tradepost",instance="b"}
          values: 1+0x6
      interval: 1m
      name: RelayLagging is silent
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="RelayLagging",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_relay_unavailable{job="tradepost",instance="a"}
          values: 1+0x11
      interval: 1m
      name: RelayUnavailable fires
      promql_expr_test:
        - eval_time: 11m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="RelayUnavailable",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_relay_unavailable{job="tradepost",instance="a"}
          values: 0+0x11
      interval: 1m
      name: RelayUnavailable is silent
      promql_expr_test:
        - eval_time: 11m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="RelayUnavailable",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_upstream_changes_total{job="tradepost",instance="a",reason="nearer"}
          values: 0+1x6
      interval: 1m
      name: UpstreamFlaps fires
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="UpstreamFlaps",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_upstream_changes_total{job="tradepost",instance="a",reason="nearer"}
          values: 0 1 1 2 2 2 2
      interval: 1m
      name: UpstreamFlaps is silent
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="UpstreamFlaps",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_wan_rtt_seconds_sum{job="tradepost",instance="a",peer_site="lisbon",proto="tcp"}
          values: 1+0x239 2+0x239 3+0x239 4+0x239 5+0x239 8+0x239 11+0x239 14+0x239
        - series: tradepost_wan_rtt_seconds_count{job="tradepost",instance="a",peer_site="lisbon",proto="tcp"}
          values: 10+0x239 20+0x239 30+0x239 40+0x239 50+0x239 60+0x239 70+0x239 80+0x239
      interval: 1m
      name: PeerRTTShift fires
      promql_expr_test:
        - eval_time: 1560m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="PeerRTTShift",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_wan_rtt_seconds_sum{job="tradepost",instance="a",peer_site="lisbon",proto="tcp"}
          values: 1+0x239 2+0x239 3+0x239 4+0x239 5+0x239 8+0x239 9+0x239 12+0x239
        - series: tradepost_wan_rtt_seconds_count{job="tradepost",instance="a",peer_site="lisbon",proto="tcp"}
          values: 10+0x239 20+0x239 30+0x239 40+0x239 50+0x239 60+0x239 70+0x239 80+0x239
      interval: 1m
      name: PeerRTTShift is silent
      promql_expr_test:
        - eval_time: 1560m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="PeerRTTShift",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_wan_rtt_seconds_sum{job="tradepost",instance="a",peer_site="lisbon",proto="tcp"}
          values: 1+0x239 2+0x239 3+0x239 4+0x239 7+0x479
        - series: tradepost_wan_rtt_seconds_count{job="tradepost",instance="a",peer_site="lisbon",proto="tcp"}
          values: 10+0x239 20+0x239 30+0x239 40+0x239 50+0x479
      interval: 1m
      name: PeerRTTShift fires
      promql_expr_test:
        - eval_time: 1320m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="PeerRTTShift",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_wan_rtt_seconds_sum{job="tradepost",instance="a",peer_site="lisbon",proto="tcp"}
          values: 3+0x239 6+0x239 9+0x239 12+0x239 15+0x479
        - series: tradepost_wan_rtt_seconds_count{job="tradepost",instance="a",peer_site="lisbon",proto="tcp"}
          values: 10+0x239 20+0x239 30+0x239 40+0x239 50+0x479
      interval: 1m
      name: PeerRTTShift is silent
      promql_expr_test:
        - eval_time: 1320m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="PeerRTTShift",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_wan_loss_ratio{job="tradepost",instance="a",peer_site="lisbon",proto="tcp"}
          values: 0.1+0x301
      interval: 1m
      name: WANPacketLoss fires
      promql_expr_test:
        - eval_time: 301m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="WANPacketLoss",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_wan_loss_ratio{job="tradepost",instance="a",peer_site="lisbon",proto="tcp"}
          values: 0.02+0x301
      interval: 1m
      name: WANPacketLoss is silent
      promql_expr_test:
        - eval_time: 301m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="WANPacketLoss",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_wan_loss_ratio{job="tradepost",instance="a",peer_site="lisbon",proto="tcp"}
          values: 0.9+0x301
      interval: 1m
      name: WANPacketLoss fires
      promql_expr_test:
        - eval_time: 301m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="WANPacketLoss",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_wan_loss_ratio{job="tradepost",instance="a",peer_site="lisbon",proto="tcp"}
          values: 1+0x301
      interval: 1m
      name: WANPacketLoss is silent
      promql_expr_test:
        - eval_time: 301m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="WANPacketLoss",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_placement_paused{job="tradepost",instance="a"}
          values: 1+0x31
      interval: 1m
      name: ApplyPaused fires
      promql_expr_test:
        - eval_time: 31m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="ApplyPaused",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_placement_paused{job="tradepost",instance="a"}
          values: 1+0x20 0+0x10
      interval: 1m
      name: ApplyPaused is silent
      promql_expr_test:
        - eval_time: 31m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="ApplyPaused",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_placement_layout_drift{job="tradepost",instance="a"}
          values: 1+0x361
      interval: 1m
      name: LayoutDrift fires
      promql_expr_test:
        - eval_time: 361m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="LayoutDrift",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_placement_layout_drift{job="tradepost",instance="a"}
          values: 1+0x300 0+0x60
      interval: 1m
      name: LayoutDrift is silent
      promql_expr_test:
        - eval_time: 361m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="LayoutDrift",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_placement_measured_latency_seconds{job="tradepost",instance="a",role="application",percentile="95"}
          values: 0.1+0x61
        - series: tradepost_placement_predicted_latency_seconds{job="tradepost",instance="a",role="application",percentile="95"}
          values: 0.04+0x61
      interval: 1m
      name: PlanMissesLatency fires
      promql_expr_test:
        - eval_time: 61m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="PlanMissesLatency",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_placement_measured_latency_seconds{job="tradepost",instance="a",role="application",percentile="95"}
          values: 0.06+0x61
        - series: tradepost_placement_predicted_latency_seconds{job="tradepost",instance="a",role="application",percentile="95"}
          values: 0.04+0x61
      interval: 1m
      name: PlanMissesLatency is silent
      promql_expr_test:
        - eval_time: 61m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="PlanMissesLatency",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_audit_late_seconds{job="tradepost",instance="a"}
          values: 20+0x2
      interval: 1m
      name: AuditBroken fires
      promql_expr_test:
        - eval_time: 2m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="AuditBroken",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_audit_late_seconds{job="tradepost",instance="a"}
          values: 1+0x2
      interval: 1m
      name: AuditBroken is silent
      promql_expr_test:
        - eval_time: 2m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="AuditBroken",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_audit_append_failures_total{job="tradepost",instance="a"}
          values: 0 1 2 3
      interval: 1m
      name: AuditBroken fires
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="AuditBroken",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_audit_append_failures_total{job="tradepost",instance="a"}
          values: 0 1 2 2
      interval: 1m
      name: AuditBroken is silent
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="AuditBroken",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_audit_checkpoint_age_seconds{job="tradepost",instance="a"}
          values: 700+0x2
      interval: 1m
      name: AuditBroken fires
      promql_expr_test:
        - eval_time: 2m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="AuditBroken",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_audit_checkpoint_age_seconds{job="tradepost",instance="a"}
          values: 0 9000 0
      interval: 1m
      name: AuditBroken is silent
      promql_expr_test:
        - eval_time: 2m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="AuditBroken",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_audit_damaged{job="tradepost",instance="a"}
          values: 1+0x1
      interval: 1m
      name: AuditDamaged fires
      promql_expr_test:
        - eval_time: 1m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="AuditDamaged",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_audit_damaged{job="tradepost",instance="a"}
          values: 0+0x1
      interval: 1m
      name: AuditDamaged is silent
      promql_expr_test:
        - eval_time: 1m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="AuditDamaged",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_leases_refused_total{job="tradepost",instance="a",code="auth/lease_invalid"}
          values: 0 0 1 1
      interval: 1m
      name: LeaseRefused fires
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="LeaseRefused",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_leases_refused_total{job="tradepost",instance="a",code="auth/lease_invalid"}
          values: 1 1 1 1
      interval: 1m
      name: LeaseRefused is silent
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="LeaseRefused",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_access_anomalies_total{job="tradepost",instance="a",verdict="block"}
          values: 0+1x3
        - series: tradepost_access_anomalies_total{job="tradepost",instance="a",verdict="alert"}
          values: 0+1x3
      interval: 1m
      name: UserBlockedByReadQuota fires
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="UserBlockedByReadQuota",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_access_anomalies_total{job="tradepost",instance="a",verdict="block"}
          values: 0+0x3
        - series: tradepost_access_anomalies_total{job="tradepost",instance="a",verdict="alert"}
          values: 0+1x3
      interval: 1m
      name: UserBlockedByReadQuota is silent
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="UserBlockedByReadQuota",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_bulk_read_blocked_total{job="tradepost",instance="a",actor_kind="user"}
          values: 0+10x3
      interval: 1m
      name: BulkRead fires
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="BulkRead",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_bulk_read_blocked_total{job="tradepost",instance="a",actor_kind="user"}
          values: 0+1x3
      interval: 1m
      name: BulkRead is silent
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="BulkRead",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_audit_inconsistencies_total{job="tradepost",instance="a"}
          values: 0 0 1 1
      interval: 1m
      name: AuditInconsistent fires
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="AuditInconsistent",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_audit_inconsistencies_total{job="tradepost",instance="a"}
          values: 1 1 1 1
      interval: 1m
      name: AuditInconsistent is silent
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="AuditInconsistent",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_sign_ins_total{job="tradepost",instance="a",outcome="unauthorized"}
          values: 0+30x5
        - series: tradepost_sign_ins_total{job="tradepost",instance="a",outcome="success"}
          values: 0+100x5
      interval: 1m
      name: PasswordGuessing fires
      promql_expr_test:
        - eval_time: 5m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="PasswordGuessing",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_sign_ins_total{job="tradepost",instance="a",outcome="unauthorized"}
          values: 0+3x5
        - series: tradepost_sign_ins_total{job="tradepost",instance="a",outcome="success"}
          values: 0+100x5
      interval: 1m
      name: PasswordGuessing is silent
      promql_expr_test:
        - eval_time: 5m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="PasswordGuessing",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_http_requests_total{job="tradepost",instance="a",kind="read",code_class="2xx"}
          values: 0+1000x10
        - series: tradepost_http_requests_total{job="tradepost",instance="a",kind="read",code_class="5xx"}
          values: 0+20x10
      interval: 1m
      name: AvailabilityFastBurn fires
      promql_expr_test:
        - eval_time: 10m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="AvailabilityFastBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_http_requests_total{job="tradepost",instance="a",kind="read",code_class="2xx"}
          values: 0+1000x10
        - series: tradepost_http_requests_total{job="tradepost",instance="a",kind="read",code_class="5xx"}
          values: 0+5x10
      interval: 1m
      name: AvailabilityFastBurn is silent
      promql_expr_test:
        - eval_time: 10m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="AvailabilityFastBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_http_requests_total{job="tradepost",instance="a",kind="read",code_class="2xx"}
          values: 0+50x10
        - series: tradepost_http_requests_total{job="tradepost",instance="a",kind="read",code_class="5xx"}
          values: 0+10x10
      interval: 1m
      name: AvailabilityFastBurn fires
      promql_expr_test:
        - eval_time: 10m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="AvailabilityFastBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_http_requests_total{job="tradepost",instance="a",kind="read",code_class="2xx"}
          values: 0+5x10
        - series: tradepost_http_requests_total{job="tradepost",instance="a",kind="read",code_class="5xx"}
          values: 0+1x10
      interval: 1m
      name: AvailabilityFastBurn is silent
      promql_expr_test:
        - eval_time: 10m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="AvailabilityFastBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_http_requests_total{job="tradepost",instance="a",kind="read",code_class="2xx"}
          values: 0+1000x50
        - series: tradepost_http_requests_total{job="tradepost",instance="a",kind="read",code_class="5xx"}
          values: 0+8x50
      interval: 1m
      name: AvailabilityFastBurn fires
      promql_expr_test:
        - eval_time: 50m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="AvailabilityFastBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_http_requests_total{job="tradepost",instance="a",kind="read",code_class="2xx"}
          values: 0+1000x50
        - series: tradepost_http_requests_total{job="tradepost",instance="a",kind="read",code_class="5xx"}
          values: 0+500x10 5000+0x39
      interval: 1m
      name: AvailabilityFastBurn is silent
      promql_expr_test:
        - eval_time: 50m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="AvailabilityFastBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_http_requests_total{job="tradepost",instance="a",kind="read",code_class="2xx"}
          values: 0+1000x62
        - series: tradepost_http_requests_total{job="tradepost",instance="a",kind="read",code_class="5xx"}
          values: 0+2x62
      interval: 1m
      name: AvailabilitySlowBurn fires
      promql_expr_test:
        - eval_time: 62m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="AvailabilitySlowBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_http_requests_total{job="tradepost",instance="a",kind="read",code_class="2xx"}
          values: 0+1000x62
        - series: tradepost_http_requests_total{job="tradepost",instance="a",kind="read",code_class="5xx"}
          values: 0+0.5x62
      interval: 1m
      name: AvailabilitySlowBurn is silent
      promql_expr_test:
        - eval_time: 62m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="AvailabilitySlowBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_query_duration_seconds_bucket{job="tradepost",instance="a",kind="list",le="0.1"}
          values: 0+800x10
        - series: tradepost_query_duration_seconds_count{job="tradepost",instance="a",kind="list"}
          values: 0+1000x10
      interval: 1m
      name: LatencyFastBurn fires
      promql_expr_test:
        - eval_time: 10m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="LatencyFastBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_query_duration_seconds_bucket{job="tradepost",instance="a",kind="list",le="0.1"}
          values: 0+950x10
        - series: tradepost_query_duration_seconds_count{job="tradepost",instance="a",kind="list"}
          values: 0+1000x10
      interval: 1m
      name: LatencyFastBurn is silent
      promql_expr_test:
        - eval_time: 10m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="LatencyFastBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_query_duration_seconds_bucket{job="tradepost",instance="a",kind="list",le="0.1"}
          values: 0+980x62
        - series: tradepost_query_duration_seconds_count{job="tradepost",instance="a",kind="list"}
          values: 0+1000x62
      interval: 1m
      name: LatencySlowBurn fires
      promql_expr_test:
        - eval_time: 62m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="LatencySlowBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_query_duration_seconds_bucket{job="tradepost",instance="a",kind="list",le="0.1"}
          values: 0+995x62
        - series: tradepost_query_duration_seconds_count{job="tradepost",instance="a",kind="list"}
          values: 0+1000x62
      interval: 1m
      name: LatencySlowBurn is silent
      promql_expr_test:
        - eval_time: 62m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="LatencySlowBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_read_staleness_seconds_bucket{job="tradepost",instance="a",consistency="bounded",le="15"}
          values: 0+800x10
        - series: tradepost_read_staleness_seconds_count{job="tradepost",instance="a",consistency="bounded"}
          values: 0+1000x10
        - series: tradepost_read_bounded_rejected_total{job="tradepost",instance="a"}
          values: 0+1x10
      interval: 1m
      name: FreshnessFastBurn fires
      promql_expr_test:
        - eval_time: 10m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="FreshnessFastBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_read_staleness_seconds_bucket{job="tradepost",instance="a",consistency="bounded",le="15"}
          values: 0+950x10
        - series: tradepost_read_staleness_seconds_count{job="tradepost",instance="a",consistency="bounded"}
          values: 0+1000x10
        - series: tradepost_read_bounded_rejected_total{job="tradepost",instance="a"}
          values: 0+1x10
      interval: 1m
      name: FreshnessFastBurn is silent
      promql_expr_test:
        - eval_time: 10m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="FreshnessFastBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_read_staleness_seconds_bucket{job="tradepost",instance="a",consistency="bounded",le="15.0"}
          values: 0+980x62
        - series: tradepost_read_staleness_seconds_count{job="tradepost",instance="a",consistency="bounded"}
          values: 0+1000x62
        - series: tradepost_read_bounded_rejected_total{job="tradepost",instance="a"}
          values: 0+1x62
      interval: 1m
      name: FreshnessSlowBurn fires
      promql_expr_test:
        - eval_time: 62m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="FreshnessSlowBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_read_staleness_seconds_bucket{job="tradepost",instance="a",consistency="bounded",le="15.0"}
          values: 0+995x62
        - series: tradepost_read_staleness_seconds_count{job="tradepost",instance="a",consistency="bounded"}
          values: 0+1000x62
        - series: tradepost_read_bounded_rejected_total{job="tradepost",instance="a"}
          values: 0+1x62
      interval: 1m
      name: FreshnessSlowBurn is silent
      promql_expr_test:
        - eval_time: 62m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="FreshnessSlowBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_outbox_ship_duration_seconds_bucket{job="tradepost",instance="a",wan="online",le="10"}
          values: 0+800x10
        - series: tradepost_outbox_ship_duration_seconds_count{job="tradepost",instance="a",wan="online"}
          values: 0+1000x10
        - series: tradepost_outbox_ship_duration_seconds_count{job="tradepost",instance="a",wan="offline"}
          values: 0+1000x10
      interval: 1m
      name: ShippingFastBurn fires
      promql_expr_test:
        - eval_time: 10m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="ShippingFastBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_outbox_ship_duration_seconds_bucket{job="tradepost",instance="a",wan="online",le="10"}
          values: 0+950x10
        - series: tradepost_outbox_ship_duration_seconds_count{job="tradepost",instance="a",wan="online"}
          values: 0+1000x10
        - series: tradepost_outbox_ship_duration_seconds_count{job="tradepost",instance="a",wan="offline"}
          values: 0+1000x10
      interval: 1m
      name: ShippingFastBurn is silent
      promql_expr_test:
        - eval_time: 10m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="ShippingFastBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_outbox_ship_duration_seconds_bucket{job="tradepost",instance="a",wan="online",le="10.0"}
          values: 0+980x62
        - series: tradepost_outbox_ship_duration_seconds_count{job="tradepost",instance="a",wan="online"}
          values: 0+1000x62
        - series: tradepost_outbox_ship_duration_seconds_count{job="tradepost",instance="a",wan="offline"}
          values: 0+1000x62
      interval: 1m
      name: ShippingSlowBurn fires
      promql_expr_test:
        - eval_time: 62m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="ShippingSlowBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_outbox_ship_duration_seconds_bucket{job="tradepost",instance="a",wan="online",le="10.0"}
          values: 0+995x62
        - series: tradepost_outbox_ship_duration_seconds_count{job="tradepost",instance="a",wan="online"}
          values: 0+1000x62
        - series: tradepost_outbox_ship_duration_seconds_count{job="tradepost",instance="a",wan="offline"}
          values: 0+1000x62
      interval: 1m
      name: ShippingSlowBurn is silent
      promql_expr_test:
        - eval_time: 62m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="ShippingSlowBurn",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_node_problem{job="tradepost",instance="a",peer="4",peer_site="lisbon",code="disk_full"}
          values: 2+0x2
        - series: tradepost_node_problem{job="tradepost",instance="a",peer="4",peer_site="lisbon",code="drained"}
          values: 2+0x2
      interval: 1m
      name: NodeUnavailable fires
      promql_expr_test:
        - eval_time: 2m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="NodeUnavailable",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_node_problem{job="tradepost",instance="a",peer="4",peer_site="lisbon",code="disk_full"}
          values: _
        - series: tradepost_node_problem{job="tradepost",instance="a",peer="4",peer_site="lisbon",code="drained"}
          values: 2+0x2
      interval: 1m
      name: NodeUnavailable is silent
      promql_expr_test:
        - eval_time: 2m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="NodeUnavailable",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_node_problem{job="tradepost",instance="a",peer="4",peer_site="lisbon",code="clock_wrong"}
          values: 1+0x16
        - series: tradepost_node_problem{job="tradepost",instance="a",peer="4",peer_site="lisbon",code="offline"}
          values: 1+0x16
      interval: 1m
      name: NodeProblem fires
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="NodeProblem",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_node_problem{job="tradepost",instance="a",peer="4",peer_site="lisbon",code="clock_wrong"}
          values: _
        - series: tradepost_node_problem{job="tradepost",instance="a",peer="4",peer_site="lisbon",code="offline"}
          values: 1+0x16
      interval: 1m
      name: NodeProblem is silent
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="NodeProblem",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_node_problem{job="tradepost",instance="a",peer="4",peer_site="lisbon",code="drained"}
          values: 2+0x361
      interval: 1m
      name: NodeOutOfService fires
      promql_expr_test:
        - eval_time: 361m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="NodeOutOfService",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_node_problem{job="tradepost",instance="a",peer="4",peer_site="lisbon",code="drained"}
          values: _
      interval: 1m
      name: NodeOutOfService is silent
      promql_expr_test:
        - eval_time: 361m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="NodeOutOfService",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_node_request_latency_seconds{job="tradepost",instance="a",peer="4",peer_site="lisbon",percentile="50"}
          values: 0.8+0x16
      interval: 1m
      name: RequestsSlow fires
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="RequestsSlow",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_node_request_latency_seconds{job="tradepost",instance="a",peer="4",peer_site="lisbon",percentile="50"}
          values: 0.01+0x16
      interval: 1m
      name: RequestsSlow is silent
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="RequestsSlow",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_metrics_key_expiry_timestamp_seconds{job="tradepost",instance="a",account="prometheus"}
          values: 86400+0x6
      interval: 1m
      name: MetricsKeyExpiring fires
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="MetricsKeyExpiring",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_metrics_key_expiry_timestamp_seconds{job="tradepost",instance="a",account="prometheus"}
          values: 9000000+0x6
      interval: 1m
      name: MetricsKeyExpiring is silent
      promql_expr_test:
        - eval_time: 6m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="MetricsKeyExpiring",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_node_health{job="tradepost",instance="a",peer="1",peer_role="master"}
          values: 0+0x16
        - series: tradepost_node_health{job="tradepost",instance="a",peer="2",peer_role="master"}
          values: 0+0x16
        - series: up{job="tradepost",instance="b"}
          values: 1+0x16
      interval: 1m
      name: MasterNotScraped fires
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="MasterNotScraped",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_node_health{job="tradepost",instance="a",peer="1",peer_role="master"}
          values: 0+0x16
        - series: tradepost_node_health{job="tradepost",instance="a",peer="2",peer_role="master"}
          values: _
        - series: up{job="tradepost",instance="b"}
          values: 1+0x16
      interval: 1m
      name: MasterNotScraped is silent
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="MasterNotScraped",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_node_lag_seconds{job="tradepost",instance="a",peer="4",peer_site="lisbon",peer_role="replica"}
          values: 1000+0x11
      interval: 1m
      name: ReplicaLagging fires
      promql_expr_test:
        - eval_time: 11m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="ReplicaLagging",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_node_lag_seconds{job="tradepost",instance="a",peer="4",peer_site="lisbon",peer_role="replica"}
          values: 5+0x11
      interval: 1m
      name: ReplicaLagging is silent
      promql_expr_test:
        - eval_time: 11m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="ReplicaLagging",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_node_rtt_seconds{job="tradepost",instance="a",peer="4",peer_site="lisbon"}
          values: 4+0x61
      interval: 1m
      name: RoundTripHigh fires
      promql_expr_test:
        - eval_time: 61m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="RoundTripHigh",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_node_rtt_seconds{job="tradepost",instance="a",peer="4",peer_site="lisbon"}
          values: 0.7+0x61
      interval: 1m
      name: RoundTripHigh is silent
      promql_expr_test:
        - eval_time: 61m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="RoundTripHigh",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_host_problem{job="tradepost",instance="a",code="disk_full"}
          values: 2+0x2
      interval: 1m
      name: HostUnavailable fires
      promql_expr_test:
        - eval_time: 2m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="HostUnavailable",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_host_problem{job="tradepost",instance="a",code="disk_full"}
          values: _
      interval: 1m
      name: HostUnavailable is silent
      promql_expr_test:
        - eval_time: 2m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="HostUnavailable",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_host_problem{job="tradepost",instance="a",code="web_cert_failed"}
          values: 1+0x16
      interval: 1m
      name: HostProblem fires
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="HostProblem",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_host_problem{job="tradepost",instance="a",code="web_cert_failed"}
          values: _
      interval: 1m
      name: HostProblem is silent
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="HostProblem",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_state{job="tradepost",instance="a",org="acme",state="failed"}
          values: 1+0x2
      interval: 1m
      name: OrgFailed fires
      promql_expr_test:
        - eval_time: 2m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="OrgFailed",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_state{job="tradepost",instance="a",org="acme",state="failed"}
          values: _
      interval: 1m
      name: OrgFailed is silent
      promql_expr_test:
        - eval_time: 2m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="OrgFailed",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_auto_suspended{job="tradepost",instance="a",org="acme"}
          values: 1+0x2
      interval: 1m
      name: OrgAutoSuspended fires
      promql_expr_test:
        - eval_time: 2m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="OrgAutoSuspended",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_auto_suspended{job="tradepost",instance="a",org="acme"}
          values: 0+0x2
      interval: 1m
      name: OrgAutoSuspended is silent
      promql_expr_test:
        - eval_time: 2m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="OrgAutoSuspended",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_problem{job="tradepost",instance="a",org="acme",code="no_leader"}
          values: 2+0x3
      interval: 1m
      name: OrgUnavailable fires
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="OrgUnavailable",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_problem{job="tradepost",instance="a",org="acme",code="no_leader"}
          values: _
      interval: 1m
      name: OrgUnavailable is silent
      promql_expr_test:
        - eval_time: 3m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="OrgUnavailable",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_problem{job="tradepost",instance="a",org="acme",code="cert_expiring"}
          values: 1+0x16
      interval: 1m
      name: OrgProblem fires
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="OrgProblem",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_problem{job="tradepost",instance="a",org="acme",code="cert_expiring"}
          values: _
      interval: 1m
      name: OrgProblem is silent
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="OrgProblem",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_backup_failing{job="tradepost",instance="a",org="acme"}
          values: 1+0x16
      interval: 1m
      name: OrgBackupFailing fires
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="OrgBackupFailing",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_backup_failing{job="tradepost",instance="a",org="acme"}
          values: 0+0x16
      interval: 1m
      name: OrgBackupFailing is silent
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="OrgBackupFailing",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_backup_age_seconds{job="tradepost",instance="a",org="acme"}
          values: 8000+0x31
        - series: tradepost_org_backup_interval_seconds{job="tradepost",instance="a",org="acme"}
          values: 3600+0x31
      interval: 1m
      name: OrgBackupLate fires
      promql_expr_test:
        - eval_time: 31m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="OrgBackupLate",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_backup_age_seconds{job="tradepost",instance="a",org="acme"}
          values: 4000+0x31
        - series: tradepost_org_backup_interval_seconds{job="tradepost",instance="a",org="acme"}
          values: 3600+0x31
      interval: 1m
      name: OrgBackupLate is silent
      promql_expr_test:
        - eval_time: 31m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="OrgBackupLate",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_usage{job="tradepost",instance="a",org="acme",resource="users"}
          values: 19+0x16
        - series: tradepost_org_quota{job="tradepost",instance="a",org="acme",resource="users"}
          values: 20+0x16
      interval: 1m
      name: OrgNearQuota fires
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="OrgNearQuota",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_usage{job="tradepost",instance="a",org="acme",resource="users"}
          values: 19+0x16
        - series: tradepost_org_quota{job="tradepost",instance="a",org="acme",resource="users"}
          values: 0+0x16
      interval: 1m
      name: OrgNearQuota is silent
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="OrgNearQuota",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_requests_total{job="tradepost",instance="a",org="acme",result="rate_limited"}
          values: 0+600x16
      interval: 1m
      name: OrgRateLimited fires
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="OrgRateLimited",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_requests_total{job="tradepost",instance="a",org="acme",result="rate_limited"}
          values: 0+0x16
      interval: 1m
      name: OrgRateLimited is silent
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="OrgRateLimited",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_branch_problem{job="tradepost",instance="a",org="acme",site="lisbon",code="unreachable"}
          values: 2+0x16
      interval: 1m
      name: OrgBranchUnreachable fires
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="OrgBranchUnreachable",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_branch_problem{job="tradepost",instance="a",org="acme",site="lisbon",code="unreachable"}
          values: _
      interval: 1m
      name: OrgBranchUnreachable is silent
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="OrgBranchUnreachable",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_branch_problem{job="tradepost",instance="a",org="acme",site="lisbon",code="disk_full"}
          values: 2+0x16
      interval: 1m
      name: OrgBranchProblem fires
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="OrgBranchProblem",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_branch_problem{job="tradepost",instance="a",org="acme",site="lisbon",code="disk_full"}
          values: _
      interval: 1m
      name: OrgBranchProblem is silent
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="OrgBranchProblem",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_branch_cert_expiry_timestamp_seconds{job="tradepost",instance="a",org="acme",site="lisbon"}
          values: 86400+0x16
      interval: 1m
      name: OrgBranchCertExpiry fires
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 1
          expr: count(ALERTS{alertname="OrgBranchCertExpiry",alertstate="firing"}) or vector(0)
    - input_series:
        - series: tradepost_org_branch_cert_expiry_timestamp_seconds{job="tradepost",instance="a",org="acme",site="lisbon"}
          values: 9000000+0x16
      interval: 1m
      name: OrgBranchCertExpiry is silent
      promql_expr_test:
        - eval_time: 16m
          exp_samples:
            - value: 0
          expr: count(ALERTS{alertname="OrgBranchCertExpiry",alertstate="firing"}) or vector(0)
