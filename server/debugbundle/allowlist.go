package debugbundle

// Allowlists maps each JSON file of a debug bundle to space-separated patterns for the keys whose string
// values are not redacted; see [Document]. Error messages are not listed, because they may
// quote record data.
var Allowlists = map[string]string{
	"machine/version.json": "version go platform",
	"machine/settings.json": "dir listen.* advertise.* masters city " +
		"log_level log_format *.every sign_in.idle_timeout sign_in.max_age",
	"machine/checks.json": "check severity detail remedy",
	"node/status.json": "role site city cluster version gossip_key as_of backup_at raft.* master tunnel candidates.address " +
		"sealed_keys.lock_id relay.address code health problems.code lease.state lease.warning outbox.oldest sync.* traffic.date diverged_since",
	"node/nodes.json": "id site role status city *_address state since frozen_since thawed version services.* sync.* " +
		"health.state health.problems.code report.sync.* report.traffic.date report.version report.upstream report.last_error " +
		"report.oldest_pending report.lease report.offline_unlock report.certificate_expires_at",
	"node/raft.json":         "id address suffrage",
	"node/autopilot.json":    "contact_limit policy.* servers.*",
	"node/upgrade.json":      "nodes.site nodes.version",
	"node/gossip.json":       "members.* keys.id keys.state keys.from",
	"node/certificates.json": "kind site serial expires_at",
}
