package app

import (
	"cmp"
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// An Edit is a request, and what its result shows. If Result.More is set, the Filler is called
// again once the edit is committed.
type Edit struct {
	crm.Request

	secrets []Secret
}

// A Subject is a record that an edit is about.
type Subject struct {
	Entity *crm.Entity
	ID     crm.RecordID
}

// Show adds a record to the result.
func (ed *Edit) Show(e *crm.Entity, id crm.RecordID) {
	ed.Result.Records = append(ed.Result.Records, crm.RecordRef{Entity: e.ID, ID: id})
}

// Set makes ops the edit, as by a user who has seen what the reader shows now.
func (ed *Edit) Set(rd *Reader, intent string, ops []crm.Op) (err error) {
	for i := range ops {
		if ops[i].Seen, err = SeenNow(rd, rd.Schema().EntityByID(ops[i].Entity), ops[i].Record); err != nil {
			return err
		}
	}
	ed.Intent, ed.Ops = intent, ops
	return nil
}

// A Filler fills in an edit from what the caller sees.
type Filler func(*Reader, *Edit) error

// Written is the result of an edit.
type Written struct {
	api.Written
	Created  bool    `json:"-"`
	TimedOut bool    `json:"-"` // the caller asked to wait for the masters, and they did not decide in time
	Subject  Subject `json:"-"` // the record of WriteOne
}

// WriteOne commits the edit that fill builds, waits for the masters if the call asks for that, and
// returns the one record that the edit shows. Its errors are those of [App.Write].
func (c *Call) WriteOne(ctx context.Context, fill Filler) (Written, error) {
	out, shown, err := c.write(ctx, fill)
	if err == nil {
		out.Record, out.Records, out.Subject = out.Records[0], nil, shown[0]
	}
	return out, err
}

// WriteMany is WriteOne for an edit that shows a list of records.
func (c *Call) WriteMany(ctx context.Context, fill Filler) (Written, error) {
	out, _, err := c.write(ctx, fill)
	c.Version = ""
	return out, err
}

// write builds its result from the receipt, because fill does not run for an edit that an earlier
// attempt committed.
func (c *Call) write(ctx context.Context, fill Filler) (Written, []Subject, error) {
	var ed Edit
	build, err := c.builder(ctx, &ed, fill)
	if err != nil {
		return Written{}, nil, err
	}
	receipt, err := c.App.Write(ctx, c.Caller, c.Demand, build)
	for err == nil && receipt.Result.More {
		receipt, err = c.App.Write(ctx, c.Caller, Local, build)
	}
	c.Replayed, c.trail.edited = receipt.Replayed, err == nil && !receipt.Replayed
	if err != nil {
		return Written{}, nil, err
	}
	decided := c.Await(ctx, &receipt)
	if err := Rejected(receipt.Intent, receipt.Outcome); err != nil {
		return Written{}, nil, err
	}
	out := Written{Written: Receipt(receipt), Created: receipt.Result.Created, TimedOut: c.Wait > 0 && !decided}
	out.Warnings = c.App.ReportSecrets(c.Caller, ed.secrets)
	var shown []Subject
	err = c.ReadAt(ctx, Local, func(rd *Reader) error {
		enc := Encoder{Reader: rd}
		for _, ref := range receipt.Result.Records {
			sub := Subject{rd.Schema().EntityByID(ref.Entity), ref.ID} // no entity if the caller has lost access
			shown = append(shown, sub)
			rec, err := rd.Record(ref.Entity, ref.ID)
			if err != nil {
				return err
			}
			if rec != nil {
				c.Version = rd.Token(rec).String()
			}
			text := []byte("null")
			if sub.Entity != nil && rec != nil && !rec.Deleted {
				text = enc.Record(make([]byte, 0, 512), sub.Entity, rec)
			}
			out.Records = append(out.Records, text)
		}
		return nil
	})
	if !receipt.Replayed { // else the edit may be another node's, and the mark covers it already
		c.freshness.Node, c.freshness.Seq = receipt.Node, max(c.freshness.Seq, receipt.Seq)
	}
	return out, shown, err
}

// Plan fills in an edit without validating or committing it, for use cases that commit it in
// parts with [Call.Commit].
func (c *Call) Plan(ctx context.Context, fill Filler) (ed Edit, err error) {
	build, err := c.builder(ctx, &ed, fill)
	if err != nil {
		return ed, err
	}
	err = c.Read(ctx, func(rd *Reader) error { return build(rd.Reader, &crm.Request{Actor: c.Actor}) })
	return ed, err
}

// Commit is [App.Commit] for the caller.
func (c *Call) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	receipt, err := c.App.Commit(ctx, c.Caller, req)
	c.trail.edited = c.trail.edited || err == nil && !receipt.Replayed
	return receipt, err
}

// Replay is [App.Replay] for the caller. It sets c.Replayed if nothing is left to commit. A use case
// that commits with [Call.Commit] must call it before it reads.
func (c *Call) Replay(ctx context.Context) ([]crm.Receipt, error) {
	earlier, err := c.App.Replay(ctx, c.Caller)
	c.Replayed = complete(earlier)
	return earlier, err
}

// Try is [App.Try] for the caller.
func (c *Call) Try(ctx context.Context, fill Filler) (crm.Decision, error) {
	build, err := c.builder(ctx, new(Edit), fill)
	if err != nil {
		return crm.Decision{}, err
	}
	return c.App.Try(ctx, c.Caller, c.Demand, build)
}

// Await waits up to c.Wait for the outcome of an edit, and reports whether the receipt has one.
// The edit is durable at this node whatever ends the wait.
func (c *Call) Await(ctx context.Context, receipt *crm.Receipt) bool {
	if receipt.Outcome == nil && c.Wait > 0 {
		ctx, cancel := context.WithTimeout(ctx, c.Wait)
		defer cancel()
		if o, err := c.App.Await(ctx, receipt.Seq); err == nil {
			receipt.Outcome = &o
		}
	}
	return receipt.Outcome != nil
}

func (c *Call) builder(ctx context.Context, ed *Edit, fill Filler) (Builder, error) {
	traveller, err := c.traveller(ctx)
	return func(rd *store.Reader, req *crm.Request) error {
		*ed = Edit{Request: *req}
		if err := fill(c.reader(rd), ed); err != nil {
			return err
		}
		if err := traveller.place(rd.Schema(), ed.Ops); err != nil {
			return err
		}
		c.Cost(costOp * len(ed.Ops))
		ed.secrets = FindSecrets(rd.Schema(), ed.Ops)
		*req = ed.Request
		return nil
	}, err
}

// Receipt returns the state of an edit, without records.
func Receipt(r crm.Receipt) api.Written {
	out := api.Written{Saved: "here", Node: r.Node, Seq: r.Seq, Outcome: outcomeText(r.Outcome)}
	if r.Outcome != nil {
		out.Saved = "everywhere"
	}
	return out
}

func outcomeText(o *crm.Outcome) *api.OutcomeText {
	if o == nil {
		return nil
	}
	return &api.OutcomeText{Kind: o.Kind.String(), Rev: o.Rev, Code: o.Code, Message: o.Message}
}

// SeenNow returns the token of a record as the reader shows it, or the zero token if there is no
// such record yet.
func SeenNow(rd *Reader, e *crm.Entity, id crm.RecordID) (crm.Token, error) {
	rec, err := rd.Record(e.ID, id)
	if rec == nil || err != nil {
		return crm.Token{}, err
	}
	return rd.Token(rec), nil
}

// WritableField returns the field with that name. The error has crm.CodeUnknownField or crm.CodeReadOnly.
func WritableField(e *crm.Entity, name string) (*crm.Field, error) {
	f := e.Field(name)
	switch {
	case f == nil:
		return nil, UnknownField(e, name)
	case f.ID < crm.FirstField || f.ReadOnly:
		return nil, &crm.Error{Code: crm.CodeReadOnly, Item: name, Message: "the field is set by the system"}
	}
	return f, nil
}

// Inputs parses the values of fields. It sorts them by field id, so that equal requests make equal
// mutations.
func Inputs(e *crm.Entity, fields api.Fields) ([]crm.Input, error) {
	out := make([]crm.Input, 0, len(fields))
	for name, raw := range fields.JSON() {
		f, err := WritableField(e, name)
		if err != nil {
			return nil, err
		}
		v, err := f.ParseJSON(raw)
		if err != nil {
			return nil, err
		}
		out = append(out, crm.Input{Field: f.ID, Value: v})
	}
	SortInputs(out)
	return out, nil
}

// SortInputs sorts cells by field id.
func SortInputs(cells []crm.Input) {
	slices.SortFunc(cells, func(a, b crm.Input) int { return cmp.Compare(a.Field, b.Field) })
}
