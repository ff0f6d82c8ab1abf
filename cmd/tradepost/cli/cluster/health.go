package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/preflight"
)

// QuorumFinding says how the masters are; it is of grade ill if one is not healthy.
func QuorumFinding(ctx context.Context, api *client.Client, ill preflight.Grade) preflight.Finding {
	s, err := api.Autopilot(ctx)
	f := preflight.Finding{Check: "quorum", Grade: preflight.Good, Found: quorumText(s)}
	switch {
	case err != nil:
		f.Grade, f.Found, f.Remedy = preflight.Warning, "the masters' health was not told", "Only admins are told: look at tradepost status of each master."
	case !s.Healthy:
		f.Grade, f.Remedy = ill, "Start or replace that master; tradepost operator autopilot state shows more."
		for _, x := range s.Servers {
			if !x.Healthy {
				f.Found += fmt.Sprintf("; node %d %s", x.Node, x.Trouble)
			}
		}
	case s.FailureTolerance == 0:
		f.Grade, f.Remedy = preflight.Warning, "Nothing is decided while a voter is down; branches work on. With three voters one may be."
	}
	return f
}

// Diagnose prints the findings, and ends with the verdict if one is a failure.
func Diagnose(c *cli.Env, found []preflight.Finding, detailed bool, verdict string) error {
	if err := c.Print(cli.List(found), func(w io.Writer) {
		for _, f := range found {
			fmt.Fprintf(w, "%-7s  %s: %s\n", f.Grade, f.Check, f.Found)
			if f.Remedy != "" {
				fmt.Fprintf(w, "         → %s\n", f.Remedy)
			}
		}
	}); err != nil {
		return err
	}
	worst := preflight.Worst(found)
	if worst == preflight.Failure {
		return &crm.Error{Code: cli.CodeUnfit, Message: verdict + ": see what is marked as a failure"}
	}
	return cli.Attention(detailed && worst == preflight.Warning)
}

const (
	mostOffset = time.Second      // between a branch's clock and the masters', before somebody should look
	mostWait   = 10 * time.Minute // of an edit in an outbox that has a line
	mostBackup = 26 * time.Hour   // since the last one: a day, and some time to make it
)

// Symptoms are what a node's state says of its health.
func Symptoms(s api.Status, now time.Time) []preflight.Finding {
	var out []preflight.Finding
	add := func(grade preflight.Grade, check, remedy, format string, args ...any) {
		out = append(out, preflight.Finding{Check: check, Grade: grade, Found: fmt.Sprintf(format, args...), Remedy: remedy})
	}
	if s.Ready {
		add(preflight.Good, "node", "", "%s of %s, ready", s.Role, s.Site)
	} else {
		add(preflight.Failure, "node", "Its log and docs/alerts.md say what to do.", "not ready: %s", s.NotReady)
	}
	if s.Ready && !s.Sealing {
		add(preflight.Warning, "sealed fields", "It gets them from a master; one that was restored needs tradepost key import.", "no keys, so none can be entered or revealed")
	}
	if r := s.ReplicaStatus; r != nil {
		switch {
		case r.Connected:
		case slices.Contains([]crm.Code{crm.CodeFrozen, crm.CodeFenced, crm.CodeRemoved}, r.Code):
			add(preflight.Failure, "line to head office", "Its edits wait until somebody acts: see NodeTurnedAway in docs/alerts.md.", "the masters turn it away: %s", r.Trouble)
		default:
			add(preflight.Warning, "line to head office", "People work on while the lease lasts. Look at the line, and at the firewall of the masters.", "cut: %s", r.Trouble)
		}
		if r.Lease != nil && r.Lease.State != auth.Open.String() {
			add(preflight.Failure, "lease", "Bring the line back; if it is up, see that a master leads.", "%s", leaseText(r.Lease))
		}
		if off := time.Duration(r.OffsetMillis * float64(time.Millisecond)); off.Abs() > mostOffset {
			add(preflight.Warning, "clock", "Start chrony or systemd-timesyncd.", "%v away from that of the masters", off.Round(time.Millisecond))
		}
		if old := r.Outbox.Oldest; r.Connected && !old.IsZero() && now.Sub(old) > mostWait {
			add(preflight.Warning, "edits to send", "tradepost outbox list shows them, and the node's log why they wait.", "%d wait, the oldest since %s", r.Outbox.Entries, old.Format(time.DateTime))
		}
		if r.Stuck || r.Damage != "" {
			add(preflight.Failure, "data", "docs/alerts.md says what to do about damage.", "damaged, and not mended by itself: %s", r.Damage)
		} else if len(r.Suspect) > 0 {
			add(preflight.Warning, "data", "It repairs itself once it reaches a master; find out why: see StateDiverged in docs/alerts.md.", "digests differ from the masters'")
		}
	}
	if m := s.MasterStatus; m != nil {
		for _, f := range m.Frozen {
			add(preflight.Warning, fmt.Sprintf("node %d", f.Node), "tradepost node thaw --help has the way out.", "frozen, its edits wait at %s", f.Site)
		}
		switch {
		case m.Leader == 0:
			add(preflight.Failure, "masters", "Start the other masters: most of them must run.", "nobody leads")
		case m.BackupAt.IsZero() || now.Sub(m.BackupAt) > mostBackup:
			add(preflight.Warning, "backup", "tradepost backup schedule says why, or how to set one up.", "none since yesterday")
		}
	}
	return out
}
