# The rules but for those of objectives.go. Each alert has a firing and a silent case in testdata/cases.yaml.
groups:
  - name: tradepost-nodes
    rules:
      - alert: NodeDown
        expr: up{job="tradepost"} == 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          impact: "Its people work at another node, over the WAN, or not at all. If only Prometheus has lost the line, they work on."
          description: "Read the last lines of its log. A master ends itself when its disk has stalled for ten seconds (another one leads on; replace the disk, then start it), or when its files cannot be trusted (`distrusted`: keep the directory, remove it with `tradepost operator raft remove-peer`, let a new one join)."
      - alert: CertificateEnds
        expr: tradepost_cert_expiry_timestamp_seconds{kind="node"} - time() < 60 * 86400
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is turned away in {{ $value | humanizeDuration }}: its certificate ends"
          impact: "None yet. Renewal has failed for two months."
          description: "A node renews it by itself four months before, once an hour until a master signs. Its log says why none has: a replica must reach a master itself for that, not only a relay. After the end it has to join anew."
      - alert: CertExpiry
        expr: tradepost_cert_expiry_timestamp_seconds - time() < 7 * 86400
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "the {{ $labels.kind }} certificate of {{ $labels.instance }} ends within a week"
          impact: "None yet."
          description: "`tradepost cert list` shows them. node: `tradepost cert rotate` there, with a line to a master. web: put new files where web_cert and web_key say; the node reads them by itself. ca: it cannot be rotated, and every node depends on it (docs/operator.md)."
      - alert: CertExpiryImminent
        expr: tradepost_cert_expiry_timestamp_seconds - time() < 86400
        for: 1h
        labels: {severity: page}
        annotations:
          summary: "the {{ $labels.kind }} certificate of {{ $labels.instance }} ends within a day"
          impact: "After its end other nodes, or browsers, refuse this one."
          description: "`tradepost cert list` shows them. node: `tradepost cert rotate` there, with a line to a master. web: put new files where web_cert and web_key say; the node reads them by itself. ca: it cannot be rotated, and every node depends on it (docs/operator.md)."
      - alert: LeaseRunsOut
        expr: tradepost_lease_seconds < 6 * 3600 and on (instance) tradepost_replication_lag_seconds > 900 or tradepost_lease_seconds < 600
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} takes no edits in {{ $value | humanizeDuration }} unless its line comes back"
          impact: "The site is about to become read-only."
          description: "A branch without news from the masters cannot know who may still see and do what. Once its lease is over its people can only read, and after as long again they see nothing. Mend the line (`tradepost status` there names the trouble). If it is in session, no master signs: is there a leader?"
      - record: instance_db:tradepost_store_fsync_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (job, instance, db, le) (rate(tradepost_store_fsync_duration_seconds_bucket[5m])))
      - alert: SlowFsync
        expr: instance_db:tradepost_store_fsync_seconds:p99_5m > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "one write in a hundred of {{ $labels.instance }} waits over half a second for the disk ({{ $labels.db }})"
          impact: "Saving is slow at this node."
          description: "Look at what else uses the disk (`iostat -x 1`), and at its health. `tradepost doctor` there measures it."
      - alert: VerySlowFsync
        expr: instance_db:tradepost_store_fsync_seconds:p99_5m > 1
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "one write in a hundred of {{ $labels.instance }} waits over a second for the disk ({{ $labels.db }})"
          impact: "People wait at each save. At a master a write of ten seconds ends the process."
          description: "Send clients elsewhere with `tradepost node drain`; if it leads, hand that over (`tradepost operator raft transfer-leader`). Then relieve or replace the disk."
      - alert: StoreFull
        expr: tradepost_disk_free_bytes < on (job, instance) 0.05 * sum by (job, instance) (tradepost_store_size_bytes) or on (job, instance) predict_linear(tradepost_disk_free_bytes[4h], 4 * 3600) < 0
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "the disk of {{ $labels.instance }} is nearly full, or will be in four hours"
          impact: "With a full disk a branch takes no edits, and a master stops."
          description: "Grow the volume, or remove the files of old imports (`tradepost job list`) and lower audit_mb. Never delete a file in the node's directory by hand."
      - alert: LongReader
        expr: tradepost_store_oldest_read_tx_seconds > 1800
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "a reader has held {{ $labels.db }} of {{ $labels.instance }} for half an hour"
          impact: "Freed pages cannot be reused, so the file grows."
          description: "Look for a snapshot or a new master that is served over a slow line, and let it finish. If there is none, keep what `tradepost debug` gathers for a report, and restart the node."
      - alert: VersionSkew
        expr: max(tradepost_protocol_version_active) != min(tradepost_protocol_version_active)
        for: 24h
        labels: {severity: ticket}
        annotations:
          summary: "nodes have spoken different versions of the protocol for a day"
          impact: "What the newer release brings waits for the last node."
          description: "`tradepost upgrade status` names the nodes that are behind. Upgrade them, or take the setting protocol out of their files."
      - alert: LeftDrained
        expr: tradepost_node_drained > 0
        for: 6h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has been drained for six hours"
          impact: "Its clients are served from farther away."
          description: "If the maintenance is over, run `tradepost node resume`."
      - alert: ClockOff
        expr: abs(tradepost_clock_offset_seconds) > 5
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "the clock of {{ $labels.instance }} is {{ $value }} s off the masters'"
          impact: "Sign-in codes may be refused, and times in logs and traces mislead."
          description: "Its edits are ordered by the corrected time, so nothing is lost. Mend its time service (`timedatectl`, `chronyc tracking`); certificates and join tokens depend on it. If every branch says so, it is a master's clock."
      - alert: DecisionPanicked
        expr: increase(tradepost_decisions_panicked_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "an edit was rejected because judging it failed"
          impact: "One edit did not take effect. Others go on."
          description: "A fault of the program. The edit is on the attention list (`tradepost conflict list --kind rejected`) and its bytes are kept; report it with the log of {{ $labels.instance }}."
  - name: tradepost-masters
    rules:
      - alert: NoLeader
        expr: max(tradepost_raft_has_leader) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "no master leads: branches keep their edits"
          impact: "Branches read and edit on. Nothing travels between sites, and head office cannot edit."
          description: "A majority of the masters must run and reach each other. Bring them back; if they are lost for good, see docs/restore.md."
      - alert: FailureToleranceZero
        expr: min(tradepost_autopilot_failure_tolerance) == 0 and on () count(tradepost_raft_peer_lag_entries) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "if one more master fails, nobody decides"
          impact: "None yet. A cluster of a single master is not warned."
          description: "`tradepost operator autopilot state` says which master is not healthy, and why. Bring it back, or let another one join. Restart no master until then."
      - alert: LeaderChurn
        expr: max(delta(tradepost_raft_term[15m])) >= 4
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "the masters have held four elections in a quarter of an hour"
          impact: "Each one holds up decisions for seconds."
          description: "Unless somebody restarts them: see last contact and log fsync on the dashboard of the masters. Voters that are over 30 ms apart need `preset: wide`."
      - alert: SlowCommit
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(tradepost_raft_commit_duration_seconds_bucket[5m]))) > 0.25 + 3 * (quantile by (instance) (0.5, histogram_quantile(0.5, rate(tradepost_raft_append_rpc_duration_seconds_bucket[5m])) >= 0) or 0 * max by (instance) (tradepost_raft_is_leader))
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "commits at {{ $labels.instance }} take longer than the distance between the masters explains"
          impact: "Head office waits at each save, and edits reach other sites later."
          description: "The dashboard of the masters shows the parts of a commit: the leader's log fsync, each follower's answer, evaluation. Relieve that disk or line; slow evaluation comes of large imports or costly rules."
      - alert: FollowerLags
        expr: tradepost_raft_peer_lag_entries > 1000
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "the master {{ $labels.peer }} lacks {{ $value }} entries"
          impact: "It serves old records, and cannot stand in for a voter that fails."
          description: "See whether it runs, then its disk and line. It catches up by itself, by a snapshot if need be."
  - name: tradepost-replication
    rules:
      - alert: NodeFrozen
        expr: max by (peer_site) (tradepost_node_frozen) > 0
        labels: {severity: page}
        annotations:
          summary: "the edits of {{ $labels.peer_site }} are refused: two disks claim to be its node"
          impact: "No other site sees what this one does."
          description: "Nothing is lost, and nothing of that site arrives. `tradepost node list` at a master says since when. Stop all copies of the node but one, run `tradepost node thaw NODE` at the master that leads; docs/alerts.md tells how the edits of both disks come in."
      - alert: NodeTurnedAway
        expr: tradepost_replication_blocked > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "the masters turn {{ $labels.instance }} away: {{ $labels.reason }}"
          impact: "The site neither sends nor receives, and its lease runs down."
          description: "Its edits wait in its outbox. `tradepost status` there says why. frozen or fenced: another disk of the node has been in use; if this one is to go on, stop the other and run `tradepost node thaw`. node_removed: join anew in a new directory, and keep the old one for its outbox."
      - alert: ReplicaStale
        expr: tradepost_replication_lag_seconds > 30 and on (instance) tradepost_gossip_members{state="alive"} > 1 and on (instance) tradepost_outbox_depth
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} hears other nodes and yet is not up to date"
          impact: "People there see older records though the line seems up."
          description: "`tradepost status` there names the trouble, or says how far a catch-up is. Does a firewall let gossip pass and not the sync port? Is there a leader?"
      - alert: ReplicaLags
        expr: tradepost_replication_lag_seconds > 900 unless on (instance) tradepost_raft_has_leader
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has not been up to date for a quarter of an hour"
          impact: "Conflicts become more likely, and the lease runs down."
          description: "People there see older records; their edits are safe and wait. Usually it is the line: `tradepost status` there says whom it tries and what the trouble is."
      - alert: ReplicaSilent
        expr: min by (peer_site) (tradepost_replication_peer_age_seconds) > 3600
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "no master has heard of the replica of {{ $labels.peer_site }} for an hour"
          impact: "Reports at head office lack what that site has done since."
          description: "Is the site's line up, does the node run? After 90 days its base is fetched anew. If it is gone for good, remove it with `tradepost node remove`, and let the site join anew."
      - alert: OutboxStuck
        expr: tradepost_outbox_oldest_age_seconds > 300 and on (instance) tradepost_replication_lag_seconds < 60
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is in touch with the masters and its edits are not decided"
          impact: "Its edits are on one disk only, and nobody else sees them."
          description: "`tradepost outbox list` there shows them, `tradepost status` the trouble. Are the masters overloaded (`tradepost_replication_refused_total{reason=\"unavailable\"}`), or is one edit the first to be refused again and again? The log of the master that leads says so."
      - alert: SiteOffline
        expr: tradepost_outbox_oldest_age_seconds > 900
        labels: {severity: ticket}
        annotations:
          summary: "edits have waited at {{ $labels.instance }} for a quarter of an hour"
          impact: "People work on. Their edits are on one disk only."
          description: "`tradepost status` there says whom it tries and what fails. Mend the line; the edits leave by themselves."
      - alert: OutboxOld
        expr: tradepost_outbox_oldest_age_seconds > 8 * 3600
        labels: {severity: page}
        annotations:
          summary: "an edit has waited at {{ $labels.instance }} for more than eight hours"
          impact: "A working day of that site is lost if its disk dies."
          description: "It is on that site's disk only. Bring the line back; until then copy the node's directory to another disk once a day, with the node stopped."
      - alert: OutboxFillsDisk
        expr: predict_linear(tradepost_outbox_bytes[4h], 86400) - tradepost_outbox_bytes > tradepost_disk_free_bytes
        for: 30m
        labels: {severity: page}
        annotations:
          summary: "edits that wait will fill the disk of {{ $labels.instance }} within a day"
          impact: "Then nobody there can save."
          description: "Stop imports there (`tradepost job cancel`), and bring the line back or grow the volume."
      - record: job:tradepost_conflicts:increase1h
        expr: max by (job) (sum by (job, instance) (increase(tradepost_conflicts_total{rule=~"conflict|parked"}[1h])))
      - alert: ConflictsRising
        expr: job:tradepost_conflicts:increase1h > 20 and job:tradepost_conflicts:increase1h > 5 * avg_over_time(job:tradepost_conflicts:increase1h[7d] offset 2h)
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "there are five times as many conflicts as usual"
          impact: "Nothing is lost, but somebody has to look at each."
          description: "`tradepost conflict list` shows where they come from. After an outage it passes. Otherwise two programs, or two sites, keep writing the same fields."
      - alert: PeerRefused
        expr: sum by (instance, reason) (increase(tradepost_replication_refused_total{reason!~"unavailable|timeout"}[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} refuses a peer: {{ $labels.reason }}"
          impact: "That peer does not replicate through this node."
          description: "docs/errors.md says what each reason means and what to do. forbidden or bad_frame from a node that should know better may be a stolen certificate: its log line names the node; remove that node if in doubt."
      - alert: Overloaded
        expr: sum by (instance) (rate(tradepost_replication_refused_total{reason="unavailable"}[10m])) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} sends branches away because it has too much to do"
          impact: "Edits take longer to reach other sites."
          description: "They come back by themselves and lose nothing. After an outage it passes. If it lasts, look at the disk of the master that leads (SlowFsync), and serve far branches by relays: docs/relays.md."
  - name: tradepost-state
    rules:
      - alert: MastersDiffer
        expr: increase(tradepost_state_hash_mismatch_total[10m]) > 0 and on (instance) tradepost_raft_has_leader
        labels: {severity: page}
        annotations:
          summary: "the masters do not hold the same"
          impact: "One master fewer may fail. Branches that it served may have to repair themselves."
          description: "The odd one out stops and keeps its files (`distrusted`); the others go on. Find out why: a disk, memory, or a fault of the program. Remove it with `tradepost operator raft remove-peer`, and let a new master join."
      - alert: StateDiverged
        expr: increase(tradepost_state_hash_mismatch_total[10m]) > 0 unless on (instance) tradepost_raft_has_leader
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} did not hold what the masters do"
          impact: "People there may have seen wrong values."
          description: "A digest differed. The node repairs itself and says in its log what differed; find out why: a disk, memory, or a fault of the program."
      - alert: RepairDoesNotCure
        expr: increase(tradepost_state_incurable_total[1h]) > 0
        labels: {severity: page}
        annotations:
          summary: "repairs do not make {{ $labels.instance }} the masters' equal"
          impact: "The site gets no news, and may show wrong values."
          description: "Its base stays where it is. Run `tradepost check` at the master that `tradepost status` names, it may be the one that is wrong; if it finds nothing, stop the node, move its base.db away and start it."
      - alert: StateSuspect
        expr: tradepost_state_suspect_age_seconds > 900
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has waited a quarter of an hour for a repair"
          impact: "Some records there may be wrong."
          description: "It reaches no master, or the repair does not cure: see `tradepost status`."
      - alert: DamageFound
        expr: increase(tradepost_store_damage_total[10m]) > 0
        labels: {severity: page}
        annotations:
          summary: "stored bytes of {{ $labels.instance }} have changed by themselves ({{ $labels.db }})"
          impact: "Some records cannot be read until they are repaired. In a journal, edits that were not yet sent are at risk."
          description: "Suspect its disk or memory. A base repairs itself; with a damaged journal the node takes no more edits: keep a copy of the directory, let it push what it can, then restore the journal or let the node join anew on another disk."
      - alert: SyncFailed
        expr: increase(tradepost_store_sync_failures_total[10m]) > 0 or tradepost_store_in_doubt > 0
        labels: {severity: page}
        annotations:
          summary: "the disk of {{ $labels.instance }} did not confirm a write ({{ $labels.db }})"
          impact: "People at this node may be unable to save."
          description: "What was acknowledged is safe. No edit is taken until the disk confirms what the file shows; the node tries at every edit and session, and goes on by itself. Replace the disk: one that fails to sync once will again."
      - alert: ScrubOld
        expr: time() - tradepost_scrub_round_timestamp_seconds > 3 * 86400
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has not read its {{ $labels.db }} whole for three days"
          impact: "Damage to records that nobody reads stays unnoticed."
          description: "The scrub waits for a node that is always busy, or its rate is too low for the file: raise scrub.mb_per_second."
  - name: tradepost-backups
    rules:
      - alert: BackupOld
        expr: time() - max(tradepost_backup_timestamp_seconds) > 36 * 3600
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "the last backup of the masters is older than 36 hours, or there is none"
          impact: "If all masters are lost, so is what head office has done since."
          description: "Branches keep their decided edits for 14 days for masters that lost them; what head office edits itself is in the masters' files and backups only. Run `tradepost backup run`, or set up a schedule if there is none: docs/backup.md."
      - alert: BackupMissed
        expr: time() - max by (target) (tradepost_backup_last_success_timestamp_seconds) > 2 * max by (target) (tradepost_backup_interval_seconds)
        for: 15m
        labels: {severity: page}
        annotations:
          summary: "two scheduled backups to {{ $labels.target }} were not made"
          impact: "More would be lost with the masters than was planned."
          description: "`tradepost backup schedule` shows the last error: room, credentials, the way to the target. Mend it, then `tradepost backup run`."
      - alert: DrillOld
        expr: time() - max by (target) (tradepost_backup_drill_last_success_timestamp_seconds) > 35 * 86400
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "no backup at {{ $labels.target }} was restored for trial in 35 days"
          impact: "Nobody knows whether the backups and their key work."
          description: "Run `tradepost backup drill` with the identity that opens them: docs/backup.md."
      - alert: RestoreRunning
        expr: tradepost_replication_moving > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has been going over to restored masters for half an hour"
          impact: "The site gets no news until it is through."
          description: "People there are still shown what was before the restore; their edits are taken. `tradepost status` there says how far it is. If it does not move, look at its line and at the load of the masters."
      - alert: RestoreLostEdits
        expr: increase(tradepost_restore_lost_edits_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} held edits of head office that the restored masters lack"
          impact: "These edits are in no record any more."
          description: "Collect the file lost-*.jsonl from its directory: it names them. They are to be made anew; see docs/restore.md."
  - name: tradepost-relays
    rules:
      - alert: RelayLags
        expr: tradepost_replication_lag_seconds > 60 and on (instance) (tradepost_relay_sessions > 0 or tradepost_replication_sessions > 0)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} serves branches and is a minute behind the masters"
          impact: "Every branch below it is as far behind."
          description: "The branches below show what it has, and say how old that is. Look at its line, its disk and its load; `tradepost status` there names the node above it. Stop it, and its branches go to another one."
      - alert: RelayServesNobody
        expr: tradepost_relay_trouble > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "the relay {{ $labels.instance }} sends its branches away"
          impact: "More traffic on the long lines; a branch without another way is cut off."
          description: "It has no data yet, no way up, or a base that is being repaired: `tradepost status` there says which. Its branches go on with another relay or the masters, over longer lines."
      - alert: UpstreamFlaps
        expr: increase(tradepost_upstream_changes_total{reason="nearer"}[2h]) > 4
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} goes to and fro between nodes that serve it"
          impact: "Each change delays edits by a handshake."
          description: "Round trips change places by more than a fifth every few minutes, or the nearer node turns it away: see candidates in `tradepost status -o json`, and the logs of both nodes."
  - name: tradepost-wan
    rules:
      - record: line:tradepost_wan_rtt_seconds:mean15m
        expr: rate(tradepost_wan_rtt_seconds_sum{proto!="browser"}[15m]) / (rate(tradepost_wan_rtt_seconds_count[15m]) > 0)
      - alert: PeerRTTShift # the last probe stands until the next: 30 minutes, or 10 hours among 200 nodes
        expr: last_over_time(line:tradepost_wan_rtt_seconds:mean15m[12h]) > 0.01 + 2 * quantile_over_time(0.5, line:tradepost_wan_rtt_seconds:mean15m[7d:5m])
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "the round trip from {{ $labels.instance }} to {{ $labels.peer_site }} is twice what it was this week"
          impact: "Edits travel slower, and the placement rests on distances that no longer hold."
          description: "`tradepost wan history` says since when. The line is full, or takes another route: ask its provider. If it stays so, plan anew."
      - alert: LineLosesPackets
        expr: avg by (instance) (tradepost_wan_loss_ratio < 1) > 0.05
        for: 2h
        labels: {severity: ticket}
        annotations:
          summary: "the lines of {{ $labels.instance }} lose {{ $value | humanizePercentage }} of probes"
          impact: "Replication stalls now and then, and catching up is slow."
          description: "`tradepost wan probe` there shows each line. If all lose, it is that site's access or router. Peers that do not answer at all are not counted."
      - alert: ApplyPaused
        expr: max(tradepost_placement_paused) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "a plan has been paused for half an hour"
          impact: "Clients are served. The move is not finished, and no other plan can be applied."
          description: "`tradepost placement history` says what it waits for. Mend that and it goes on, or go back with `tradepost placement rollback`."
      - alert: LayoutDrift
        expr: max(tradepost_placement_layout_drift) > 0
        for: 6h
        labels: {severity: ticket}
        annotations:
          summary: "nodes do not stand or serve as the applied plan says"
          impact: "What the plan promised of latency and survival may not hold."
          description: "`tradepost placement verify` shows the difference. Take the change back, or apply a new plan."
      - alert: PlanMissesLatency
        expr: max by (role) (tradepost_placement_measured_latency_seconds{percentile="95"}) > 0.01 + 1.5 * max by (role) (tradepost_placement_predicted_latency_seconds{percentile="95"})
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "clients of {{ $labels.role }} wait half as long again as the plan predicted"
          impact: "Some sites are slower than was paid for."
          description: "`tradepost placement verify` names the sites. Is their nearest node drained or down? If lines or demand have changed, plan anew."
  - name: tradepost-security
    rules:
      - alert: AuditBroken
        expr: tradepost_audit_late_seconds > 10 or increase(tradepost_audit_append_failures_total[5m]) > 0 or tradepost_audit_checkpoint_age_seconds > 600
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot put on record who does what"
          impact: "What cannot be put on record is not done: people at this node are about to be locked out."
          description: "While its writes fail it takes no edits, and after a minute it shows nothing any more. See to the disk of its directory: is it full, or failing?"
      - alert: AuditDamaged
        expr: tradepost_audit_damaged > 0
        labels: {severity: security}
        annotations:
          summary: "the record of who did what at {{ $labels.instance }} was damaged"
          impact: "Who saw what before the damage may not be provable."
          description: "The node has begun a new one, and keeps the old one as audit.damaged-1 in its directory. Find out whether it was the disk or somebody: see docs/audit.md. Then take it away and restart the node."
      - alert: LeaseRefused
        expr: increase(tradepost_leases_refused_total[1h]) > 0
        labels: {severity: security}
        annotations:
          summary: "{{ $labels.instance }} was given a lease that is not right ({{ $labels.code }})"
          impact: "None while the lease that the branch has lasts."
          description: "Somebody has forged a master's record on its way to the branch, or put back an old one. The branch keeps the lease it has. Look at the relay above it (`tradepost status`), and at who has access to that machine."
      - alert: InsiderHeldUp
        expr: sum by (instance) (increase(tradepost_insider_findings_total{verdict=~"step_up|block"}[1h])) > 0
        labels: {severity: security}
        annotations:
          summary: "somebody at {{ $labels.instance }} wants to see more customers than anybody needs"
          impact: "That user has to sign in again or is blocked for the hour. Customer data may be leaving."
          description: "The attention list says who (tradepost conflict list --kind alert). Ask what it is for; tradepost insider lift lets them go on: see docs/insider.md."
      - alert: BulkRead
        expr: increase(tradepost_bulk_read_blocked_total[15m]) > 10
        labels: {severity: security}
        annotations:
          summary: "a {{ $labels.actor_kind }} at {{ $labels.instance }} keeps asking for records after being held up"
          impact: "It gets none. A program that does not stop may be copying customers."
          description: "`tradepost insider list` there says who, `tradepost audit query` what has left. If a token is stolen, stop it: docs/connectors.md."
      - alert: AuditContradicted
        expr: max(increase(tradepost_audit_witness_failures_total[1h])) > 0
        labels: {severity: security}
        annotations:
          summary: "a node has announced an audit log that contradicts its earlier one"
          impact: "Entries may have been removed."
          description: "`tradepost conflict list` names the node. Unless its disk was put back from a copy, keep its directory as evidence and see docs/audit.md."
      - alert: PasswordGuessing
        expr: sum by (instance) (increase(tradepost_sign_ins_total{outcome=~"unauthorized|too_many_attempts"}[15m])) > 100
        labels: {severity: security}
        annotations:
          summary: "over a hundred sign-ins have failed at {{ $labels.instance }} in a quarter of an hour"
          impact: "The node slows them down; the users concerned may have to wait too."
          description: "Block the source in front of the node, and ask for a second factor: docs/sign-in.md. `tradepost session list` shows who is in."
