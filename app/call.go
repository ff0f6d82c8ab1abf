package app

import (
	"context"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// None is the input or the result of a use case that has none.
type None struct{}

// ByID is the input of a use case about one record of a known entity.
type ByID struct {
	ID crm.RecordID `path:"id" doc:"ID of the record"`
}

// A Ref is the input of a use case about one record of any entity.
type Ref struct {
	Entity string       `path:"entity"`
	ID     crm.RecordID `path:"id" doc:"ID of the record"`
}

// A File is a result that is not JSON.
type File struct {
	Name    string // may be ""
	Type    string // media type
	Content []byte
}

// A Call is one request from a caller, independent of the protocol. The protocol handler fills in the
// first group of fields, calls [Call.BeginAudit] and [Call.Identify], runs a use case, and calls
// [Call.FinishAudit] before it sends any part of the result. A Call is not safe for concurrent use.
type Call struct {
	Caller
	App         *App
	Address     string          // IP address of the caller; "": unknown
	Reason      string          // the caller's justification, for the audit log
	Consistency crm.Consistency // consistency level of reads
	Wait        time.Duration   // how long to wait for the masters' decision on an edit; 0: do not wait
	Site        string          // the caller's site, if it is not this node's
	// Recheck returns an error if the caller has lost access. If it is nil, access is not checked again.
	Recheck func() error
	// OnCost receives the cost of the call as it accrues, in records examined, for rate limiting. It may be
	// nil.
	OnCost func(records int)
	Buffer []byte // spare memory for a [JSON] result; it may be nil

	// Reads and writes set the following fields.
	Freshness      *crm.Freshness // freshness of the last read; nil before the first read
	BreakGlass     *crm.Record    // the break-glass access that the caller used; nil: none
	RecordsScanned int            // number of records examined
	ETag           string         // identifies the state of the result, for conditional requests; "": none
	Replayed       bool           // an earlier attempt with the same idempotency key committed every edit

	freshness  crm.Freshness
	auditState auditState
}

// Rate-limit costs of other work, expressed as an equivalent number of records examined.
const (
	costPerOp           = 50      // cost of one op of an edit
	costPerFailedSecond = 100_000 // cost of each second spent on a read that failed or was abandoned
)

// AddCost charges the caller's rate limit for work equivalent to examining that many records.
func (c *Call) AddCost(records int) {
	if c.OnCost != nil {
		c.OnCost(records)
	}
}

// A Reader reads the data that the caller of a Call may see. It is valid until the function that received
// it returns.
//
// A use case must pass every record that appears in its result to [Call.Disclose]. [Reader.SearchHit] and
// an [Encoder] do that themselves.
type Reader struct {
	*store.Reader
	*Call
}

// SearchHit returns the ID, title and version of a record, and adds the record to the audit entry.
func (rd *Reader) SearchHit(e *crm.Entity, rec *crm.Record) api.SearchHit {
	return api.SearchHit{ID: rd.Disclose(e.Name, rec.ID), Entity: e.Name, Title: e.TitleOf(rec), ETag: rd.Version(rec).String()}
}

// UserRecord returns the record of the caller, or nil if the caller is not a user. It must not be modified.
func (rd *Reader) UserRecord() (*crm.Record, error) {
	e := rd.Schema().Entity("user")
	if e == nil || e.Field(field.Email) == nil || !e.Field(field.Email).Unique {
		return nil, nil
	}
	id, found, err := rd.Lookup(e, e.Field(field.Email), crm.EmailValue(rd.Actor))
	if !found || err != nil {
		return nil, err
	}
	return rd.SharedRecord(e.ID, id)
}

// Read calls [App.Read] with the call's caller and consistency level.
func (c *Call) Read(ctx context.Context, fn func(*Reader) error) error {
	return c.ReadAt(ctx, c.Consistency, fn)
}

// ReadAt is like Read, with an explicit consistency level.
func (c *Call) ReadAt(ctx context.Context, consistency crm.Consistency, fn func(*Reader) error) error {
	f, err := c.App.Read(ctx, c.Caller, consistency, func(rd *store.Reader) error {
		start := c.App.Now()
		err := fn(c.reader(rd))
		if err != nil {
			c.AddCost(int(c.App.Now().Sub(start).Seconds() * costPerFailedSecond))
		}
		return err
	})
	if err == nil {
		c.freshness, c.Freshness = f, &c.freshness
	}
	return err
}

func (c *Call) reader(rd *store.Reader) *Reader {
	c.BreakGlass = rd.BreakGlass()
	c.auditState.resolveEntity(rd)
	return &Reader{rd, c}
}

// Query is [Call.Read] for a function with a result.
func Query[T any](ctx context.Context, c *Call, fn func(*Reader) (T, error)) (out T, err error) {
	err = c.Read(ctx, func(rd *Reader) error {
		out, err = fn(rd)
		return err
	})
	return out, err
}

// Online reports whether the node is connected to a master.
func (c *Call) Online(ctx context.Context) (bool, error) {
	err := c.ReadAt(ctx, Local, func(*Reader) error { return nil })
	return c.freshness.Connected, err
}

// CheckAccess returns an error if the caller has lost access since the call began.
func (c *Call) CheckAccess() error {
	if c.Recheck == nil {
		return nil
	}
	return c.Recheck()
}

// recheckInterval is how often WhileAuthorized checks that the caller still has access.
const recheckInterval = 500 * time.Millisecond

// WhileAuthorized runs slow work. If the caller loses access in the meantime, it cancels the work's
// context and returns the reason. It performs its own reads, so it must not be called inside a Read.
func (c *Call) WhileAuthorized(ctx context.Context, work func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		tick := time.NewTicker(recheckInterval)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			if err := c.CheckAccess(); err != nil {
				cancel(err)
				return
			}
		}
	})
	err := work(ctx)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		err = cause
	}
	cancel(nil)
	wg.Wait()
	return err
}
