package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
)

// An edit is a request of an author and the records its answer shows.
type edit struct {
	crm.Request
	shown   []subject
	one     bool // the answer has "record", not "records"
	created bool
	more    bool // a long document takes another edit after this one
	pasted  []pasted
	wait    time.Duration // for the outcome; 0: not at all
}

// A subject is a record that an edit is about.
type subject struct {
	entity *crm.Entity
	id     crm.RecordID
}

// A filler fills in an edit from what the caller sees.
type filler func(*store.Reader, *edit) error

// builder reads the parameters that every edit takes. The Builder that it returns fills in ed.
func (s *Server) builder(w http.ResponseWriter, r *http.Request, ed *edit, fill filler) (crm.Demand, app.Builder, error) {
	var d crm.Demand
	q, err := readParams(r, "wait", "timeout")
	if err != nil {
		return d, nil, err
	}
	wait, err := q.wait()
	if err != nil {
		return d, nil, err
	}
	traveller, err := s.travellerOf(r)
	if err != nil {
		return d, nil, err
	}
	d, err = parseDemand(r.Header)
	return d, func(rd *store.Reader, req *crm.Request) error {
		*ed = edit{Request: *req, wait: wait}
		if err := fill(rd, ed); err != nil {
			return err
		}
		if err := traveller.place(rd.Schema(), ed.Ops); err != nil {
			return err
		}
		declare(w, rd.Emergency())
		s.cost(w, costOp*len(ed.Ops))
		ed.pasted = pastedIn(rd.Schema(), ed.Ops)
		*req = ed.Request
		return nil
	}, err
}

// write commits the edit that fill makes, and answers the request.
func (s *Server) write(w http.ResponseWriter, r *http.Request, caller Caller, fill filler) error {
	var ed edit
	d, build, err := s.builder(w, r, &ed, fill)
	if err != nil {
		return err
	}
	receipt, err := s.cfg.App.Write(r.Context(), caller.Caller, d, build)
	if err != nil {
		return err
	}
	return s.respond(w, r, ed, receipt)
}

// plan fills in an edit without checking or committing it, for handlers that commit it in parts.
func (s *Server) plan(w http.ResponseWriter, r *http.Request, caller Caller, fill filler) (ed edit, err error) {
	d, build, err := s.builder(w, r, &ed, fill)
	if err != nil {
		return ed, err
	}
	_, err = s.cfg.App.Read(r.Context(), caller.Caller, d, func(rd *store.Reader) error { return build(rd, &crm.Request{Actor: caller.Actor}) })
	return ed, err
}

// create answers POST /api/v1/{entity}: the body holds the fields, and perhaps an id.
func (s *Server) create(w http.ResponseWriter, r *http.Request, caller Caller) error {
	in, err := readObject(w, r)
	if err != nil {
		return err
	}
	return s.write(w, r, caller, func(rd *store.Reader, ed *edit) error {
		e, err := app.EntityOf(rd.Schema(), r.PathValue("entity"))
		if err != nil {
			return err
		}
		op, err := s.createOp(e, in)
		if err != nil {
			return err
		}
		if access.IsCustomer(caller.Actor) {
			if err := givenByUs(e, in); err != nil {
				return err
			}
		}
		ed.Intent, ed.Ops = e.Name+".create", []crm.Op{op}
		ed.shown, ed.one, ed.created = []subject{{e, op.Record}}, true, true
		return nil
	})
}

func (s *Server) createOp(e *crm.Entity, in []member) (crm.Op, error) {
	op := crm.Op{Kind: crm.OpCreate, Entity: e.ID}
	if i := slices.IndexFunc(in, func(m member) bool { return m.name == "id" }); i >= 0 {
		var text string
		if err := (shape{"id": &text}).fill(in[i : i+1]); err != nil {
			return op, err
		}
		id, err := crm.ParseRecordID(text)
		if err != nil {
			return op, app.Invalid("id", "%s", err.Error())
		}
		op.Record, in = id, slices.Delete(slices.Clone(in), i, i+1)
	} else {
		op.Record = crm.NewRecordID(s.now(), s.cfg.Rand)
	}
	plain, err := inputs(e, in)
	if err != nil {
		return op, err
	}
	for _, c := range plain {
		if !c.Value.IsNull() {
			op.Cells = append(op.Cells, c)
		}
	}
	return fixed(e, op), nil
}

// fixed gives a creation the id that follows from its values, whatever its author says.
func fixed(e *crm.Entity, op crm.Op) crm.Op {
	if id, ok := derive.FixedID(e, op.Cells); ok {
		op.Record = id
	}
	return op
}

// patch answers PATCH /api/v1/{entity}/{id}: the body holds the fields that change.
func (s *Server) patch(w http.ResponseWriter, r *http.Request, caller Caller) error {
	in, err := readObject(w, r)
	if err != nil {
		return err
	}
	return s.edit(w, r, caller, "patch", func(e *crm.Entity, op crm.Op) ([]crm.Op, error) {
		return patchOps(e, op, in)
	})
}

// remove answers DELETE /api/v1/{entity}/{id}.
func (s *Server) remove(w http.ResponseWriter, r *http.Request, caller Caller) error {
	return s.edit(w, r, caller, "delete", func(_ *crm.Entity, op crm.Op) ([]crm.Op, error) {
		op.Kind = crm.OpDelete
		return []crm.Op{op}, nil
	})
}

// restore answers POST /api/v1/{entity}/{id}/restore.
func (s *Server) restore(w http.ResponseWriter, r *http.Request, caller Caller) error {
	return s.edit(w, r, caller, "restore", func(_ *crm.Entity, op crm.Op) ([]crm.Op, error) {
		op.Kind = crm.OpRestore
		return []crm.Op{op}, nil
	})
}

// edit commits what ops makes of the record in the path. The op it is given
// names the record and what the author had seen of it.
func (s *Server) edit(w http.ResponseWriter, r *http.Request, caller Caller, verb string, ops func(*crm.Entity, crm.Op) ([]crm.Op, error)) error {
	id, err := pathID(r)
	if err != nil {
		return err
	}
	seen, err := parseIfMatch(r.Header)
	if err != nil {
		return err
	}
	return s.write(w, r, caller, func(rd *store.Reader, ed *edit) error {
		e, rec, err := app.AnyRecord(rd, r.PathValue("entity"), id)
		if err != nil {
			return err
		}
		op := crm.Op{Entity: e.ID, Record: rec.ID, Seen: rd.Token(rec)}
		if seen != nil {
			op.Record, op.Seen = id, *seen // of the page that they had open, whatever stands for its record now
		}
		if verb == "restore" {
			op.Record, rec = id, &crm.Record{ID: id}
		}
		ed.Intent, ed.shown, ed.one = e.Name+"."+verb, []subject{{e, rec.ID}}, true
		ed.Ops, err = ops(e, op)
		return err
	})
}

// inputs reads fields and their values, by field id, so that equal bodies make
// equal mutations.
func inputs(e *crm.Entity, in []member) ([]crm.Input, error) {
	var out []crm.Input
	for _, m := range in {
		f, err := writableField(e, m.name)
		if err != nil {
			return nil, err
		}
		v, err := f.ParseJSON(m.raw)
		if err != nil {
			return nil, err
		}
		out = append(out, crm.Input{Field: f.ID, Value: v})
	}
	slices.SortFunc(out, func(a, b crm.Input) int { return int(a.Field) - int(b.Field) })
	return out, nil
}

func writableField(e *crm.Entity, name string) (*crm.Field, error) {
	f := e.Field(name)
	switch {
	case f == nil:
		return nil, app.UnknownField(e, name)
	case f.ID < crm.FirstField || f.ReadOnly:
		return nil, &crm.Error{Code: crm.CodeReadOnly, Item: name, Message: "the field is set by the system"}
	}
	return f, nil
}

// patchOps makes one patch of the plain values, and an op for each
// {"add":…,"remove":…} of a set or a counter.
func patchOps(e *crm.Entity, op crm.Op, in []member) ([]crm.Op, error) {
	var plain []member
	var deltas []crm.Op
	for _, m := range in {
		f, err := writableField(e, m.name)
		if err != nil {
			return nil, err
		}
		if m.raw[0] != '{' || f.Kind != crm.Choices && f.Rule() != crm.Counter || isMoney(f, m.raw) {
			plain = append(plain, m)
			continue
		}
		more, err := deltaOps(f, op, m.raw)
		if err != nil {
			return nil, err
		}
		deltas = append(deltas, more...)
	}
	cells, err := inputs(e, plain)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(deltas, func(a, b crm.Op) int { return int(a.Cells[0].Field) - int(b.Cells[0].Field) })
	if len(cells) > 0 {
		op.Kind, op.Cells = crm.OpPatch, cells
		deltas = slices.Insert(deltas, 0, op)
	}
	if len(deltas) == 0 {
		return nil, app.Invalid("body", "the edit changes nothing")
	}
	return deltas, nil
}

// isMoney tells a counter of money set to an amount from one added to.
func isMoney(f *crm.Field, raw json.RawMessage) bool {
	in, err := members(f.Name, raw)
	return f.Kind == crm.Decimal && err == nil && slices.ContainsFunc(in, func(m member) bool { return m.name == "amount" })
}

func deltaOps(f *crm.Field, op crm.Op, raw json.RawMessage) ([]crm.Op, error) {
	in, err := members(f.Name, raw)
	if err != nil {
		return nil, err
	}
	var add, remove json.RawMessage
	parts := []struct {
		raw  *json.RawMessage
		kind crm.OpKind
	}{{&add, crm.OpSetAdd}, {&remove, crm.OpSetRemove}}
	s := shape{"add": &add, "remove": &remove}
	if f.Kind != crm.Choices {
		delete(s, "remove")
		parts[0].kind = crm.OpCounterAdd
	}
	if err := s.fill(in); err != nil {
		return nil, app.InParam(f.Name, err)
	}
	var out []crm.Op
	for _, part := range parts {
		v, err := f.ParseJSON(*part.raw)
		if err != nil {
			return nil, err
		}
		if !v.IsNull() {
			op.Kind, op.Cells = part.kind, []crm.Input{{Field: f.ID, Value: v}}
			out = append(out, op)
		}
	}
	return out, nil
}

// respond waits for the outcome of a committed edit if the request asks for that, and answers
// with its state and the records as they are now.
func (s *Server) respond(w http.ResponseWriter, r *http.Request, ed edit, receipt crm.Receipt) error {
	status := http.StatusOK
	if ed.created {
		status = http.StatusCreated
	}
	if receipt.Outcome == nil && ed.wait > 0 && !s.await(r.Context(), &receipt, ed.wait) {
		status = http.StatusAccepted
	}
	if err := app.Rejected(ed.Intent, receipt.Outcome); err != nil {
		return err
	}
	s.guard.remind(ed.Actor, ed.pasted)
	return s.show(w, r, ed, receipt, status)
}

// await fills in the outcome and reports whether it came in time.
func (s *Server) await(ctx context.Context, receipt *crm.Receipt, wait time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	o, err := s.cfg.App.Await(ctx, receipt.Seq)
	if err != nil {
		return false // the edit is safe here whatever ended the wait
	}
	receipt.Outcome = &o
	return true
}

// show answers an edit that was taken.
func (s *Server) show(w http.ResponseWriter, r *http.Request, ed edit, receipt crm.Receipt, status int) error {
	p := newPage()
	defer p.free()
	f, err := s.readAs(r.Context(), ed.Actor, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		p.body, p.etag = p.body[:0], p.etag[:0]
		return appendWritten(p, rd, ed, receipt)
	})
	if err != nil {
		return err
	}
	f.Mark.Node, f.Mark.Seq = receipt.Node, max(f.Mark.Seq, receipt.Seq)
	if ed.created && ed.one {
		w.Header().Set("Location", "/api/v1/"+ed.shown[0].entity.Name+"/"+ed.shown[0].id.String())
	}
	w.Header().Set("Tradepost-Saved", saved(receipt))
	p.send(w, r, status, f, s.now())
	return nil
}

func saved(receipt crm.Receipt) string {
	if receipt.Outcome != nil {
		return "everywhere"
	}
	return "here"
}

// appendWritten writes a Written.
func appendWritten(p *page, rd *store.Reader, ed edit, receipt crm.Receipt) error {
	out := api.Written{Saved: saved(receipt), Node: receipt.Node, Seq: receipt.Seq, Outcome: outcomeText(receipt.Outcome)}
	for _, p := range ed.pasted {
		out.Warnings = append(out.Warnings, p.Warning)
	}
	head, err := json.Marshal(out)
	if err != nil {
		return err
	}
	p.body = append(p.body, head[:len(head)-1]...)
	if ed.one {
		p.body = append(p.body, `,"record":`...)
		rec, err := p.appendShown(rd, ed.shown[0])
		if rec != nil {
			p.etag = rd.Token(rec).AppendTo(p.etag)
		}
		p.body = append(p.body, '}')
		return err
	}
	p.body = append(p.body, `,"records":[`...)
	for i, sub := range ed.shown {
		if i > 0 {
			p.body = append(p.body, ',')
		}
		if _, err := p.appendShown(rd, sub); err != nil {
			return err
		}
	}
	p.body = append(p.body, ']', '}')
	return nil
}

// appendShown writes a record as it is now, null if it is deleted or not held.
func (p *page) appendShown(rd *store.Reader, sub subject) (*crm.Record, error) {
	rec, err := rd.Record(sub.entity.ID, sub.id)
	if rec == nil || rec.Deleted {
		p.body = append(p.body, "null"...)
		return rec, err
	}
	p.body = appendRecord(p.body, sub.entity, rec, &view{rd: rd})
	return rec, err
}
