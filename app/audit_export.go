package app

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
)

// An ExportPlan lists the records of a download in advance, so that the quota can refuse it before its first byte.
type ExportPlan struct {
	call    *Call
	limit   int                   // 0: none
	left    int                   // the part of limit that is unused
	rows    int                   // calls of Add
	records map[audit.Record]bool // at most limit+1
}

// PlanExport returns an empty plan.
func (c *Call) PlanExport() *ExportPlan {
	p := &ExportPlan{call: c, records: map[audit.Record]bool{}}
	if detector := c.App.cfg.Anomalies; detector != nil && c.auditState.policy != 0 {
		p.limit, p.left = detector.ExportLimit(c.Actor, c.auditState.entry.Time)
	}
	return p
}

// Add adds a record of the named entity. Call it once for each record of the file.
func (p *ExportPlan) Add(entity string, id crm.RecordID) {
	p.rows++
	p.AddLinked(entity, id)
}

// AddLinked adds a linked record whose title appears in the file.
func (p *ExportPlan) AddLinked(entity string, id crm.RecordID) {
	if len(p.records) <= p.limit {
		p.records[audit.Record{Entity: entity, ID: id}] = true
	}
}

// Limited reports whether the caller has a quota. If not, the plan needs no records.
func (p *ExportPlan) Limited() bool { return p.limit > 0 }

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
	if len(p.records) > p.limit || crm.CodeOf(err) == CodeReadQuotaExceeded {
		return &crm.Error{Code: CodeReadQuotaExceeded, Item: c.Actor, Message: p.refusal()}
	}
	return err
}

func (p *ExportPlan) refusal() string {
	const advice = "; export fewer, or ask the operator to run it or to raise read_quota" // waiting would not help
	switch {
	case p.rows > p.limit:
		return fmt.Sprintf("the export has %d records, and your quota allows %d in an hour", p.rows, p.limit) + advice
	case len(p.records) > p.limit:
		return fmt.Sprintf("the export has %d records, and with their linked records exceeds the %d "+
			"that your quota allows in an hour", p.rows, p.limit) + advice
	}
	nextHour := p.call.auditState.entry.Time.Truncate(time.Hour).Add(time.Hour).UTC().Format("15:04 UTC")
	return fmt.Sprintf("the export has %d records, and %d of the %d that your quota allows are left in this hour: "+
		"try again at %s, or contact an administrator", len(p.records), p.left, p.limit, nextHour)
}

// An ExportShortfall says that a role may export only some of the records that it may read.
type ExportShortfall struct {
	Readable, Exportable int
	Limit                string // a clause that says which records the role may export
}

// FindExportShortfall counts the records of e that match where. It returns nil if the user may export all that they may
// read. The errors include that of [ExportReader].
func (rd *Reader) FindExportShortfall(ctx context.Context, e *crm.Entity, where *query.Expr) (*ExportShortfall, error) {
	exportable, err := ExportReader(rd.Reader, e)
	if err != nil || exportable.ShowsAll(e.ID) {
		return nil, err
	}
	var out ExportShortfall
	count := func(rec *crm.Record) error {
		allowed, err := exportable.Record(rec.Entity, rec.ID)
		if out.Readable++; allowed != nil {
			out.Exportable++
		}
		return err
	}
	for list := (query.List{Entity: e, Where: where, Limit: query.MaxLimit}); ; {
		page, err := rd.ListFunc(list, count)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		if list.Cursor = page.Next; page.Next == "" {
			break
		}
	}
	if out.Exportable == out.Readable {
		return nil, nil
	}
	switch coverage, _, err := exportable.Coverage(e, ""); {
	case err != nil:
		return nil, err
	case coverage.Owners == access.Own:
		out.Limit = "your role may export only your own records"
	case coverage.Owners == access.Team:
		out.Limit = "your role may export only the records of your team"
	default:
		out.Limit = "your role may export only the records of your territories"
	}
	return &out, nil
}

// WaiveExportQuota lets the call export any number of records. They are still logged and counted, and raise the usual alerts.
func (c *Call) WaiveExportQuota() { c.auditState.admitted = true }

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
