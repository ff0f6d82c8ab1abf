# For each alert: series with a value a minute, in promtool's notation, that make it fire at the
# minute `at`, and values close to them with which it stays silent. Without `silent` a series is the
# same in both. An alert with several causes or guards is here several times.
- alert: NodeDown
  at: 6
  series:
    - {name: 'up', firing: 0+0x6, silent: 0 0 0 1 0 0 0}
- alert: CertRenewalFailing
  at: 1
  series:
    - {name: 'tradepost_cert_expiry_timestamp_seconds{kind="node"}', firing: 5097600+0x1, silent: 5270400+0x1}
- alert: CertExpiry
  at: 61
  series:
    - {name: 'tradepost_cert_expiry_timestamp_seconds{kind="web"}', firing: 518400+0x61, silent: 691200+0x61}
- alert: CertExpiryImminent
  at: 61
  series:
    - {name: 'tradepost_cert_expiry_timestamp_seconds{kind="ca"}', firing: 80000+0x61, silent: 172800+0x61}
- alert: LeaseExpiring
  at: 6
  series:
    - {name: 'tradepost_site_lease_seconds{peer_site="lisbon"}', firing: 640000+0x6, silent: 660000+0x6}
    - {name: 'tradepost_site_lease_term_seconds{peer_site="lisbon"}', firing: 2592000+0x6}
- alert: LeaseExpiring
  at: 6
  series:
    - {name: 'tradepost_site_lease_seconds{peer_site="lisbon"}', firing: -500+0x6, silent: 3150+0x6}
    - {name: 'tradepost_site_lease_term_seconds{peer_site="lisbon"}', firing: 3600+0x6}
- alert: SlowFsync
  at: 12
  series:
    - {name: 'tradepost_store_fsync_duration_seconds_bucket{db="base",le="0.5"}', firing: 0+90x12, silent: 0+100x12}
    - {name: 'tradepost_store_fsync_duration_seconds_bucket{db="base",le="1"}', firing: 0+100x12}
    - {name: 'tradepost_store_fsync_duration_seconds_bucket{db="base",le="+Inf"}', firing: 0+100x12}
- alert: VerySlowFsync
  at: 12
  series:
    - {name: 'tradepost_store_fsync_duration_seconds_bucket{db="base",le="1"}', firing: 0+90x12, silent: 0+100x12}
    - {name: 'tradepost_store_fsync_duration_seconds_bucket{db="base",le="2.5"}', firing: 0+100x12}
    - {name: 'tradepost_store_fsync_duration_seconds_bucket{db="base",le="+Inf"}', firing: 0+100x12}
- alert: StoreFull
  at: 11
  series:
    - {name: 'tradepost_disk_free_bytes', firing: 40+0x11, silent: 60+0x11}
    - {name: 'tradepost_store_size_bytes{db="base"}', firing: 1000+0x11}
- alert: StoreFull
  at: 12
  series:
    - {name: 'tradepost_disk_free_bytes', firing: 1000-5x12, silent: 1000-3x12}
    - {name: 'tradepost_store_size_bytes{db="base"}', firing: 1000+0x12}
- alert: StoreFull # 500 MB a minute, with 3 GB or 77 GB left
  at: 12
  series:
    - {name: 'tradepost_disk_free_bytes', firing: 9e9-5e8x12, silent: 83e9-5e8x12}
    - {name: 'tradepost_store_size_bytes{db="base"}', firing: 1e8+0x12}
- alert: StoreFull # one large file is not a trend
  at: 110
  series:
    - {name: 'tradepost_disk_free_bytes', firing: 59e9-5e8x110, silent: 59e9+0x69 9e9+0x40}
    - {name: 'tradepost_store_size_bytes{db="base"}', firing: 1e8+0x110}
- alert: DiskFilling
  at: 62
  series:
    - {name: 'tradepost_disk_free_bytes', firing: 200e9-5e8x62, silent: 200e9-3e9x10 170e9+0x51}
- alert: LongReader
  at: 6
  series:
    - {name: 'tradepost_store_oldest_read_tx_seconds{db="base"}', firing: 1900+0x6, silent: 1700+0x6}
- alert: VersionSkew
  at: 1441
  series:
    - {name: 'tradepost_protocol_version_active', firing: 5+0x1441}
    - {name: 'tradepost_protocol_version_active{instance="b"}', firing: 4+0x1441, silent: 4+0x1400 5+0x40}
- alert: ClockSkew
  at: 16
  series:
    - {name: 'tradepost_clock_offset_seconds', firing: -6+0x16, silent: 4+0x16}
- alert: DecisionPanicked
  at: 3
  series:
    - {name: 'tradepost_decisions_panicked_total', firing: 0 0 1 1, silent: 1 1 1 1}
- alert: NoLeader
  at: 2
  series:
    - {name: 'tradepost_raft_has_leader', firing: 0+0x2}
    - {name: 'tradepost_raft_has_leader{instance="b"}', firing: 0+0x2, silent: 1+0x2}
- alert: NoLeader # the last master dies
  at: 10
  series:
    - {name: 'tradepost_raft_has_leader', firing: 0 0 0 stale, silent: 0 0 0 1+0x7}
- alert: FailureToleranceZero
  at: 6
  series:
    - {name: 'tradepost_autopilot_failure_tolerance', firing: 0+0x6, silent: 1+0x6}
    - {name: 'tradepost_raft_peer_lag_entries{peer="node-2"}', firing: 0+0x6}
- alert: FailureToleranceZero
  at: 6
  series:
    - {name: 'tradepost_autopilot_failure_tolerance', firing: 0+0x6}
    - {name: 'tradepost_raft_peer_lag_entries{peer="node-2"}', firing: 0+0x6, silent: _}
- alert: LeaderChurn
  at: 12
  series:
    - {name: 'tradepost_raft_term', firing: 0+1x12, silent: 2+0x5 3+0x6}
- alert: SlowCommit
  at: 12
  series:
    - {name: 'tradepost_raft_commit_duration_seconds_bucket{le="0.25"}', firing: 0+0x12}
    - {name: 'tradepost_raft_commit_duration_seconds_bucket{le="0.5"}', firing: 0+10x12}
    - {name: 'tradepost_raft_commit_duration_seconds_bucket{le="+Inf"}', firing: 0+10x12}
    - {name: 'tradepost_raft_append_rpc_duration_seconds_bucket{peer="node-2",le="0.1"}', firing: 0+10x12, silent: 0+0x12}
    - {name: 'tradepost_raft_append_rpc_duration_seconds_bucket{peer="node-2",le="0.25"}', firing: 0+10x12}
    - {name: 'tradepost_raft_append_rpc_duration_seconds_bucket{peer="node-2",le="+Inf"}', firing: 0+10x12}
    - {name: 'tradepost_raft_is_leader', firing: 1+0x12}
- alert: SlowCommit
  at: 12
  series:
    - {name: 'tradepost_raft_commit_duration_seconds_bucket{le="0.25"}', firing: 0+0x12, silent: 0+10x12}
    - {name: 'tradepost_raft_commit_duration_seconds_bucket{le="0.5"}', firing: 0+10x12}
    - {name: 'tradepost_raft_commit_duration_seconds_bucket{le="+Inf"}', firing: 0+10x12}
    - {name: 'tradepost_raft_is_leader', firing: 1+0x12}
- alert: FollowerLagging
  at: 11
  series:
    - {name: 'tradepost_raft_peer_lag_entries{peer="node-2"}', firing: 1100+0x11, silent: 900+0x11}
- alert: FollowerLagging # the leader dies, and the next leader reports that the follower has caught up
  at: 15
  series:
    - {name: 'tradepost_raft_peer_lag_entries{peer="node-2"}', firing: 1100+0x11 stale}
    - {name: 'up', firing: 1+0x11 0+0x3}
    - {name: 'tradepost_raft_is_leader{instance="b"}', firing: 0+0x15, silent: 0+0x13 1 1}
- alert: NodeFrozen
  at: 1
  series:
    - {name: 'tradepost_node_frozen{peer_site="lisbon"}', firing: 1+0x1, silent: 0+0x1}
- alert: NodeRejected
  at: 6
  series:
    - {name: 'tradepost_replication_blocked{reason="fenced"}', firing: 1+0x6, silent: 0+0x6}
- alert: ReplicaUnreachable
  at: 16
  series:
    - {name: 'tradepost_replication_peer_age_seconds{peer_site="lisbon"}', firing: 40+0x16}
    - {name: 'tradepost_raft_is_leader', firing: 1+0x16}
    - {name: 'tradepost_replication_peer_age_seconds{instance="b",peer_site="lisbon"}', firing: 40+0x16, silent: 20+0x16}
- alert: ReplicaUnreachable # without a leader, NoLeader reports the cause
  at: 16
  series:
    - {name: 'tradepost_replication_peer_age_seconds{peer_site="lisbon"}', firing: 40+0x16}
    - {name: 'tradepost_raft_is_leader', firing: 1+0x16, silent: 0+0x16}
- alert: SyncStalled # a stall that ends is no alert, and neither is a long catch-up
  at: 6
  series:
    - {name: 'tradepost_sync_state{peer="4",peer_site="lisbon",state="stalled"}', firing: 1+0x6, silent: 1 1 1 0 0 0 0}
    - {name: 'tradepost_sync_state{peer="5",peer_site="porto",state="catching_up"}', firing: 1+0x6}
- alert: OutboxStuck
  at: 6
  series:
    - {name: 'tradepost_outbox_oldest_age_seconds', firing: 400+0x6}
    - {name: 'tradepost_replication_lag_seconds', firing: 5+0x6, silent: 400+0x6}
- alert: SiteOffline
  at: 1
  series:
    - {name: 'tradepost_outbox_oldest_age_seconds', firing: 1000+0x1, silent: 800+0x1}
- alert: OutboxOld
  at: 1
  series:
    - {name: 'tradepost_outbox_oldest_age_seconds', firing: 30000+0x1, silent: 28000+0x1}
- alert: OutboxOld # the node cannot be scraped, and then returns with an empty outbox
  at: 10
  series:
    - {name: 'tradepost_outbox_oldest_age_seconds', firing: 30000 30000 stale, silent: 30000 30000 stale _x6 0 0}
    - {name: 'up', firing: 1 1 0+0x8, silent: 1 1 0+0x6 1 1}
- alert: OutboxFillingDisk
  at: 32
  series:
    - {name: 'tradepost_outbox_bytes', firing: 0+1000x32, silent: 0+500x32}
    - {name: 'tradepost_disk_free_bytes', firing: 1000000+0x32}
- alert: OutboxFillingDisk # an import that has finished is not a trend
  at: 40
  series:
    - {name: 'tradepost_outbox_bytes', firing: 0+1000x40, silent: 0+20000x10 200000+0x29}
    - {name: 'tradepost_disk_free_bytes', firing: 1000000+0x40}
- alert: ConflictsRising
  at: 300
  series:
    - {name: 'tradepost_conflicts_total{rule="conflict"}', firing: 0+1x200 220+20x99, silent: 0+20x300}
- alert: PeerRefused
  at: 3
  series:
    - {name: 'tradepost_replication_refused_total{reason="forbidden"}', firing: 0+1x3, silent: 0+0x3}
    - {name: 'tradepost_replication_refused_total{reason="timeout"}', firing: 0+1x3}
- alert: Overloaded
  at: 21
  series:
    - {name: 'tradepost_replication_refused_total{reason="unavailable"}', firing: 0+90x21, silent: 0+30x21}
- alert: MastersDiverged
  at: 3
  series:
    - {name: 'tradepost_state_hash_mismatch_total', firing: 0 0 1 1}
    - {name: 'tradepost_node_info{role="master"}', firing: 1+0x3, silent: _}
- alert: StateDiverged
  at: 3
  series:
    - {name: 'tradepost_state_hash_mismatch_total', firing: 0 0 1 1}
    - {name: 'tradepost_node_info{role="replica"}', firing: 1+0x3, silent: _}
    - {name: 'tradepost_node_info{role="master"}', firing: _, silent: 1 1 1 stale} # a master that diverged exits
- alert: RepairFailing
  at: 3
  series:
    - {name: 'tradepost_state_repair_failures_total', firing: 0 0 1 1, silent: 1 1 1 1}
- alert: RepairPending
  at: 6
  series:
    - {name: 'tradepost_state_diverged_age_seconds', firing: 1000+0x6, silent: 800+0x6}
- alert: CorruptionDetected
  at: 3
  series:
    - {name: 'tradepost_store_damage_total{db="base"}', firing: 0 0 1 1, silent: 1 1 1 1}
- alert: FileCorrupt
  at: 3
  series:
    - {name: 'tradepost_file_damage_total', firing: 0 0 1 1, silent: 1 1 1 1}
- alert: SyncFailed
  at: 3
  series:
    - {name: 'tradepost_store_sync_failures_total{db="base"}', firing: 0 0 1 1, silent: 1 1 1 1}
- alert: SyncFailed
  at: 1
  series:
    - {name: 'tradepost_store_sync_failed{db="base"}', firing: 1+0x1, silent: 0+0x1}
- alert: ScrubOld
  at: 61
  series:
    - {name: 'tradepost_scrub_round_timestamp_seconds{db="base"}', firing: -345600+0x61, silent: -172800+0x61}
- alert: MirrorBehind
  at: 6
  series:
    - {name: 'tradepost_mirror_lag_seconds', firing: 700+60x6, silent: 1+0x6}
- alert: BackupOld
  at: 16
  series:
    - {name: 'tradepost_backup_timestamp_seconds', firing: -172800+0x16, silent: -86400+0x16}
- alert: BackupMissed
  at: 16
  series:
    - {name: 'tradepost_backup_last_success_timestamp_seconds{target="s3"}', firing: -8000+0x16, silent: -4000+0x16}
    - {name: 'tradepost_backup_interval_seconds{target="s3"}', firing: 3600+0x16}
- alert: BackupMissed # the only master with the target dies, or its target is removed
  at: 140
  series:
    - {name: 'tradepost_backup_last_success_timestamp_seconds{target="s3"}', firing: 0 0 stale}
    - {name: 'tradepost_backup_interval_seconds{target="s3"}', firing: 3600 3600 stale}
    - {name: 'up', firing: 1 1 0+0x138, silent: 1+0x140}
- alert: DrillOld
  at: 61
  series:
    - {name: 'tradepost_backup_drill_last_success_timestamp_seconds{target="s3"}', firing: -3110400+0x61, silent: -2937600+0x61}
- alert: RestoreRunning
  at: 31
  series:
    - {name: 'tradepost_replication_timeline_switch', firing: 1+0x31, silent: 1+0x20 0+0x10}
- alert: RestoreLostEdits
  at: 3
  series:
    - {name: 'tradepost_restore_lost_edits_total', firing: 0 0 1 1, silent: 1 1 1 1}
- alert: RelayLagging
  at: 6
  series:
    - {name: 'tradepost_replication_lag_seconds', firing: 70+0x6}
    - {name: 'tradepost_relay_sessions', firing: 2+0x6, silent: 0+0x6}
    - {name: 'tradepost_node_info{role="replica"}', firing: 1+0x6}
    - {name: 'tradepost_raft_is_leader{instance="b"}', firing: 1+0x6}
- alert: RelayUnavailable
  at: 11
  series:
    - {name: 'tradepost_relay_unavailable', firing: 1+0x11, silent: 0+0x11}
- alert: UpstreamFlaps
  at: 6
  series:
    - {name: 'tradepost_upstream_changes_total{reason="nearer"}', firing: 0+1x6, silent: 0 1 1 2 2 2 2}
- alert: PeerRTTShift # a probe every 4 hours; single slow ones are no shift
  at: 1560
  series:
    - {name: 'tradepost_wan_rtt_seconds_sum{peer_site="lisbon",proto="tcp"}', firing: 1+0x239 2+0x239 3+0x239 4+0x239 5+0x239 8+0x239 11+0x239 14+0x239, silent: 1+0x239 2+0x239 3+0x239 4+0x239 5+0x239 8+0x239 9+0x239 12+0x239}
    - {name: 'tradepost_wan_rtt_seconds_count{peer_site="lisbon",proto="tcp"}', firing: 10+0x239 20+0x239 30+0x239 40+0x239 50+0x239 60+0x239 70+0x239 80+0x239}
- alert: PeerRTTShift # in a large fleet the next probe is hours away
  at: 1320
  series:
    - {name: 'tradepost_wan_rtt_seconds_sum{peer_site="lisbon",proto="tcp"}', firing: 1+0x239 2+0x239 3+0x239 4+0x239 7+0x479, silent: 3+0x239 6+0x239 9+0x239 12+0x239 15+0x479}
    - {name: 'tradepost_wan_rtt_seconds_count{peer_site="lisbon",proto="tcp"}', firing: 10+0x239 20+0x239 30+0x239 40+0x239 50+0x479}
- alert: WANPacketLoss
  at: 301
  series:
    - {name: 'tradepost_wan_loss_ratio{peer_site="lisbon",proto="tcp"}', firing: 0.1+0x301, silent: 0.02+0x301}
- alert: WANPacketLoss
  at: 301
  series:
    - {name: 'tradepost_wan_loss_ratio{peer_site="lisbon",proto="tcp"}', firing: 0.9+0x301, silent: 1+0x301}
- alert: ApplyPaused
  at: 31
  series:
    - {name: 'tradepost_placement_paused', firing: 1+0x31, silent: 1+0x20 0+0x10}
- alert: LayoutDrift
  at: 361
  series:
    - {name: 'tradepost_placement_layout_drift', firing: 1+0x361, silent: 1+0x300 0+0x60}
- alert: PlanMissesLatency
  at: 61
  series:
    - {name: 'tradepost_placement_measured_latency_seconds{role="application",percentile="95"}', firing: 0.1+0x61, silent: 0.06+0x61}
    - {name: 'tradepost_placement_predicted_latency_seconds{role="application",percentile="95"}', firing: 0.04+0x61}
- alert: AuditBroken
  at: 2
  series:
    - {name: 'tradepost_audit_late_seconds', firing: 20+0x2, silent: 1+0x2}
- alert: AuditBroken
  at: 3
  series:
    - {name: 'tradepost_audit_append_failures_total', firing: 0 1 2 3, silent: 0 1 2 2}
- alert: AuditBroken
  at: 2
  series:
    - {name: 'tradepost_audit_checkpoint_age_seconds', firing: 700+0x2, silent: 0 9000 0}
- alert: AuditDamaged
  at: 1
  series:
    - {name: 'tradepost_audit_damaged', firing: 1+0x1, silent: 0+0x1}
- alert: LeaseRefused
  at: 3
  series:
    - {name: 'tradepost_leases_refused_total{code="auth/lease_invalid"}', firing: 0 0 1 1, silent: 1 1 1 1}
- alert: UserBlockedByReadQuota
  at: 3
  series:
    - {name: 'tradepost_access_anomalies_total{verdict="block"}', firing: 0+1x3, silent: 0+0x3}
    - {name: 'tradepost_access_anomalies_total{verdict="alert"}', firing: 0+1x3}
- alert: BulkRead
  at: 3
  series:
    - {name: 'tradepost_bulk_read_blocked_total{actor_kind="user"}', firing: 0+10x3, silent: 0+1x3}
- alert: AuditInconsistent
  at: 3
  series:
    - {name: 'tradepost_audit_inconsistencies_total', firing: 0 0 1 1, silent: 1 1 1 1}
- alert: PasswordGuessing
  at: 5
  series:
    - {name: 'tradepost_sign_ins_total{outcome="unauthorized"}', firing: 0+30x5, silent: 0+3x5}
    - {name: 'tradepost_sign_ins_total{outcome="success"}', firing: 0+100x5}
- alert: AvailabilityFastBurn
  at: 10
  series:
    - {name: 'tradepost_http_requests_total{kind="read",code_class="2xx"}', firing: 0+1000x10}
    - {name: 'tradepost_http_requests_total{kind="read",code_class="5xx"}', firing: 0+20x10, silent: 0+5x10}
# Too few reads to say anything.
- alert: AvailabilityFastBurn
  at: 10
  series:
    - {name: 'tradepost_http_requests_total{kind="read",code_class="2xx"}', firing: 0+50x10, silent: 0+5x10}
    - {name: 'tradepost_http_requests_total{kind="read",code_class="5xx"}', firing: 0+10x10, silent: 0+1x10}
# It is over, though the long windows still show it.
- alert: AvailabilityFastBurn
  at: 50
  series:
    - {name: 'tradepost_http_requests_total{kind="read",code_class="2xx"}', firing: 0+1000x50}
    - {name: 'tradepost_http_requests_total{kind="read",code_class="5xx"}', firing: 0+8x50, silent: 0+500x10 5000+0x39}
- alert: AvailabilitySlowBurn
  at: 62
  series:
    - {name: 'tradepost_http_requests_total{kind="read",code_class="2xx"}', firing: 0+1000x62}
    - {name: 'tradepost_http_requests_total{kind="read",code_class="5xx"}', firing: 0+2x62, silent: 0+0.5x62}
- alert: LatencyFastBurn
  at: 10
  series:
    - {name: 'tradepost_query_duration_seconds_bucket{kind="list",le="0.1"}', firing: 0+800x10, silent: 0+950x10}
    - {name: 'tradepost_query_duration_seconds_count{kind="list"}', firing: 0+1000x10}
- alert: LatencySlowBurn
  at: 62
  series:
    - {name: 'tradepost_query_duration_seconds_bucket{kind="list",le="0.1"}', firing: 0+980x62, silent: 0+995x62}
    - {name: 'tradepost_query_duration_seconds_count{kind="list"}', firing: 0+1000x62}
- alert: FreshnessFastBurn
  at: 10
  series:
    - {name: 'tradepost_read_staleness_seconds_bucket{consistency="bounded",le="15"}', firing: 0+800x10, silent: 0+950x10}
    - {name: 'tradepost_read_staleness_seconds_count{consistency="bounded"}', firing: 0+1000x10}
    - {name: 'tradepost_read_bounded_rejected_total', firing: 0+1x10}
- alert: FreshnessSlowBurn
  at: 62
  series:
    - {name: 'tradepost_read_staleness_seconds_bucket{consistency="bounded",le="15.0"}', firing: 0+980x62, silent: 0+995x62}
    - {name: 'tradepost_read_staleness_seconds_count{consistency="bounded"}', firing: 0+1000x62}
    - {name: 'tradepost_read_bounded_rejected_total', firing: 0+1x62}
- alert: ShippingFastBurn
  at: 10
  series:
    - {name: 'tradepost_outbox_ship_duration_seconds_bucket{wan="online",le="10"}', firing: 0+800x10, silent: 0+950x10}
    - {name: 'tradepost_outbox_ship_duration_seconds_count{wan="online"}', firing: 0+1000x10}
    - {name: 'tradepost_outbox_ship_duration_seconds_count{wan="offline"}', firing: 0+1000x10}
- alert: ShippingSlowBurn
  at: 62
  series:
    - {name: 'tradepost_outbox_ship_duration_seconds_bucket{wan="online",le="10.0"}', firing: 0+980x62, silent: 0+995x62}
    - {name: 'tradepost_outbox_ship_duration_seconds_count{wan="online"}', firing: 0+1000x62}
    - {name: 'tradepost_outbox_ship_duration_seconds_count{wan="offline"}', firing: 0+1000x62}
- alert: NodeUnavailable
  at: 2
  series:
    - {name: 'tradepost_node_problem{peer="4",peer_site="lisbon",code="disk_full"}', firing: 2+0x2, silent: _}
    - {name: 'tradepost_node_problem{peer="4",peer_site="lisbon",code="drained"}', firing: 2+0x2}
- alert: NodeProblem
  at: 16
  series:
    - {name: 'tradepost_node_problem{peer="4",peer_site="lisbon",code="clock_wrong"}', firing: 1+0x16, silent: _}
    - {name: 'tradepost_node_problem{peer="4",peer_site="lisbon",code="offline"}', firing: 1+0x16}
- alert: NodeOutOfService
  at: 361
  series:
    - {name: 'tradepost_node_problem{peer="4",peer_site="lisbon",code="drained"}', firing: 2+0x361, silent: _}
- alert: RequestsSlow
  at: 16
  series:
    - {name: 'tradepost_node_request_latency_seconds{peer="4",peer_site="lisbon",percentile="50"}', firing: 0.8+0x16, silent: 0.01+0x16}
- alert: MetricsKeyExpiring
  at: 6
  series:
    - {name: 'tradepost_metrics_key_expiry_timestamp_seconds{account="prometheus"}', firing: 86400+0x6, silent: 9000000+0x6}
- alert: MasterNotScraped
  at: 16
  series:
    - {name: 'tradepost_node_health{peer="1",peer_role="master"}', firing: 0+0x16}
    - {name: 'tradepost_node_health{peer="2",peer_role="master"}', firing: 0+0x16, silent: _}
    - {name: 'up{instance="b"}', firing: 1+0x16}
- alert: ReplicaLagging
  at: 11
  series:
    - {name: 'tradepost_node_lag_seconds{peer="4",peer_site="lisbon",peer_role="replica"}', firing: 1000+0x11, silent: 5+0x11}
- alert: RoundTripHigh
  at: 61
  series:
    - {name: 'tradepost_node_rtt_seconds{peer="4",peer_site="lisbon"}', firing: 4+0x61, silent: 0.7+0x61}
- alert: HostUnavailable
  at: 2
  series:
    - {name: 'tradepost_host_problem{code="disk_full"}', firing: 2+0x2, silent: _}
- alert: HostProblem
  at: 16
  series:
    - {name: 'tradepost_host_problem{code="web_cert_failed"}', firing: 1+0x16, silent: _}
- alert: OrgFailed
  at: 2
  series:
    - {name: 'tradepost_org_state{org="acme",state="failed"}', firing: 1+0x2, silent: _}
- alert: OrgAutoSuspended
  at: 2
  series:
    - {name: 'tradepost_org_auto_suspended{org="acme"}', firing: 1+0x2, silent: 0+0x2}
- alert: OrgUnavailable
  at: 3
  series:
    - {name: 'tradepost_org_problem{org="acme",code="no_leader"}', firing: 2+0x3, silent: _}
- alert: OrgProblem
  at: 16
  series:
    - {name: 'tradepost_org_problem{org="acme",code="cert_expiring"}', firing: 1+0x16, silent: _}
- alert: OrgBackupFailing
  at: 16
  series:
    - {name: 'tradepost_org_backup_failing{org="acme"}', firing: 1+0x16, silent: 0+0x16}
- alert: OrgBackupLate
  at: 31
  series:
    - {name: 'tradepost_org_backup_age_seconds{org="acme"}', firing: 8000+0x31, silent: 4000+0x31}
    - {name: 'tradepost_org_backup_interval_seconds{org="acme"}', firing: 3600+0x31}
- alert: OrgNearQuota
  at: 16
  series:
    - {name: 'tradepost_org_usage{org="acme",resource="users"}', firing: 19+0x16}
    - {name: 'tradepost_org_quota{org="acme",resource="users"}', firing: 20+0x16, silent: 0+0x16}
- alert: OrgRateLimited
  at: 16
  series:
    - {name: 'tradepost_org_requests_total{org="acme",result="rate_limited"}', firing: 0+600x16, silent: 0+0x16}
- alert: OrgBranchUnreachable
  at: 16
  series:
    - {name: 'tradepost_org_branch_problem{org="acme",site="lisbon",code="unreachable"}', firing: 2+0x16, silent: _}
- alert: OrgBranchProblem
  at: 16
  series:
    - {name: 'tradepost_org_branch_problem{org="acme",site="lisbon",code="disk_full"}', firing: 2+0x16, silent: _}
- alert: OrgBranchCertExpiry
  at: 16
  series:
    - {name: 'tradepost_org_branch_cert_expiry_timestamp_seconds{org="acme",site="lisbon"}', firing: 86400+0x16, silent: 9000000+0x16}
