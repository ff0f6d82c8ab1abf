# Written by TestLive from what nodes register.
- name: tradepost_async_job_duration_seconds
  type: histogram
  labels: [result]
  roles: [master, replica]
  help: How long jobs had run when they came to rest, by their state then.
- name: tradepost_async_jobs
  type: gauge
  labels: [state]
  roles: [master, replica]
  help: Jobs that this node keeps.
- name: tradepost_audit_append_failures_total
  type: counter
  labels: []
  roles: [master, replica]
  help: Writes of the witness that the disk did not take.
- name: tradepost_audit_bytes_total
  type: counter
  labels: []
  roles: [master, replica]
  help: Bytes of these entries.
- name: tradepost_audit_checkpoint_age_seconds
  type: gauge
  labels: []
  roles: [master, replica]
  help: Age of the last signed checkpoint of the witness; 0 while it covers every entry.
- name: tradepost_audit_damaged
  type: gauge
  labels: []
  roles: [master, replica]
  help: Damaged logs of the witness that were put aside and are still there.
- name: tradepost_audit_entries_total
  type: counter
  labels: []
  roles: [master, replica]
  help: Entries of the witness that are on the disk.
- name: tradepost_audit_late_seconds
  type: gauge
  labels: []
  roles: [master, replica]
  help: How long the oldest entry has been waiting for the disk. After a minute nothing is shown any more.
- name: tradepost_audit_unshipped_entries
  type: gauge
  labels: []
  roles: [master, replica]
  help: Entries of the witness behind the last head that this node has announced to the others.
- name: tradepost_audit_witness_failures_total
  type: counter
  labels: []
  roles: [master]
  help: Heads of a witness that contradict one which its node announced before.
- name: tradepost_auth_attempts_total
  type: counter
  labels: [method, result]
  roles: [master]
  help: Attempts to join or to open a session, by how they ended.
- name: tradepost_authz_denied_total
  type: counter
  labels: [rule]
  roles: [master, replica]
  help: Requests answered with 401 or 403, by the code of the error.
- name: tradepost_autopilot_failure_tolerance
  type: gauge
  labels: []
  roles: [master]
  help: Voters that may still fail before nothing is decided; only the leader tells.
- name: tradepost_autopilot_healthy
  type: gauge
  labels: []
  roles: [master]
  help: 1 if every master keeps up with the leader; only the leader tells.
- name: tradepost_backup_archived_index
  type: gauge
  labels: [target]
  roles: [master]
  help: The Rev up to which the newest backup in the target holds everything.
- name: tradepost_backup_drill_last_success_timestamp_seconds
  type: gauge
  labels: [target]
  roles: [master]
  help: 'When a backup of the target last passed a drill, in Unix seconds; 0: never.'
- name: tradepost_backup_failures_total
  type: counter
  labels: [target]
  roles: [master]
  help: Attempts to list, make, announce or prune backups that have failed.
- name: tradepost_backup_interval_seconds
  type: gauge
  labels: [target]
  roles: [master]
  help: Time between two scheduled backups.
- name: tradepost_backup_last_success_timestamp_seconds
  type: gauge
  labels: [target]
  roles: [master]
  help: 'When the newest backup in the target was taken, in Unix seconds; 0: none is known.'
- name: tradepost_backup_recoverable_window_seconds
  type: gauge
  labels: [target]
  roles: [master]
  help: Time from the oldest backup in the target to the newest.
- name: tradepost_backup_timestamp_seconds
  type: gauge
  labels: []
  roles: [master]
  help: 'When the last announced backup was taken, in Unix seconds; 0: never.'
- name: tradepost_breakglass_active
  type: gauge
  labels: []
  roles: [master, replica]
  help: Emergencies in which somebody has a further role now.
- name: tradepost_build_info
  type: gauge
  labels: [goversion, version]
  roles: [master, replica]
  help: Which build this is; always 1.
- name: tradepost_bulk_read_blocked_total
  type: counter
  labels: [actor_kind]
  roles: [master, replica]
  help: Answers held back because their reader has seen too many records.
- name: tradepost_cert_expiry_timestamp_seconds
  type: gauge
  labels: [kind]
  roles: [master, replica]
  help: 'When a certificate ends, Unix time: that of the node, of the cluster''s ca, and of the web port.'
- name: tradepost_clock_offset_seconds
  type: gauge
  labels: []
  roles: [replica]
  help: How far the master's clock is ahead of this node's, as measured last.
- name: tradepost_conflict_unresolved
  type: gauge
  labels: []
  roles: [master]
  help: Entries of the attention list that wait for a person.
- name: tradepost_conflicts_total
  type: counter
  labels: [entity, rule]
  roles: [master]
  help: Edits that met another one, by what became of them.
- name: tradepost_connector_tokens
  type: gauge
  labels: [state]
  roles: [master, replica]
  help: Connectors, by whether their token is active, stopped or ended.
- name: tradepost_connectors_refused_total
  type: counter
  labels: [reason]
  roles: [master, replica]
  help: Requests with the token of a connector that was not served, by why.
- name: tradepost_decisions_panicked_total
  type: counter
  labels: []
  roles: [master]
  help: Edits rejected because judging them failed.
- name: tradepost_discovery_refused_total
  type: counter
  labels: [role]
  roles: [master, replica]
  help: 'Requests of clients that were sent elsewhere: the node is drained or restarts, or the role is off.'
- name: tradepost_discovery_requests_total
  type: counter
  labels: [role]
  roles: [master, replica]
  help: Questions for the nearest nodes that were answered.
- name: tradepost_disk_free_bytes
  type: gauge
  labels: []
  roles: [master, replica]
  help: Room on the file system of the node's directory.
- name: tradepost_export_rows_total
  type: counter
  labels: [actor_kind]
  roles: [master, replica]
  help: Records that have left in exports.
- name: tradepost_feature_level
  type: gauge
  labels: []
  roles: [master]
  help: The level of decision logic that the masters have activated.
- name: tradepost_field_key_age_seconds
  type: gauge
  labels: []
  roles: [master, replica]
  help: How long the key of sealed fields has been in force; absent at a node that has none.
- name: tradepost_files_distrusted_total
  type: counter
  labels: []
  roles: [master]
  help: Times this master found its files damaged or different from the others', and stopped.
- name: tradepost_gossip_decrypt_failures_total
  type: counter
  labels: []
  roles: [master, replica]
  help: Packets and streams that were not encrypted with the cluster's key.
- name: tradepost_gossip_health_score
  type: gauge
  labels: []
  roles: [master, replica]
  help: How badly this node keeps up with gossip; 0 is well.
- name: tradepost_gossip_key_age_seconds
  type: gauge
  labels: []
  roles: [master, replica]
  help: 'How long the key of gossip is in force. A new one comes once a month; 0: it is that with which the node joined.'
- name: tradepost_gossip_members
  type: gauge
  labels: [state]
  roles: [master, replica]
  help: Nodes that gossip knows.
- name: tradepost_gossip_msgs_total
  type: counter
  labels: [kind]
  roles: [master, replica]
  help: 'What gossip has learnt: that a node is alive, suspect or dead, or the ack of a probe.'
- name: tradepost_http_request_duration_seconds
  type: histogram
  labels: [code_class, method, role, route]
  roles: [master, replica]
  help: Time to answer a request; a route is there once it was asked for.
- name: tradepost_http_request_size_bytes
  type: histogram
  labels: []
  roles: [master, replica]
  help: Size of request bodies.
- name: tradepost_http_requests_in_flight
  type: gauge
  labels: []
  roles: [master, replica]
  help: Requests being answered now, streams included.
- name: tradepost_http_requests_total
  type: counter
  labels: [code_class, kind]
  roles: [master, replica]
  help: 'Requests answered, by kind: a read or a write of people and programs, or other (probes, pages, administration, clients sent to another node).'
- name: tradepost_insider_findings_total
  type: counter
  labels: [verdict]
  roles: [master, replica]
  help: People and connectors that saw unusually many records, by what became of it; once an hour each.
- name: tradepost_lease_seconds
  type: gauge
  labels: []
  roles: [replica]
  help: How long this node's people may be judged by the rights it has without news from a master. Below 0 it is read-only.
- name: tradepost_leases_refused_total
  type: counter
  labels: [code]
  roles: [replica]
  help: 'Leases that this node did not take: forged, old or ended.'
- name: tradepost_load_refused_total
  type: counter
  labels: [who]
  roles: [master, replica]
  help: Requests refused because who asked had given the node too much to do.
- name: tradepost_node_drained
  type: gauge
  labels: []
  roles: [master, replica]
  help: 1 from a drain of the node until it is resumed.
- name: tradepost_node_frozen
  type: gauge
  labels: [peer_site]
  roles: [master]
  help: 1 while the edits of a site's replica are refused because its history forked.
- name: tradepost_node_info
  type: gauge
  labels: [node, role, site]
  roles: [master, replica]
  help: Which node this is, to join with other metrics by instance; always 1.
- name: tradepost_node_serving
  type: gauge
  labels: [role]
  roles: [master, replica]
  help: 1 if the node serves clients of the role.
- name: tradepost_nodes_frozen_total
  type: counter
  labels: []
  roles: [master]
  help: Nodes whose history was found to have forked.
- name: tradepost_outbox_bytes
  type: gauge
  labels: []
  roles: [replica]
  help: Bytes of the Mutations that no master has decided.
- name: tradepost_outbox_depth
  type: gauge
  labels: []
  roles: [replica]
  help: Mutations that no master has decided.
- name: tradepost_outbox_oldest_age_seconds
  type: gauge
  labels: []
  roles: [replica]
  help: Age of the oldest Mutation that no master has decided.
- name: tradepost_outbox_parked
  type: gauge
  labels: []
  roles: [replica]
  help: Edits of this node that are parked until a person decides.
- name: tradepost_outbox_rejected_total
  type: counter
  labels: [reason]
  roles: [replica]
  help: Mutations a master rejected.
- name: tradepost_outbox_ship_duration_seconds
  type: histogram
  labels: [line]
  roles: [replica]
  help: From the local acknowledgement to the master's log, by whether the line was up or down in between.
- name: tradepost_outbox_shipped_total
  type: counter
  labels: []
  roles: [replica]
  help: Mutations a master has taken into its log.
- name: tradepost_placement_gap_ratio
  type: gauge
  labels: []
  roles: [master]
  help: 'By how much the applied plan may be worse than the best; 0: it is proved best.'
- name: tradepost_placement_layout_drift
  type: gauge
  labels: []
  roles: [master]
  help: Differences between the fleet and the applied plan.
- name: tradepost_placement_measured_latency_seconds
  type: gauge
  labels: [percentile, role]
  roles: [master]
  help: Round trip from the plan's clients to the nodes that serve them, as far as it is measured, weighed by demand.
- name: tradepost_placement_paused
  type: gauge
  labels: []
  roles: [master]
  help: 1 while a rollout is paused because its next step would not be safe.
- name: tradepost_placement_predicted_latency_seconds
  type: gauge
  labels: [percentile, role]
  roles: [master]
  help: Round trip from clients to their nodes that the applied plan has predicted, weighed by demand.
- name: tradepost_portal_sign_ins_total
  type: counter
  labels: [outcome, way]
  roles: [master, replica]
  help: Tries of customers to sign in.
- name: tradepost_protocol_version_active
  type: gauge
  labels: []
  roles: [master, replica]
  help: The newest version of the protocol that this node speaks.
- name: tradepost_query_duration_seconds
  type: histogram
  labels: [kind, source]
  roles: [master, replica]
  help: Time to answer a query, by kind and by whether pending edits lay over the base.
- name: tradepost_query_rows_scanned
  type: histogram
  labels: [kind]
  roles: [master, replica]
  help: Records and index rows a query looked at.
- name: tradepost_raft_append_rpc_duration_seconds
  type: histogram
  labels: [peer]
  roles: [master]
  help: 'From sending entries to a follower to its answer: a round trip and its fsync.'
- name: tradepost_raft_commit_duration_seconds
  type: histogram
  labels: []
  roles: [master]
  help: From proposing an entry to its outcome.
- name: tradepost_raft_fsm_apply_duration_seconds
  type: histogram
  labels: []
  roles: [master]
  help: Evaluation of a batch of entries.
- name: tradepost_raft_has_leader
  type: gauge
  labels: []
  roles: [master]
  help: 1 if this master knows who leads.
- name: tradepost_raft_is_leader
  type: gauge
  labels: []
  roles: [master]
  help: 1 if this master leads.
- name: tradepost_raft_leader_changes_total
  type: counter
  labels: []
  roles: [master]
  help: Leaders found or lost.
- name: tradepost_raft_leader_last_contact_seconds
  type: gauge
  labels: []
  roles: [master]
  help: 'How long ago this master heard from a leader; 0 at the leader, +Inf: not since this process started.'
- name: tradepost_raft_log_append_duration_seconds
  type: histogram
  labels: []
  roles: [master]
  help: An append to the Raft log, with its fsync.
- name: tradepost_raft_log_entries
  type: gauge
  labels: []
  roles: [master]
  help: Entries that the Raft log holds.
- name: tradepost_raft_log_verified_total
  type: counter
  labels: []
  roles: [master]
  help: Ranges of the Raft log that were read back and are as the leader wrote them.
- name: tradepost_raft_peer_lag_entries
  type: gauge
  labels: [peer]
  roles: [master]
  help: Entries of the leader's log that a follower has not confirmed; at the leader only.
- name: tradepost_raft_snapshot_age_seconds
  type: gauge
  labels: []
  roles: [master]
  help: How long ago a snapshot was taken or received, or this process started.
- name: tradepost_raft_snapshot_duration_seconds
  type: histogram
  labels: [op]
  roles: [master]
  help: A snapshot taken, sent or received.
- name: tradepost_raft_term
  type: gauge
  labels: []
  roles: [master]
  help: Raft's current term.
- name: tradepost_read_bounded_rejected_total
  type: counter
  labels: []
  roles: [master, replica]
  help: Bounded reads refused because this node was too far behind.
- name: tradepost_read_staleness_seconds
  type: histogram
  labels: [consistency]
  roles: [master, replica]
  help: Age of the state a read was answered from.
- name: tradepost_records
  type: gauge
  labels: [entity]
  roles: [master, replica]
  help: Live records that this node holds of the main stock entities.
- name: tradepost_records_read_total
  type: counter
  labels: [actor_kind]
  roles: [master, replica]
  help: Records that answers have shown, as the witness has them.
- name: tradepost_relay_bytes_total
  type: counter
  labels: [dir, peer_site]
  roles: [replica]
  help: Compressed bytes of the sessions that this relay serves, without TLS.
- name: tradepost_relay_handshakes_total
  type: counter
  labels: [result]
  roles: [replica]
  help: Nodes that came to this relay, by what it answered.
- name: tradepost_relay_items_total
  type: counter
  labels: [kind]
  roles: [replica]
  help: Records that this relay sent to the nodes it serves.
- name: tradepost_relay_sessions
  type: gauge
  labels: []
  roles: [replica]
  help: Nodes that this relay serves.
- name: tradepost_relay_trouble
  type: gauge
  labels: []
  roles: [replica]
  help: '1 if this relay can serve nobody: it has no data, no way up, or a base that is being repaired.'
- name: tradepost_replication_applied_index
  type: gauge
  labels: []
  roles: [master, replica]
  help: The last Rev committed here.
- name: tradepost_replication_blocked
  type: gauge
  labels: [reason]
  roles: [replica]
  help: 1 while the masters turn this node away until a person decides, by why.
- name: tradepost_replication_bytes_total
  type: counter
  labels: [dir, peer_site]
  roles: [master, replica]
  help: Compressed bytes of sessions, without TLS.
- name: tradepost_replication_epoch
  type: gauge
  labels: []
  roles: [master, replica]
  help: The Timeline that this node is in; it changes when the masters are restored.
- name: tradepost_replication_items_total
  type: counter
  labels: [kind]
  roles: [master]
  help: Records sent to replicas.
- name: tradepost_replication_lag_entries
  type: gauge
  labels: []
  roles: [master, replica]
  help: Revs between the leader's head and this node's.
- name: tradepost_replication_lag_seconds
  type: gauge
  labels: []
  roles: [master, replica]
  help: 'How long ago this node was known to be where the leader was; +Inf: not since this process started.'
- name: tradepost_replication_moving
  type: gauge
  labels: []
  roles: [replica]
  help: 1 while the base goes over to restored masters and readers are shown what was before.
- name: tradepost_replication_peer_age_seconds
  type: gauge
  labels: [peer_site]
  roles: [master]
  help: 'How long ago any master heard of a site''s replica, itself or through a relay; +Inf: never.'
- name: tradepost_replication_peer_lag_entries
  type: gauge
  labels: [peer_site]
  roles: [master]
  help: Revs between this master's head and the Cursor that a site's replica told last, to whichever master or relay.
- name: tradepost_replication_refused_total
  type: counter
  labels: [reason]
  roles: [master, replica]
  help: Replicas refused, and frames of theirs that were, by the code of the reason.
- name: tradepost_replication_repairs_total
  type: counter
  labels: [result]
  roles: [master]
  help: Repairs that replicas asked for, answered, and territories refused in them.
- name: tradepost_replication_resync_total
  type: counter
  labels: [reason]
  roles: [replica]
  help: Times records were asked for again.
- name: tradepost_replication_sessions
  type: gauge
  labels: []
  roles: [master]
  help: Replicas connected to this master.
- name: tradepost_report_duration_seconds
  type: histogram
  labels: []
  roles: [master, replica]
  help: Time to answer a report.
- name: tradepost_restore_lost_edits_total
  type: counter
  labels: []
  roles: [replica]
  help: Edits held here that the restored masters lack and no node will send again.
- name: tradepost_scrub_round_timestamp_seconds
  type: gauge
  labels: [db]
  roles: [master, replica]
  help: When the scrub had last read the whole file, or began to, Unix time.
- name: tradepost_sessions_active
  type: gauge
  labels: []
  roles: [master, replica]
  help: Sessions of users who are signed in here.
- name: tradepost_sign_ins_total
  type: counter
  labels: [outcome, way]
  roles: [master, replica]
  help: Tries to sign in or to confirm who one is.
- name: tradepost_state_hash_mismatch_total
  type: counter
  labels: []
  roles: [master, replica]
  help: 'Comparisons in which states differed: among the masters, or a replica''s from theirs.'
- name: tradepost_state_incurable_total
  type: counter
  labels: []
  roles: [replica]
  help: Times repairs did not make a territory the masters'.
- name: tradepost_state_repaired_buckets_total
  type: counter
  labels: []
  roles: [replica]
  help: Buckets of territories that were fetched again in repairs.
- name: tradepost_state_repaired_records_total
  type: counter
  labels: []
  roles: [replica]
  help: Records that repairs changed, added or removed.
- name: tradepost_state_repaired_total
  type: counter
  labels: []
  roles: [replica]
  help: Territories repaired.
- name: tradepost_state_suspect_age_seconds
  type: gauge
  labels: []
  roles: [replica]
  help: For how long the first of them has been suspect.
- name: tradepost_state_suspect_seconds_total
  type: counter
  labels: []
  roles: [replica]
  help: Time from suspicion to cure, of all territories repaired.
- name: tradepost_state_suspect_territories
  type: gauge
  labels: []
  roles: [replica]
  help: Territories that are not known to be the masters' and wait for a repair.
- name: tradepost_state_verified_index
  type: gauge
  labels: []
  roles: [replica]
  help: The last Rev at which all digests were the master's.
- name: tradepost_store_commit_duration_seconds
  type: histogram
  labels: [db]
  roles: [master, replica]
  help: 'Of a bbolt transaction: writing and syncing.'
- name: tradepost_store_damage_total
  type: counter
  labels: [db]
  roles: [replica]
  help: 'Findings of the scrub, of readers and of writers: stored bytes that cannot be right.'
- name: tradepost_store_free_pages
  type: gauge
  labels: [db]
  roles: [master, replica]
  help: Pages that can be reused.
- name: tradepost_store_freelist_bytes
  type: gauge
  labels: [db]
  roles: [master, replica]
  help: Size of the list of free pages.
- name: tradepost_store_fsync_duration_seconds
  type: histogram
  labels: [db]
  roles: [master, replica]
  help: 'Of a bbolt transaction: the wait for the disk.'
- name: tradepost_store_in_doubt
  type: gauge
  labels: [db]
  roles: [replica]
  help: 1 while a file takes no writes because the disk has not confirmed an earlier one.
- name: tradepost_store_oldest_read_tx_seconds
  type: gauge
  labels: [db]
  roles: [master, replica]
  help: For how long a read transaction has been open at least; it keeps freed pages from being reused.
- name: tradepost_store_open_read_tx
  type: gauge
  labels: [db]
  roles: [master, replica]
  help: Read transactions open.
- name: tradepost_store_size_bytes
  type: gauge
  labels: [db]
  roles: [master, replica]
  help: Size of the file.
- name: tradepost_store_sync_failures_total
  type: counter
  labels: [db]
  roles: [replica]
  help: Writes that can be seen in a file and that the disk did not confirm.
- name: tradepost_store_write_batch_size
  type: histogram
  labels: [db]
  roles: [master, replica]
  help: Mutations evaluated in one batch.
- name: tradepost_trace_spans_total
  type: counter
  labels: [result]
  roles: [master, replica]
  help: Spans exported, and those dropped because the collector did not take them; absent while tracing is off.
- name: tradepost_upstream_changes_total
  type: counter
  labels: [reason]
  roles: [replica]
  help: 'Sessions that ended, by why: another node was nearer, or the session was lost.'
- name: tradepost_upstream_in_use
  type: gauge
  labels: [address]
  roles: [replica]
  help: 1 for the node in session, 0 for the others that may serve this one.
- name: tradepost_upstream_rtt_seconds
  type: gauge
  labels: [address]
  roles: [replica]
  help: 'Smoothed round trip to each node that may serve this one; NaN: it did not answer when last asked.'
- name: tradepost_wan_demand_requests_total
  type: counter
  labels: [role]
  roles: [master, replica]
  help: Requests of clients that count as demand in plans.
- name: tradepost_wan_jitter_seconds
  type: gauge
  labels: [peer_site, proto]
  roles: [master, replica]
  help: Mean difference between consecutive round trips of the last answered probe.
- name: tradepost_wan_loss_ratio
  type: gauge
  labels: [peer_site, proto]
  roles: [master, replica]
  help: Share of the last probe's echoes that did not come back.
- name: tradepost_wan_probe_age_seconds
  type: gauge
  labels: [peer_site, proto]
  roles: [master, replica]
  help: Time since a probe was last answered.
- name: tradepost_wan_rtt_seconds
  type: histogram
  labels: [peer_site, proto]
  roles: [master, replica]
  help: Round trips to other sites.
- name: tradepost_wan_throughput_bytes_per_second
  type: gauge
  labels: [peer_site]
  roles: [master, replica]
  help: Rate at which the last sample of 256 KiB came from the peer.
- name: tradepost_write_ack_duration_seconds
  type: histogram
  labels: [level]
  roles: [master, replica]
  help: From the request to the promise given to the user.
- name: tradepost_write_visible_seconds
  type: histogram
  labels: []
  roles: [replica]
  help: From the edit at another site to its being readable here.
