# All alerting rules except the SLO rules in objectives.go. Each alert has a firing and a non-firing case in testdata/cases.yaml.
# Rules in rules.go extends each condition, so that a firing alert does not resolve when its series disappear.
groups:
  - name: tradepost-nodes
    rules:
      - alert: NodeDown
        expr: up{job="tradepost"} == 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is down or unreachable"
          impact: "Users of this node must work at another node over the WAN, or cannot work. If the site has only lost its WAN connection, they keep working offline."
          description: "For a branch, ask the site whether the app works: an offline branch cannot be scraped either. Otherwise check the end of the node's log. Behind a reverse proxy, check that too. A master exits if its disk is full: free up space, and start it. It exits if its disk stalls for 10 seconds: another master leads, so replace the disk and start the node. It also exits if its files are corrupt (`quarantined`): keep the directory, remove the master with `tradepost node remove`, and join a new one."
      - alert: CertRenewalFailing
        expr: tradepost_cert_expiry_timestamp_seconds{kind="node"} - time() < 60 * 86400
        labels: {severity: ticket}
        annotations:
          summary: "The node certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          impact: "None yet. Renewal has been failing for two months."
          description: "A node starts to renew its certificate four months before expiry and retries until a master signs it. Check its log for the error. After expiry, a replica keeps its edits and asks for approval on the Sync status page."
      - alert: CertExpiry
        expr: tradepost_cert_expiry_timestamp_seconds - time() < 7 * 86400
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "The {{ $labels.kind }} certificate of {{ $labels.instance }} expires within 7 days"
          impact: "None yet."
          description: "Run `tradepost status` to see the certificates. node: run `tradepost operator cert rotate` on the node while it can reach a master. web: `tradepost status` on the node shows why renewal fails. If you set web_cert and web_key, replace those files."
      - alert: CertExpiryImminent
        expr: tradepost_cert_expiry_timestamp_seconds - time() < 86400
        for: 1h
        labels: {severity: page}
        annotations:
          summary: "The {{ $labels.kind }} certificate of {{ $labels.instance }} expires within 24 hours"
          impact: "After expiry, other nodes or browsers refuse to connect to this node."
          description: "Run `tradepost status` to see the certificates. node: run `tradepost operator cert rotate` on the node while it can reach a master. web: `tradepost status` on the node shows why renewal fails. If you set web_cert and web_key, replace those files."
      - alert: LeaseExpiring
        expr: max by (job, peer_site) (tradepost_site_lease_seconds) < max by (job, peer_site) (tradepost_site_lease_term_seconds) / 4
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The offline lease of {{ $labels.peer_site }} is about to expire or has expired"
          impact: "When the lease expires the site becomes read-only, and after another lease period it also refuses reads."
          description: "Less than a quarter of the lease is left. Restore the site's connection; `tradepost status` on its node shows the last error. If that takes longer, ask the site for its lease ID and read it a code from `tradepost node lease issue-code`. The masters cannot see whether a code was entered, so silence this alert until shortly before the extension ends. If the node is connected, no master is signing leases: check that the cluster has a leader."
      - record: instance_db:tradepost_store_fsync_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (job, instance, db, le) (rate(tradepost_store_fsync_duration_seconds_bucket[5m])))
      - alert: SlowFsync
        expr: instance_db:tradepost_store_fsync_seconds:p99_5m > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "p99 fsync latency on {{ $labels.instance }} is above 500 ms ({{ $labels.db }})"
          impact: "Saving is slow on this node."
          description: "Check the disk's health and what else uses it (`iostat -x 1`). Run `tradepost doctor` on the node to measure the disk."
      - alert: VerySlowFsync
        expr: instance_db:tradepost_store_fsync_seconds:p99_5m > 1
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "p99 fsync latency on {{ $labels.instance }} is above 1 s ({{ $labels.db }})"
          impact: "Users wait on every save. A master exits if a write takes 10 seconds."
          description: "Move clients to other nodes with `tradepost node drain`. If the node is the leader, run `tradepost operator raft transfer-leader`. Then reduce the load on the disk or replace it."
      - alert: StoreFull
        # A trend alone does not page: one large file, or a few minutes of samples, extrapolates to a full disk.
        expr: |-
          tradepost_disk_free_bytes < on (job, instance) 0.05 * sum by (job, instance) (tradepost_store_size_bytes)
          or tradepost_disk_free_bytes < on (job, instance) 10 * 2^30 + sum by (job, instance) (tradepost_store_size_bytes)
            and predict_linear(tradepost_disk_free_bytes[4h], 4 * 3600) < 0 and predict_linear(tradepost_disk_free_bytes[30m], 4 * 3600) < 0
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "The disk of {{ $labels.instance }} is almost full, or is low on space and will be full within 4 hours"
          impact: "When the disk is full, a replica refuses edits and a master stops."
          description: "Grow the volume, or remove the files of old imports (`tradepost job list`) and lower audit_mb. Never delete files from the data directory by hand."
      - alert: DiskFilling
        expr: predict_linear(tradepost_disk_free_bytes[4h], 86400) < 0 and predict_linear(tradepost_disk_free_bytes[30m], 86400) < 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "The disk of {{ $labels.instance }} has been filling for an hour and will be full within 24 hours"
          impact: "None yet. StoreFull pages when the space is low."
          description: "Find what is writing to the volume: an import (`tradepost job list`), backups, or another program. Stop it or grow the volume."
      - alert: LongReader
        expr: tradepost_store_oldest_read_tx_seconds > 1800
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "A read transaction on {{ $labels.db }} of {{ $labels.instance }} has been open for 30 minutes"
          impact: "Free pages cannot be reused, so the file grows."
          description: "Check whether the node is sending a snapshot or seeding a new master over a slow link, and let that finish. Otherwise collect `tradepost operator debug` output for a bug report and restart the node."
      - alert: VersionSkew
        expr: max(tradepost_protocol_version_active) != min(tradepost_protocol_version_active)
        for: 24h
        labels: {severity: ticket}
        annotations:
          summary: "Nodes have used different cluster versions for 24 hours"
          impact: "Features of the newer release are unavailable until every node is upgraded."
          description: "Run `tradepost operator upgrade status` to list the nodes that are behind. Upgrade them, or remove the `protocol` setting from their configuration."
      - alert: ClockSkew
        expr: abs(tradepost_clock_offset_seconds) > 5
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the masters' by {{ $value }} s"
          impact: "Sign-in codes may be rejected, and timestamps in logs and traces are wrong."
          description: "No data is lost, because edits are ordered by the corrected time. Fix time synchronization on the node (`timedatectl`, `chronyc tracking`); certificates and join tokens depend on it. If this fires for every branch, check the masters' clocks."
      - alert: NodeUnavailable
        expr: max by (peer, peer_site, code) (tradepost_node_problem{code!~"unreachable|no_leader|starting|drained"}) == 2
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Node {{ $labels.peer }} at {{ $labels.peer_site }} is unavailable: {{ $labels.code }}"
          impact: "Its users cannot save."
          description: "Run `tradepost status {{ $labels.peer }}` at a master. It says what is wrong and what to do."
      - alert: NodeProblem
        expr: max by (peer, peer_site, code) (tradepost_node_problem{code!~"offline|lagging|sync_stalled|frozen"}) == 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "Node {{ $labels.peer }} at {{ $labels.peer_site }} is degraded: {{ $labels.code }}"
          impact: "Its users can read and save, but some of their work may be blocked or at risk."
          description: "Run `tradepost status {{ $labels.peer }}` at a master. It says what is wrong and what to do."
      - alert: NodeOutOfService
        expr: max by (peer, peer_site, code) (tradepost_node_problem{code!="unreachable"}) == 2
        for: 360m
        labels: {severity: ticket}
        annotations:
          summary: "Node {{ $labels.peer }} at {{ $labels.peer_site }} has served no users for 6 hours: {{ $labels.code }}"
          impact: "Its clients use more distant nodes, or cannot work."
          description: "If it is drained and the maintenance is finished, run `tradepost node resume`. Otherwise run `tradepost status {{ $labels.peer }}` at a master."
      - alert: RequestsSlow
        expr: max by (peer, peer_site) (tradepost_node_request_latency_seconds{percentile="50"}) > 0.5
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "Half of the requests at {{ $labels.peer_site }} take more than 500 ms"
          impact: "Users of node {{ $labels.peer }} wait for every page."
          description: "This time does not include the WAN. Run `tradepost doctor` on the node to check its disk and memory, and `tradepost job list` to look for an import."
      - alert: MetricsKeyExpiring
        expr: max by (account) (tradepost_metrics_key_expiry_timestamp_seconds) - time() < 30 * 86400
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The metrics key {{ $labels.account }} expires within 30 days"
          impact: "After that, Prometheus cannot scrape the nodes."
          description: "Run `tradepost operator metrics DIR` again with the same directory. The key stays the same, and is valid for another year."
      - alert: DecisionPanicked
        expr: increase(tradepost_decisions_panicked_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "An edit was rejected because evaluating it caused a panic"
          impact: "One edit was not applied. Other edits are not affected."
          description: "This is a bug. The edit is in the review queue (`tradepost review list --kind rejected`) and its content is preserved. Report it with the log of {{ $labels.instance }}."
  - name: tradepost-masters
    rules:
      - alert: NoLeader
        expr: absent(tradepost_raft_has_leader == 1)
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "The cluster has no leader, or no master is reachable"
          impact: "Branches can still read and edit, and queue their edits. Nothing replicates between sites, and the masters accept no edits."
          description: "A majority of the masters must be running and able to reach each other. Bring them back online. If they are permanently lost, see docs/operations/backup.md."
      - alert: FailureToleranceZero
        expr: min(tradepost_autopilot_failure_tolerance) == 0 and on () count(tradepost_raft_peer_lag_entries) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The cluster loses quorum if one more master fails"
          impact: "None yet. This alert does not fire for a single-master cluster."
          description: "Run `tradepost node list` to see which master is unhealthy and why. Recover it or join a new one. Do not restart any master until then."
      - alert: MasterNotScraped
        expr: count(count by (peer) (tradepost_node_health{peer_role="master"})) > count(up{job="tradepost"})
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The cluster has more masters than Prometheus scrapes"
          impact: "Some alerts cannot fire while such a master is the leader."
          description: "Run `tradepost operator metrics DIR` again, and reload Prometheus."
      - alert: LeaderChurn
        expr: max(delta(tradepost_raft_term[15m])) >= 4
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The masters held 4 or more leader elections in 15 minutes"
          impact: "Each election delays commits by seconds."
          description: "Unless the masters are being restarted, check last contact and log fsync on the masters dashboard."
      - alert: SlowCommit
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(tradepost_raft_commit_duration_seconds_bucket[5m]))) > 0.25 + 3 * (quantile by (instance) (0.5, histogram_quantile(0.5, rate(tradepost_raft_append_rpc_duration_seconds_bucket[5m])) >= 0) or 0 * max by (instance) (tradepost_raft_is_leader))
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Commit latency on {{ $labels.instance }} is higher than the round trips between the masters explain"
          impact: "Users of the masters wait on every save, and edits reach other sites later."
          description: "The masters dashboard breaks a commit down into the leader's log fsync, each follower's response, and evaluation. Reduce the load on the slow disk or link. Slow evaluation is caused by large imports or expensive rules."
      - alert: FollowerLagging
        expr: max by (peer) (tradepost_raft_peer_lag_entries) > 1000
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Master {{ $labels.peer }} is {{ $value }} log entries behind"
          impact: "It serves stale records and cannot replace a failed voter."
          description: "Check that it is running, then check its disk and network. It catches up automatically, from a snapshot if necessary."
  - name: tradepost-replication
    rules:
      - alert: NodeFrozen
        expr: max by (peer_site) (tradepost_node_frozen) > 0
        labels: {severity: page}
        annotations:
          summary: "The node of {{ $labels.peer_site }} is frozen: two disks use its identity"
          impact: "Edits from this site are refused and do not reach other sites."
          description: "No data is lost. Run `tradepost status NODE` on a master to see when the node was frozen. Stop all copies of the node except one, then run `tradepost node thaw NODE` on the leader. See docs/operations/runbooks.md for how the edits from both disks are recovered."
      - alert: NodeRejected
        expr: tradepost_replication_blocked > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The masters refuse connections from {{ $labels.instance }}: {{ $labels.reason }}"
          impact: "The site neither sends nor receives changes, and its lease is not renewed."
          description: "Its edits stay in its outbox. Run `tradepost status` on the node for the reason. frozen or fenced: another copy of the node's disk has been in use; to keep this copy, stop the other and run `tradepost node thaw`. node_removed: keep the data directory, and follow docs/operations/cluster.md#replace-a-replica."
      - alert: ReplicaLagging
        expr: min by (peer_site) (tradepost_node_lag_seconds{peer_role="replica"}) > 900
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.peer_site }} is more than 15 minutes behind the masters"
          impact: "Its users see stale records, and conflicts become more likely. Their edits are safely queued."
          description: "The usual cause is a WAN outage or a long catch-up. Run `tradepost status {{ $labels.peer_site }}` at a master to see which."
      - alert: ReplicaUnreachable
        expr: min by (peer_site) (tradepost_replication_peer_age_seconds) >= 25 and on () tradepost_raft_is_leader == 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "No master has had contact with the replica of {{ $labels.peer_site }} for 15 minutes"
          impact: "Reports on the masters lack the site's changes since the last contact."
          description: "Check that the site is online and the node is running. After 90 days it must download its base again. If the node is permanently lost, follow docs/operations/cluster.md#replace-a-replica."
      - alert: SyncStalled
        expr: max by (peer_site) (tradepost_sync_state{state="stalled"}) == 1
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The replica of {{ $labels.peer_site }} connects, but its sync makes no progress"
          impact: "The site's data is getting old, or its edits or files exist on one disk only."
          description: "Run `tradepost status` on the replica, or `tradepost status NODE` for it on a master, to see what is stalled. For records or edits, check that the masters have a leader, and whether a firewall or proxy cuts connections early or drops large packets. For uploads or downloads, check the replica's log, the free disk space at both ends, and the masters' file storage. Sync resumes by itself: see docs/operations/slow-links.md."
      - alert: OutboxStuck
        expr: tradepost_outbox_oldest_age_seconds > 300 and on (instance) tradepost_replication_lag_seconds < 60
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is connected to the masters but its edits are not being committed"
          impact: "Its edits exist on one disk only and are not visible at other sites."
          description: "On the node, run `tradepost node outbox list` to see the edits and `tradepost status` to see the last error. Check whether the masters are overloaded (`tradepost_replication_refused_total{reason=\"unavailable\"}`), and check the leader's log for one edit that is refused repeatedly."
      - alert: SiteOffline
        expr: tradepost_outbox_oldest_age_seconds > 900
        labels: {severity: ticket}
        annotations:
          summary: "Edits have been queued on {{ $labels.instance }} for 15 minutes"
          impact: "Users can keep working, but their edits exist on one disk only."
          description: "Run `tradepost status` on the node to see which upstream it tries and the last error. Restore the connection; the edits are then sent automatically."
      - alert: OutboxOld
        expr: tradepost_outbox_oldest_age_seconds > 8 * 3600
        labels: {severity: page}
        annotations:
          summary: "An edit has been queued on {{ $labels.instance }} for more than 8 hours"
          impact: "If the disk fails, the site loses a day of work."
          description: "The queued edits exist only at this site. Restore the connection. Until then, keep a second copy with the setting backup.target, and import it at head office."
      - alert: OutboxFillingDisk
        expr: predict_linear(tradepost_outbox_bytes[4h], 86400) - tradepost_outbox_bytes > tradepost_disk_free_bytes and deriv(tradepost_outbox_bytes[15m]) * 86400 > tradepost_disk_free_bytes
        for: 30m
        labels: {severity: page}
        annotations:
          summary: "The outbox of {{ $labels.instance }} will fill the disk within 24 hours"
          impact: "When the disk is full, users of this node cannot save."
          description: "Cancel imports on the node (`tradepost job cancel`), and restore the connection or grow the volume."
      - record: job:tradepost_conflicts:increase1h
        expr: max by (job) (sum by (job, instance) (increase(tradepost_conflicts_total{rule=~"conflict|parked"}[1h])))
      - alert: ConflictsRising
        expr: job:tradepost_conflicts:increase1h > 20 and job:tradepost_conflicts:increase1h > 5 * avg_over_time(job:tradepost_conflicts:increase1h[7d] offset 2h)
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "The conflict rate is 5 times higher than usual"
          impact: "No data is lost, but each conflict needs manual review."
          description: "Run `tradepost review list` to find the source. A temporary rise is normal after an outage. Otherwise two API clients or two sites keep writing the same fields."
      - alert: PeerRefused
        expr: sum by (instance, reason) (increase(tradepost_replication_refused_total{reason!~"unavailable|timeout"}[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is refusing a peer: {{ $labels.reason }}"
          impact: "The peer cannot replicate through this node."
          description: "Look up the reason in docs/reference/errors.md. An unexpected forbidden or bad_frame may indicate a stolen certificate. The log entry names the peer; if in doubt, remove that node."
      - alert: Overloaded
        expr: sum by (instance) (rate(tradepost_replication_refused_total{reason="unavailable"}[10m])) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is overloaded and is refusing replicas"
          impact: "Edits take longer to reach other sites."
          description: "Replicas retry automatically and lose no data. Temporary overload is normal after an outage. If it persists, check the leader's disk (SlowFsync) and serve distant branches through relays: see docs/operations/scaling.md."
  - name: tradepost-state
    rules:
      - alert: MastersDiverged
        expr: increase(tradepost_state_hash_mismatch_total[10m]) > 0 and on (instance) last_over_time(tradepost_node_info{role="master"}[10m])
        labels: {severity: page}
        annotations:
          summary: "The masters' state hashes do not match"
          impact: "The cluster tolerates one failure fewer. Replicas that the diverged master served may need to repair themselves."
          description: "The diverged master stops and keeps its files (`quarantined`); the others continue. Find the cause: disk, memory or a bug. Remove the master with `tradepost node remove` and join a new one."
      - alert: StateDiverged
        expr: increase(tradepost_state_hash_mismatch_total[10m]) > 0 and on (instance) last_over_time(tradepost_node_info{role="replica"}[10m])
        labels: {severity: page}
        annotations:
          summary: "The data on {{ $labels.instance }} diverged from the masters"
          impact: "Users of this node may have seen wrong values."
          description: "A digest did not match. The node repairs itself and logs the differences. Find the cause: disk, memory or a bug."
      - alert: RepairFailing
        expr: increase(tradepost_state_repair_failures_total[1h]) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} still differs from the masters after repeated repairs"
          impact: "The site receives no updates and may show wrong values."
          description: "The node's base no longer advances. The master may be at fault, so run `tradepost node check` on the master that `tradepost status` names. If that finds nothing, stop the node, move its base.db out of the data directory and start it again."
      - alert: RepairPending
        expr: tradepost_state_diverged_age_seconds > 900
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "A repair has been pending on {{ $labels.instance }} for 15 minutes"
          impact: "Some records on this node may be wrong."
          description: "Either the node cannot reach a master or the repair is not working. Run `tradepost status` on the node to see which."
      - alert: CorruptionDetected
        expr: increase(tradepost_store_damage_total[10m]) > 0
        labels: {severity: page}
        annotations:
          summary: "Data corruption detected on {{ $labels.instance }} ({{ $labels.db }})"
          impact: "Some records are unreadable until they are repaired. If the journal is corrupt, unsent edits are at risk."
          description: "Check the node's disk and memory. A corrupt base is repaired automatically. With a corrupt journal the node refuses edits: copy the data directory, let the node push what it can, then follow docs/operations/cluster.md#replace-a-replica."
      - alert: FileCorrupt
        expr: increase(tradepost_file_damage_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Corrupt file content detected on {{ $labels.instance }}"
          impact: "The file cannot be opened on this node until it is replaced."
          description: "The node downloads the file again if a master has another copy. Check its disk, and run `tradepost node check` on it. If that still reports the file, see docs/operations/files.md."
      - alert: SyncFailed
        expr: increase(tradepost_store_sync_failures_total[10m]) > 0 or tradepost_store_sync_failed > 0
        labels: {severity: page}
        annotations:
          summary: "fsync failed on {{ $labels.instance }} ({{ $labels.db }})"
          impact: "Users of this node may be unable to save."
          description: "Acknowledged writes are safe. The node refuses edits until the file is synced. It retries on every edit and session, and resumes automatically. Replace the disk, because the failure is likely to recur."
      - alert: ScrubOld
        expr: time() - tradepost_scrub_round_timestamp_seconds > 3 * 86400
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has not completed a scrub of {{ $labels.db }} in 3 days"
          impact: "Corruption in rarely read records goes undetected."
          description: "Either the node is always busy, which pauses the scrub, or its disk is too slow for its data. Check the load and the disk, and verify the files with `tradepost node check`."
      - alert: MirrorBehind
        expr: tradepost_mirror_lag_seconds > 600
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The PostgreSQL mirror is more than 10 minutes behind"
          impact: "BI tools show old data, including records that were since erased or hidden. No edit is lost."
          description: "Run `tradepost export mirror status`. If the state is failed, fix the cause that the error names, and the mirror continues on its own. Otherwise check the link to PostgreSQL and its load. See docs/api/postgresql.md."
  - name: tradepost-backups
    rules:
      - alert: BackupOld
        expr: time() - max(tradepost_backup_timestamp_seconds) > 36 * 3600
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The masters have no backup from the last 36 hours"
          impact: "If all masters are lost, edits made on them since the last backup are lost too."
          description: "Replicas keep their committed edits for 14 days and can resend them to restored masters. Edits made directly on the masters exist only in the masters' files and backups. Run `tradepost backup run`, and set up a schedule if there is none: see docs/operations/backup.md."
      - alert: BackupMissed
        # Only the masters that are configured with a target report it, so one that is down counts with its last values.
        expr: |-
          time() - max by (target) (tradepost_backup_last_success_timestamp_seconds or last_over_time(tradepost_backup_last_success_timestamp_seconds[7d]) and on (instance) up{job="tradepost"} == 0)
            > 2 * max by (target) (tradepost_backup_interval_seconds or last_over_time(tradepost_backup_interval_seconds[7d]) and on (instance) up{job="tradepost"} == 0)
        for: 15m
        labels: {severity: page}
        annotations:
          summary: "Two scheduled backups to {{ $labels.target }} were missed"
          impact: "Losing the masters would lose more data than planned."
          description: "Run `tradepost backup list` to see the last error. Check free space, credentials and connectivity to the target. Fix the cause, then run `tradepost backup run`."
      - alert: DrillOld
        expr: time() - max by (target) (tradepost_backup_drill_last_success_timestamp_seconds or last_over_time(tradepost_backup_drill_last_success_timestamp_seconds[7d]) and on (instance) up{job="tradepost"} == 0) > 35 * 86400
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "No backup at {{ $labels.target }} has passed a restore drill in 35 days"
          impact: "The backups and their key are not known to work."
          description: "Run `tradepost backup drill` with the recovery key. See docs/operations/backup.md."
      - alert: RestoreRunning
        expr: tradepost_replication_timeline_switch > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has been switching to the restored masters for 30 minutes"
          impact: "The site receives no updates until the switch is complete."
          description: "Users of this node still see the data from before the restore and can edit. Run `tradepost status` on the node to see the progress. If it stalls, check the node's connection and the load on the masters."
      - alert: RestoreLostEdits
        expr: increase(tradepost_restore_lost_edits_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} had edits made on the masters that are missing after the restore"
          impact: "These edits are no longer in any record."
          description: "Run `tradepost operator recovery list` to recover the business data. The file lost-*.jsonl in the node's data directory lists all lost edits; re-enter the others. See docs/operations/backup.md."
  - name: tradepost-relays
    rules:
      - alert: RelayLagging
        # It does not start while there is no leader.
        expr: |-
          tradepost_replication_lag_seconds > 60 and on (instance) (tradepost_relay_sessions > 0 or tradepost_replication_sessions > 0)
            and on (instance) (tradepost_node_info and on () tradepost_raft_is_leader == 1 or ALERTS{alertname="RelayLagging",alertstate="firing"})
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Relay {{ $labels.instance }} is more than 1 minute behind the masters"
          impact: "Every downstream replica is equally far behind."
          description: "Downstream replicas serve the relay's data and show its age. Check the relay's network, disk and load; `tradepost status` on the relay names its upstream. If you stop the relay, its replicas switch to another upstream."
      - alert: RelayUnavailable
        expr: tradepost_relay_unavailable > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Relay {{ $labels.instance }} is refusing its replicas"
          impact: "Traffic on long-distance links increases. A replica with no other upstream is offline."
          description: "The relay has no data yet, has no upstream, or is repairing its base. Run `tradepost status` on it to see which. Meanwhile its replicas use another relay or the masters."
      - alert: UpstreamFlaps
        expr: increase(tradepost_upstream_changes_total{reason="nearer"}[2h]) > 4
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} keeps switching between upstream nodes"
          impact: "Each switch delays edits by one handshake."
          description: "Either round-trip times vary by more than 20% every few minutes, which changes the nearest upstream, or the nearest upstream refuses the node. Check candidates in `tradepost status -o json` and the logs of both nodes."
  - name: tradepost-wan
    rules:
      - record: link:tradepost_wan_rtt_seconds:mean15m
        expr: rate(tradepost_wan_rtt_seconds_sum{proto!="browser"}[15m]) / (rate(tradepost_wan_rtt_seconds_count[15m]) > 0)
      - alert: PeerRTTShift # uses the last probe until the next one, which takes 4 hours, or longer in a large cluster
        expr: last_over_time(link:tradepost_wan_rtt_seconds:mean15m[12h]) > 0.01 + 2 * quantile_over_time(0.5, link:tradepost_wan_rtt_seconds:mean15m[7d:5m])
        for: 5h
        labels: {severity: ticket}
        annotations:
          summary: "The round-trip time from {{ $labels.instance }} to {{ $labels.peer_site }} is twice its 7-day median"
          impact: "Edits replicate more slowly, and the placement plan is based on outdated latencies."
          description: "Run `tradepost wan links SITE` to see when it started. The link is saturated or has been rerouted: contact the provider. If the change is permanent, make a new placement plan."
      - alert: RoundTripHigh
        expr: max by (peer_site) (tradepost_node_rtt_seconds) > 3
        for: 60m
        labels: {severity: ticket}
        annotations:
          summary: "The round trip from {{ $labels.peer_site }} to its upstream has taken more than 3 s for an hour"
          impact: "Edits reach other sites late. Work at the site is not affected."
          description: "Even a satellite link is faster unless it is saturated. Run `tradepost status {{ $labels.peer_site }}` to see whether the node is catching up. Otherwise check what else uses the link."
      - alert: WANPacketLoss
        expr: avg by (instance) (tradepost_wan_loss_ratio < 1) > 0.05
        for: 5h
        labels: {severity: ticket}
        annotations:
          summary: "The WAN links of {{ $labels.instance }} lose {{ $value | humanizePercentage }} of probes"
          impact: "Replication stalls intermittently, and catch-up is slow."
          description: "Run `tradepost wan probe` on the node to see the loss per link. If all links lose packets, check the site's uplink and router. Peers that never respond are not counted."
      - alert: ApplyPaused
        expr: max(tradepost_placement_paused) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "A placement rollout has been paused for 30 minutes"
          impact: "Clients are still served. The rollout is incomplete, and no other plan can be applied."
          description: "Run `tradepost plan status` to see what blocks the rollout. It resumes automatically once that is fixed. To revert it, run `tradepost plan rollback`."
      - alert: LayoutDrift
        expr: max(tradepost_placement_layout_drift) > 0
        for: 6h
        labels: {severity: ticket}
        annotations:
          summary: "The node layout differs from the applied placement plan"
          impact: "The plan's latency and failure tolerance may no longer hold."
          description: "Run `tradepost plan status` to see the differences. Revert the change or apply a new plan."
      - alert: PlanMissesLatency
        expr: max by (role) (tradepost_placement_measured_latency_seconds{percentile="95"}) > 0.01 + 1.5 * max by (role) (tradepost_placement_predicted_latency_seconds{percentile="95"})
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "p95 latency for {{ $labels.role }} clients is 50% higher than the plan predicted"
          impact: "Some sites are slower than planned."
          description: "Run `tradepost plan status` to list the affected sites. Check whether their nearest node is drained or down. If links or demand have changed, make a new plan."
  - name: tradepost-user-wait
    rules:
      - record: instance_le:tradepost_user_requests:rate15m
        expr: |-
          sum by (job, instance, le) (rate(tradepost_http_request_duration_seconds_bucket{code_class="2xx",route=~"/api/v1/([{]entity[}]|search).*"}[15m]))
            * on (job, instance) group_left (site) tradepost_node_info{role="replica"}
      - record: instance:tradepost_user_wait_seconds:quantile15m
        expr: histogram_quantile(0.5, instance_le:tradepost_user_requests:rate15m) >= 0
        labels: {quantile: "0.5"}
      - record: instance:tradepost_user_wait_seconds:quantile15m
        expr: histogram_quantile(0.95, instance_le:tradepost_user_requests:rate15m) >= 0
        labels: {quantile: "0.95"}
      - record: instance:tradepost_upstream_rtt_seconds:mean15m
        expr: sum by (job, instance) (rate(tradepost_wan_rtt_seconds_sum{peer_site="masters",proto="sync"}[15m]) / (rate(tradepost_wan_rtt_seconds_count[15m]) > 0))
      - record: instance:tradepost_user_wait_at_masters_seconds:quantile15m
        expr: instance:tradepost_user_wait_seconds:quantile15m{quantile="0.5"} + on (job, instance) group_left () instance:tradepost_upstream_rtt_seconds:mean15m
        labels: {quantile: "0.5"}
      - record: instance:tradepost_user_wait_at_masters_seconds:quantile15m
        expr: instance:tradepost_user_wait_seconds:quantile15m{quantile="0.95"} + on (job, instance) group_left () instance:tradepost_upstream_rtt_seconds:mean15m
        labels: {quantile: "0.95"}
  - name: tradepost-security
    rules:
      - alert: AuditBroken
        expr: tradepost_audit_late_seconds > 10 or irate(tradepost_audit_append_failures_total[5m]) > 0 or tradepost_audit_checkpoint_age_seconds > 600
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot write its audit log"
          impact: "The node refuses requests that it cannot audit, so its users are about to be locked out."
          description: "While audit writes fail, the node refuses edits, and after 1 minute it also refuses reads. Check whether the disk of its data directory is full or failing."
      - alert: AuditDamaged
        expr: tradepost_audit_damaged > 0
        labels: {severity: security}
        annotations:
          summary: "The audit log of {{ $labels.instance }} is corrupt"
          impact: "It may be impossible to prove who accessed what before the corruption."
          description: "The node started a new audit log and kept the old one as audit.damaged-1 in its data directory. Determine whether the cause is a disk fault or tampering: see docs/administration/audit.md. Then move the old log out of the directory and restart the node."
      - alert: LeaseRefused
        expr: increase(tradepost_leases_refused_total[1h]) > 0
        labels: {severity: security}
        annotations:
          summary: "{{ $labels.instance }} received an invalid lease ({{ $labels.code }})"
          impact: "None until the replica's current lease expires."
          description: "A record from a master was forged or replayed on its way to the replica, which keeps its current lease. Check the upstream relay (`tradepost status`) and review who has access to that machine."
      - alert: UserBlockedByReadQuota
        expr: sum by (instance) (increase(tradepost_access_anomalies_total{verdict=~"step_up|block"}[1h])) > 0
        labels: {severity: security}
        annotations:
          summary: "A user on {{ $labels.instance }} is reading an unusually large number of records"
          impact: "The user must sign in again or is blocked for the rest of the hour. Customer data may be leaking."
          description: "Find the user in the review queue (`tradepost review list --kind alert`) and ask why they need the records. To unblock them, run `tradepost audit anomaly unblock`. See docs/administration/audit.md."
      - alert: BulkRead
        expr: increase(tradepost_bulk_read_blocked_total[15m]) > 10
        labels: {severity: security}
        annotations:
          summary: "A blocked {{ $labels.actor_kind }} on {{ $labels.instance }} keeps requesting records"
          impact: "The requests are denied. A client that keeps retrying may be trying to copy customer data."
          description: "On the node, run `tradepost audit anomaly list` to identify the caller and `tradepost audit query` to see what it read. If a token was stolen, revoke it: see docs/api/service-accounts.md."
      - alert: AuditInconsistent
        expr: max(increase(tradepost_audit_inconsistencies_total[1h])) > 0
        labels: {severity: security}
        annotations:
          summary: "A node reported an audit log that is inconsistent with its earlier report"
          impact: "Audit events may have been deleted."
          description: "Run `tradepost review list` to identify the node. Unless its disk was restored from a copy, preserve its data directory as evidence and see docs/administration/audit.md."
      - alert: PasswordGuessing
        expr: sum by (instance) (increase(tradepost_sign_ins_total{outcome=~"unauthorized|too_many_attempts"}[15m])) > 100
        labels: {severity: security}
        annotations:
          summary: "More than 100 sign-ins failed on {{ $labels.instance }} in 15 minutes"
          impact: "The node throttles the attempts, which may also delay the targeted users."
          description: "Block the source at the firewall or proxy, and require two-factor authentication: see docs/administration/authentication.md. Run `tradepost user sessions` to see who is signed in."
  - name: tradepost-hosts
    rules:
      - alert: HostUnavailable
        expr: tradepost_host_problem == 2
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Host {{ $labels.instance }} is unavailable: {{ $labels.code }}"
          impact: "No organization at this host can save. Their branches keep working."
          description: "Run `tradepost doctor` on the host."
      - alert: HostProblem
        expr: tradepost_host_problem == 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "Host {{ $labels.instance }} is degraded: {{ $labels.code }}"
          impact: "Its disk is filling, its reverse proxy is down, its new configuration was refused, or browsers may reject the certificate of an organization."
          description: "Run `tradepost doctor` on the host."
      - alert: OrgFailed
        expr: tradepost_org_state{state="failed"} == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Organization {{ $labels.org }} cannot be opened"
          impact: "Its users cannot work at this host, and its branches cannot sync."
          description: "Run `tradepost org list` to see the cause, and follow docs/operations/hosting.md#repair-an-organization."
      - alert: OrgAutoSuspended
        expr: tradepost_org_auto_suspended == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Organization {{ $labels.org }} was suspended at twice its storage quota"
          impact: "Its users cannot work at this host, and its branches cannot sync."
          description: "Raise the quota with `tradepost org edit`, and run `tradepost org resume`. To keep it suspended and resolve this alert, run `tradepost org suspend`."
      - alert: OrgUnavailable
        expr: tradepost_org_problem{code!="drained"} == 2
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "Organization {{ $labels.org }} is unavailable: {{ $labels.code }}"
          impact: "Its users cannot save at this host."
          description: "Run `tradepost status` at the organization's address, with the token in orgs/{{ $labels.org }}/node/admin.token. For no_leader, check its other hosts."
      - alert: OrgProblem
        expr: tradepost_org_problem == 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "Organization {{ $labels.org }} is degraded: {{ $labels.code }}"
          impact: "Its users can read and save, but some of their work may be blocked or at risk."
          description: "Run `tradepost status` at the organization's address, with the token in orgs/{{ $labels.org }}/node/admin.token."
      - alert: OrgBackupFailing
        expr: tradepost_org_backup_failing == 1
        for: 15m
        labels: {severity: page}
        annotations:
          summary: "The backups of {{ $labels.org }} are failing"
          impact: "Losing the host would lose more data than planned."
          description: "The host's log has the error. Check the free space, credentials and connectivity of the target. The host retries every 10 minutes."
      - alert: OrgBackupLate
        expr: tradepost_org_backup_age_seconds > (2 * (tradepost_org_backup_interval_seconds > 0) or 0 * tradepost_org_backup_age_seconds + 36 * 3600)
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.org }} has edits that no recent backup contains"
          impact: "Losing the host would lose these edits."
          description: "Two scheduled backups were missed, or there is no schedule and no backup from the last 36 hours. Set backup.target in the host's settings, and check its log."
      - alert: OrgNearQuota
        expr: tradepost_org_usage{resource=~"users|storage_bytes"} / (tradepost_org_quota > 0) > 0.9
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.org }} uses more than 90% of its quota of {{ $labels.resource }}"
          impact: "At the quota, it cannot add more. At twice the storage quota, it is suspended."
          description: "Raise the quota, or ask its admin to free some. See docs/operations/hosting.md."
      - alert: OrgRateLimited
        expr: rate(tradepost_org_requests_total{result="rate_limited"}[5m]) > 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.org }} keeps exceeding its request quota"
          impact: "Some of its requests are refused."
          description: "Raise the quota, or ask its admin which client sends so many requests."
      - alert: OrgBranchUnreachable
        expr: tradepost_org_branch_problem{code="unreachable"}
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The branch {{ $labels.site }} of {{ $labels.org }} has been unreachable for 15 minutes"
          impact: "If it is running, its users work offline until its lease expires."
          description: "If many branches are affected, check the host's network and firewall. Otherwise tell the organization's admin."
      - alert: OrgBranchProblem
        expr: tradepost_org_branch_problem{code!~"unreachable|starting|drained"}
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The branch {{ $labels.site }} of {{ $labels.org }} reports {{ $labels.code }}"
          impact: "Some or all of the work at that branch may be blocked."
          description: "Tell the organization's admin, whose Sync status page says what to do."
      - alert: OrgBranchCertExpiry
        expr: tradepost_org_branch_cert_expiry_timestamp_seconds - time() < 30 * 86400
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The certificate of the branch {{ $labels.site }} of {{ $labels.org }} expires within 30 days"
          impact: "After that, the branch needs an admin's approval to sync again."
          description: "The branch renews it when it connects. Ask the organization's admin to bring it online, or to remove it."
