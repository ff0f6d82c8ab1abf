package app

import (
	"context"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// None is the input or the result of a use case that has none.
type None struct{}

// ByID is the input of a use case about one record of a known entity.
type ByID struct {
	ID crm.RecordID `path:"id" doc:"Id of the record"`
}

// A Ref is the input of a use case about one record of any entity.
type Ref struct {
	Entity string       `path:"entity"`
	ID     crm.RecordID `path:"id" doc:"Id of the record"`
}

// A File is a result that is not JSON.
type File struct {
	Name    string // may be ""
	Type    string // media type
	Content []byte
}

// A Call is one request of a caller, whatever its protocol. The protocol fills in the first group
// of fields, calls [Call.Begin] and [Call.Identify], runs a use case, and calls [Call.Finish]
// before any part of the result leaves. A Call is not safe for concurrent use.
type Call struct {
	Caller
	App     *App
	Address string        // IP address of the caller; "": unknown
	Reason  string        // the caller's justification, for the audit log
	Demand  crm.Demand    // that reads must meet
	Wait    time.Duration // for the masters' decision on an edit; 0: do not wait
	Site    string        // the caller's site, if it is not this node's
	// Recheck returns an error if the caller would no longer be admitted. Nil: always admitted.
	Recheck func() error
	// Charge receives the cost of the call as it accrues, in records examined. It may be nil.
	Charge func(records int)
	Buffer []byte // spare memory for a [JSON] result; it may be nil

	// Reads and writes set the following fields.
	Freshness *crm.Freshness // of the last read; nil before the first
	Emergency *crm.Record    // the break-glass access that the caller used; nil: none
	Scanned   int            // records examined
	Version   string         // identifies the state of the result, for conditional requests; "": none
	Replayed  bool           // an earlier attempt with the same idempotency key committed every edit

	freshness crm.Freshness
	trail     trail
}

// Costs of work other than examining a record, in records.
const (
	costOp     = 50      // one op of an edit
	costSecond = 100_000 // one second of a read that failed or was abandoned
)

// Cost charges the caller for work worth that many examined records.
func (c *Call) Cost(records int) {
	if c.Charge != nil {
		c.Charge(records)
	}
}

// A Reader shows what the caller of a Call may see. It is valid until the function that received
// it returns.
//
// A use case must pass every record that its result names to [Call.Disclose]. [Reader.Hit] and
// an [Encoder] do that themselves.
type Reader struct {
	*store.Reader
	*Call
}

// Hit returns the id, title and token of a record.
func (rd *Reader) Hit(e *crm.Entity, rec *crm.Record) api.Hit {
	return api.Hit{ID: rd.Disclose(rec.ID), Entity: e.Name, Title: e.TitleOf(rec), Token: rd.Token(rec).String()}
}

// Read is [App.Read] with the caller and the demand of the call.
func (c *Call) Read(ctx context.Context, fn func(*Reader) error) error {
	return c.ReadAt(ctx, c.Demand, fn)
}

// ReadAt is Read with another demand.
func (c *Call) ReadAt(ctx context.Context, d crm.Demand, fn func(*Reader) error) error {
	f, err := c.App.Read(ctx, c.Caller, d, func(rd *store.Reader) error {
		start := c.App.Now()
		err := fn(c.reader(rd))
		if err != nil {
			c.Cost(int(c.App.Now().Sub(start).Seconds() * costSecond))
		}
		return err
	})
	if err == nil {
		c.freshness, c.Freshness = f, &c.freshness
	}
	return err
}

func (c *Call) reader(rd *store.Reader) *Reader {
	c.Emergency = rd.Emergency()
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

// Online reports whether the node hears from a master.
func (c *Call) Online(ctx context.Context) (bool, error) {
	err := c.ReadAt(ctx, Local, func(*Reader) error { return nil })
	return c.freshness.Connected, err
}

// Admitted returns an error if the caller has lost access since the call began.
func (c *Call) Admitted() error {
	if c.Recheck == nil {
		return nil
	}
	return c.Recheck()
}

// recheckEvery is how often While checks that the caller still has access.
const recheckEvery = 500 * time.Millisecond

// While runs slow work. If the caller loses access meanwhile, it cancels the context of the work
// and returns the reason. It reads on its own, so it must not be called within a Read.
func (c *Call) While(ctx context.Context, work func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var checking sync.WaitGroup
	checking.Go(func() {
		tick := time.NewTicker(recheckEvery)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			if err := c.Admitted(); err != nil {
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
	checking.Wait()
	return err
}
