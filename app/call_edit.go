package app

import (
	"cmp"
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// An Edit is a write request together with the records to return in its result. If Result.HasMoreEdits is set, the
// Filler is called again after the edit is committed.
type Edit struct {
	crm.Request

	secrets []Secret
}

// A Subject identifies a record that an edit affects.
type Subject struct {
	Entity *crm.Entity
	ID     crm.RecordID
}

// AddToResult adds a record to those that the edit's result returns.
func (ed *Edit) AddToResult(e *crm.Entity, id crm.RecordID) {
	ed.Result.Records = append(ed.Result.Records, crm.RecordRef{Entity: e.ID, ID: id})
}

// SetOps sets the edit's intent and ops. The base version of each op is the current version of its record.
func (ed *Edit) SetOps(rd *Reader, intent string, ops []crm.Op) (err error) {
	for i := range ops {
		if ops[i].BaseVersion, err = CurrentVersion(rd, rd.Schema().EntityByID(ops[i].Entity), ops[i].Record); err != nil {
			return err
		}
	}
	ed.Intent, ed.Ops = intent, ops
	return nil
}

// A Filler builds an edit from the data that the caller can see.
type Filler func(*Reader, *Edit) error

// Written is the result of an edit.
type Written struct {
	api.WriteResult
	Created  bool    `json:"-"`
	TimedOut bool    `json:"-"` // the caller asked to wait for the masters, and they did not decide in time
	Subject  Subject `json:"-"` // the record returned by WriteOne
}

// WriteOne commits the edit that fill builds, waits for the masters if the call requests it, and returns
// the single record in the edit's result. It returns the same errors as [App.Write].
func (c *Call) WriteOne(ctx context.Context, fill Filler) (Written, error) {
	out, subjects, err := c.write(ctx, fill)
	if err == nil {
		out.Record, out.Records, out.Subject = out.Records[0], nil, subjects[0]
	}
	return out, err
}

// WriteMany is like WriteOne, for an edit that returns a list of records.
func (c *Call) WriteMany(ctx context.Context, fill Filler) (Written, error) {
	out, _, err := c.write(ctx, fill)
	c.ETag = ""
	return out, err
}

// write commits the edit for WriteOne and WriteMany. It builds the result from the receipt, because fill
// does not run if an earlier attempt of the request already committed the edit.
func (c *Call) write(ctx context.Context, fill Filler) (Written, []Subject, error) {
	var ed Edit
	build, err := c.builder(ctx, &ed, fill)
	if err != nil {
		return Written{}, nil, err
	}
	receipt, err := c.App.Write(ctx, c.editor(), c.Consistency, build)
	for err == nil && receipt.Result.HasMoreEdits {
		receipt, err = c.App.Write(ctx, c.editor(), Local, build)
	}
	c.Replayed, c.auditState.edited = receipt.Replayed, err == nil && !receipt.Replayed
	if err != nil {
		return Written{}, nil, err
	}
	decided := c.Await(ctx, &receipt)
	if err := RejectionError(receipt.Intent, receipt.Outcome); err != nil {
		return Written{}, nil, err
	}
	out := Written{WriteResult: ToWriteResult(receipt), Created: receipt.Result.Created, TimedOut: c.Wait > 0 && !decided}
	out.Warnings = c.App.ReportSecrets(c.Caller, ed.secrets)
	var subjects []Subject
	err = c.ReadAt(ctx, Local, func(rd *Reader) error {
		enc := Encoder{Reader: rd}
		for _, ref := range receipt.Result.Records {
			subject := Subject{rd.Schema().EntityByID(ref.Entity), ref.ID} // Entity is nil if the caller has lost access to it
			subjects = append(subjects, subject)
			rec, err := rd.Record(ref.Entity, ref.ID)
			if err != nil {
				return err
			}
			if rec != nil {
				c.ETag = rd.Version(rec).String()
			}
			encoded := []byte("null")
			if subject.Entity != nil && rec != nil && !rec.Deleted {
				encoded = enc.Record(make([]byte, 0, 512), subject.Entity, rec)
			}
			out.Records = append(out.Records, encoded)
		}
		return nil
	})
	if !receipt.Replayed { // a replayed edit may be from another node, and the session token already covers it
		c.freshness.Node, c.freshness.Seq = receipt.Node, max(c.freshness.Seq, receipt.Seq)
	}
	return out, subjects, err
}

// Plan builds an edit without validating or committing it, for use cases that commit it in parts with
// [Call.Commit].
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
	receipt, err := c.App.Commit(ctx, c.editor(), req)
	c.auditState.edited = c.auditState.edited || err == nil && !receipt.Replayed
	return receipt, err
}

// Replay is [App.Replay] for the caller. It sets c.Replayed if nothing is left to commit. A use case
// that commits with [Call.Commit] must call it before it reads.
func (c *Call) Replay(ctx context.Context) ([]crm.Receipt, error) {
	receipts, err := c.App.Replay(ctx, c.Caller)
	c.Replayed = isRequestComplete(receipts)
	return receipts, err
}

// Try is [App.Try] for the caller.
func (c *Call) Try(ctx context.Context, fill Filler) (crm.Decision, error) {
	build, err := c.builder(ctx, new(Edit), fill)
	if err != nil {
		return crm.Decision{}, err
	}
	return c.App.Try(ctx, c.Caller, c.Consistency, build)
}

// Await waits up to c.Wait for the outcome of an edit and stores it in the receipt. It reports whether the
// receipt now has an outcome. The edit stays durable at this node even if the wait times out or is
// canceled.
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
	roaming, err := c.roamingClient(ctx)
	return func(rd *store.Reader, req *crm.Request) error {
		*ed = Edit{Request: *req}
		if err := fill(c.reader(rd), ed); err != nil {
			return err
		}
		if !crm.IsApplyIntent(ed.Intent) { // a held edit's records go to its author's territory
			if err := roaming.assignTerritory(rd.Schema(), ed.Ops); err != nil {
				return err
			}
		}
		c.AddCost(costPerOp * len(ed.Ops))
		ed.secrets = FindSecrets(rd.Schema(), ed.Ops)
		*req = ed.Request
		return nil
	}, err
}

// ToWriteResult converts a receipt to its API form, without records.
func ToWriteResult(r crm.Receipt) api.WriteResult {
	out := api.WriteResult{Saved: "local", Node: r.Node, Seq: r.Seq, Outcome: toAPIOutcome(r.Outcome)}
	if r.Outcome != nil {
		out.Saved = "committed"
	}
	return out
}

func toAPIOutcome(o *crm.Outcome) *api.Outcome {
	if o == nil {
		return nil
	}
	return &api.Outcome{Kind: o.Kind.String(), Rev: o.Rev, Code: o.Code, Message: o.Message}
}

// CurrentVersion returns the version of a record as seen by rd, or the zero version if the record does not
// exist yet.
func CurrentVersion(rd *Reader, e *crm.Entity, id crm.RecordID) (crm.Version, error) {
	rec, err := rd.Record(e.ID, id)
	if rec == nil || err != nil {
		return crm.Version{}, err
	}
	return rd.Version(rec), nil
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

// ParseFields parses field values into the inputs of an op. It sorts them by field ID, so that equal
// requests produce equal mutations.
func ParseFields(e *crm.Entity, fields api.Fields) ([]crm.Input, error) {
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
