package app

import (
	"fmt"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
)

// An ExportPlan lists the records of a download in advance, so that the quota can refuse it before its first byte.
type ExportPlan struct {
	call    *Call
	limit   int // 0: none
	records map[audit.Record]bool
}

// PlanExport returns an empty plan.
func (c *Call) PlanExport() *ExportPlan {
	p := &ExportPlan{call: c, records: map[audit.Record]bool{}}
	if detector := c.App.cfg.Anomalies; detector != nil && c.auditState.policy != 0 {
		p.limit = detector.ExportLimit(c.Actor, c.auditState.entry.Time)
	}
	return p
}

// Add adds a record of the named entity.
func (p *ExportPlan) Add(entity string, id crm.RecordID) {
	p.records[audit.Record{Entity: entity, ID: id}] = true
}

// Full reports whether more records would not change the result of Admit.
func (p *ExportPlan) Full() bool { return p.limit == 0 || len(p.records) > p.limit }

// Admit returns an error with [CodeStepUp] or [CodeReadQuotaExceeded] if the records do not fit in the caller's quota. A
// refusal raises an alert, but uses none of the quota. Otherwise the records are counted at once, so that concurrent
// exports cannot exceed the quota together, and [Call.AuditExport] no longer refuses any.
func (p *ExportPlan) Admit() error {
	c := p.call
	if p.limit == 0 {
		return nil
	}
	read := anomaly.Access{Actor: c.Actor, At: c.auditState.entry.Time, Addr: c.Address, AuthenticatedAt: c.AuthenticatedAt,
		Export: true, Planned: true}
	for r := range p.records {
		read.Records = append(read.Records, r)
	}
	err := c.App.checkQuota(read)
	if c.auditState.admitted = err == nil; err != nil {
		c.App.metrics.countDisclosed(c.Actor, len(read.Records), true, true)
	}
	if p.Full() { // waiting would not help
		message := fmt.Sprintf("the export has more than the %d records that your quota allows in an hour; "+
			"export fewer, or ask the operator to run it or to raise read_quota", p.limit)
		return &crm.Error{Code: CodeReadQuotaExceeded, Item: c.Actor, Message: message}
	}
	return err
}

// RequireRevealReason returns an error unless the caller has signed in recently, and has said why they export encrypted fields.
func (c *Call) RequireRevealReason() error {
	if err := c.RequireRecentLogin(c.App.Now()); err != nil {
		return err
	}
	if strings.TrimSpace(c.Reason) == "" {
		return Invalid(api.HeaderReason, "set this header to your reason for viewing encrypted fields; it is recorded in the audit log with your name")
	}
	return nil
}
