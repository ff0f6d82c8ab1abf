package app

import (
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
)

// The audit log is the only durable state of anomaly detection. Besides the reads, it has an entry for each restriction
// and each unblock.
const (
	restrictionRoute = "read_quota"
	anomalyAction    = "anomaly." // followed by the name of an anomaly.Action
	unblockAction    = anomalyAction + "unblock"
)

// The reasons of a restriction's entry.
const (
	reasonViews   = "views"
	reasonExports = "exports"
	reasonPlanned = "planned export"
)

func restrictionEntry(read anomaly.Access, action anomaly.Action) audit.Entry {
	e := audit.Entry{Time: read.At, Actor: read.Actor, Route: restrictionRoute, Action: anomalyAction + action.String(), Reason: reasonViews}
	if read.Planned {
		e.Reason = reasonPlanned
	} else if read.Export {
		e.Reason = reasonExports
	}
	return e
}

// Unblock calls [anomaly.Detector.Unblock], and records that in the audit log.
func (c *Call) Unblock(actor string) (wasBlocked bool, err error) {
	if c.App.cfg.Anomalies == nil {
		return false, nil
	}
	if err := c.AuditDetail(unblockAction, crm.Truncate(actor, maxActorBytes)); err != nil {
		return false, err
	}
	return c.App.cfg.Anomalies.Unblock(actor, c.App.Now()), nil
}

// maxActorBytes exceeds the length of any email address.
const maxActorBytes = 320

// ReplayAccess applies an audit entry from before a restart to the read quotas in d.
func ReplayAccess(d *anomaly.Detector, e *audit.Entry) {
	read := anomaly.Access{Actor: e.Actor, At: e.Time}
	switch {
	case e.Outcome != "":
	case e.Route == restrictionRoute:
		read.Export, read.Planned = e.Reason != reasonViews, e.Reason == reasonPlanned
		for _, action := range []anomaly.Action{anomaly.StepUp, anomaly.Block} {
			if e.Action == anomalyAction+action.String() {
				d.Restrict(read, action)
			}
		}
	case e.Kind == KindAction && e.Action == unblockAction:
		actor, _, _ := strings.Cut(e.Reason, ": ")
		d.Unblock(actor, e.Time)
	case e.Kind == KindExport || strings.Contains(e.Route, " /"): // edits have separate entries
		read.Export, read.Admitted, read.Records = e.Kind == KindExport, true, e.Records
		d.Observe(read)
	}
}
