package privacy

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/audit"
)

const (
	defaultEntries = 100
	maxAsTitle     = 3 // records that an entry of a list names
)

// MayAudit reports whether the user may read the audit log. That takes permission to read all
// break-glass access and the accounts of every territory.
func MayAudit(rd *app.Reader) (bool, error) {
	for _, name := range []string{"emergency", "account"} {
		e := rd.Schema().Entity(name)
		if e == nil {
			return false, nil
		}
		if ok, err := rd.May(access.Read, &crm.Record{Entity: e.ID, Territory: crm.HeadOffice}); !ok || err != nil {
			return false, err
		}
	}
	return true, nil
}

func auditLog(rd *app.Reader) (*audit.Log, error) {
	log := rd.App.Env().Audit
	if log == nil {
		return nil, app.NotOffered("audit", "a node where people work")
	}
	if ok, err := MayAudit(rd); !ok {
		return nil, cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: "audit", Message: "your role does not let you read who has seen what; ask an auditor or an administrator"}))
	}
	return log, nil
}

// An AuditFilter selects entries of the audit log.
type AuditFilter struct {
	Actor   string       `query:"actor"`
	Record  crm.RecordID `query:"record" doc:"A record that was read or changed"`
	Entity  string       `query:"entity"`
	Action  string       `query:"action" doc:"An action, or its start up to a dot"`
	Kind    string       `query:"kind" enum:"look,edit,export,reveal,session,act"`
	Outcome string       `query:"outcome" doc:"An error code, or any for all errors"`
	Since   time.Time    `query:"since" doc:"Inclusive"`
	Until   time.Time    `query:"until" doc:"Exclusive"`
}

func (f AuditFilter) query(routine bool) audit.Query {
	return audit.Query{Actor: f.Actor, Record: f.Record, Entity: f.Entity, Action: f.Action, Outcome: f.Outcome, From: f.Since, To: f.Until,
		Only: func(e *audit.Entry) bool { return (routine || e.Kind != "") && (f.Kind == "" || f.Kind == e.Kind) }}
}

// AuditInput is the input of ListAudit.
type AuditInput struct {
	AuditFilter
	Limit  int   `query:"limit" minimum:"1" maximum:"200" doc:"Maximum number of entries; 100 by default"`
	Before int64 `query:"before" minimum:"1" doc:"next of the previous page"`
}

// ListAudit returns a page of this node's audit log, the newest first, without routine entries.
func ListAudit(rd *app.Reader, in AuditInput) (api.Deeds, error) {
	out, limit := api.Deeds{Items: []api.Deed{}}, cmp.Or(in.Limit, defaultEntries)
	log, err := auditLog(rd)
	if err != nil {
		return out, err
	}
	found, err := log.Last(in.query(false), in.Before, limit)
	if err != nil {
		return out, err
	}
	for i := range found {
		d, err := deed(rd, &found[i])
		if err != nil {
			return out, err
		}
		out.Items = append(out.Items, d)
	}
	if len(found) == limit {
		out.Next = found[limit-1].Number
	}
	rd.Scanned += len(found)
	return out, nil
}

func deed(rd *app.Reader, f *audit.Found) (api.Deed, error) {
	d := api.Deed{Number: f.Number, Time: f.Time, Kind: f.Kind, Actor: f.Actor, Action: f.Action, Entity: f.Entity, Count: max(len(f.Records), f.Rows), Outcome: f.Outcome, Reason: f.Reason}
	if name, _, _ := strings.Cut(f.Action, "."); d.Entity == "" && rd.Schema().Entity(name) != nil {
		d.Entity = name
	}
	e := rd.Schema().Entity(d.Entity)
	if e == nil || len(f.Records) > maxAsTitle {
		return d, nil
	}
	for _, id := range f.Records {
		title, err := rd.Title(e.ID, id)
		if err != nil {
			return d, err
		}
		if title != "" {
			d.Records = append(d.Records, api.Titled{ID: rd.Disclose(id), Title: title})
		}
	}
	return d, nil
}

// ExportAudit writes the entries of this node's audit log as JSON lines, the oldest first. It writes
// nothing if the caller lacks permission, and stops if the caller loses access.
func ExportAudit(ctx context.Context, c *app.Call, in AuditFilter, w io.Writer) error {
	log, err := app.Query(ctx, c, auditLog)
	if err != nil {
		return err
	}
	if err := c.RequireRecentLogin(c.App.Now()); err != nil {
		return err
	}
	return c.While(ctx, func(ctx context.Context) error {
		out := bufio.NewWriterSize(w, 64<<10)
		for f, err := range log.Read(in.query(true)) {
			if err = cmp.Or(err, context.Cause(ctx)); err != nil {
				return err
			}
			if _, err := out.Write(append(f.AppendLine(out.AvailableBuffer()), '\n')); err != nil {
				return err
			}
		}
		return out.Flush()
	})
}

// VerifyAudit returns the use case that checks every entry of the audit log against its signed
// checkpoints. verify does the check and names the signer; it may be nil.
func VerifyAudit(verify func() (audit.Verified, string, error)) func(context.Context, *app.Call, app.None) (api.AuditCheck, error) {
	return func(ctx context.Context, c *app.Call, _ app.None) (out api.AuditCheck, err error) {
		if _, err := app.Query(ctx, c, auditLog); err != nil {
			return out, err
		}
		if verify == nil {
			return out, app.NotOffered("verify audit log", "a node where people work")
		}
		v, signer, err := verify()
		if err != nil {
			return out, err
		}
		out = api.AuditCheck{Signer: signer, First: v.First, Entries: v.Size, Root: v.Root.String(), Heads: v.Checkpoints}
		if v.Finding != nil {
			out.Finding, out.Root = v.Finding.Err().Message, ""
		}
		return out, nil
	}
}

// Watched returns how many records each user has read at this node in this hour, the most first.
func Watched(_ context.Context, c *app.Call, _ app.None) (out api.Items[api.Watched], err error) {
	if watch := c.App.Env().Watch; watch != nil {
		for _, a := range watch.Standings(c.App.Now()) {
			out.Items = append(out.Items, api.Watched{Actor: a.Actor, Shown: a.Shown, Exported: a.Exported, Usual: a.Usual, State: a.Verdict.String()})
		}
	}
	return out, nil
}

// LiftInput is the input of Lift.
type LiftInput struct {
	Actor string `path:"actor" doc:"E-mail address of the user"`
}

// Lift lets a user who has hit the hourly limit read as many records again.
func Lift(_ context.Context, c *app.Call, in LiftInput) (app.None, error) {
	if watch := c.App.Env().Watch; watch == nil || !watch.Lift(in.Actor, c.App.Now()) {
		return app.None{}, &crm.Error{Code: crm.CodeNotFound, Item: app.Truncate(in.Actor), Message: "this node holds nobody up who is called so; `tradepost insider list` shows whom it does"}
	}
	return app.None{}, nil
}
