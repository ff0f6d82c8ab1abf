package httpapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// listAttention answers GET /api/v1/attention?status=&kind=&record=&limit=&cursor=,
// newest first; without a status the open ones, with status=all everything.
func (s *Server) listAttention(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "status", "kind", "record", "limit", "cursor")
	if err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "attention", func(rd *store.Reader, p *page) (int, error) {
		out, scanned, err := attentions(rd, q)
		if err != nil {
			return 0, err
		}
		return scanned, p.marshal(out)
	})
}

// attentions returns a page of the attention list, and how many records were looked at for it.
func attentions(rd *store.Reader, q params) (api.Attentions, int, error) {
	l, err := attentionList(rd.Schema(), q)
	if err != nil {
		return api.Attentions{}, 0, err
	}
	found, err := rd.List(l)
	if err != nil {
		return api.Attentions{}, 0, err
	}
	out := api.Attentions{Items: []api.Attention{}, Next: found.Next}
	for _, rec := range found.Records {
		a, err := attentionOf(rd, rec)
		if err != nil {
			return api.Attentions{}, 0, err
		}
		hideAttention(&a)
		out.Items = append(out.Items, a)
	}
	return out, found.Scanned, nil
}

func attentionList(schema *crm.Schema, q params) (query.List, error) {
	e := schema.EntityByID(crm.EntityAttention)
	l := query.List{Entity: e, Cursor: q.text("cursor")}
	var conditions []string
	for _, c := range []struct {
		name string
		id   crm.FieldID
		text string
	}{{"status", crm.AttentionStatus, cmp.Or(q.text("status"), "open")}, {"kind", crm.AttentionKind, q.text("kind")}} {
		if c.text == "" || c.name == "status" && c.text == "all" {
			continue
		}
		if err := e.FieldByID(c.id).Check(crm.ChoiceValue(c.text)); err != nil {
			return l, err
		}
		conditions = append(conditions, c.name+` == "`+c.text+`"`)
	}
	if text := q.text("record"); text != "" {
		id, err := crm.ParseRecordID(text)
		if err != nil {
			return l, app.Invalid("record", "%s", err.Error())
		}
		conditions = append(conditions, `record == "`+id.String()+`"`)
	}
	var err error
	if l.Where, err = query.Parse(schema, e, strings.Join(conditions, " && ")); err != nil {
		return l, err
	}
	if l.Limit, err = q.limit("limit", query.MaxLimit); err != nil {
		return l, err
	}
	l.Sort, err = query.ParseSort(e, "-created_at")
	return l, err
}

// getAttention answers GET /api/v1/attention/{id}.
func (s *Server) getAttention(w http.ResponseWriter, r *http.Request, caller Caller) error {
	if _, err := readParams(r); err != nil {
		return err
	}
	id, err := pathID(r)
	if err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "point", func(rd *store.Reader, p *page) (int, error) {
		_, rec, err := app.LiveRecord(rd, "attention", id)
		if err != nil {
			return 1, err
		}
		a, err := attentionOf(rd, rec)
		if err != nil {
			return 1, err
		}
		hideAttention(&a)
		p.etag = rd.Token(rec).AppendTo(p.etag)
		return 1, p.marshal(a)
	})
}

// hideAttention leaves of sealed values only that they are there. The record has them, for whoever resolves it.
func hideAttention(a *api.Attention) {
	for _, side := range []*crm.Side{a.Kept, a.Lost, a.Base} {
		if side != nil {
			side.Value = hidden(side.Value)
		}
	}
	hideOps(a.Ops)
}

func hideOps(ops []crm.OpText) {
	for _, op := range ops {
		for name, value := range op.Fields {
			op.Fields[name] = hidden(value)
		}
	}
}

func hidden(value json.RawMessage) json.RawMessage {
	if bytes.HasPrefix(value, []byte(`{"sealed":`)) {
		return json.RawMessage(`{"sealed":true}`)
	}
	return value
}

// marshal writes v where speed does not matter.
func (p *page) marshal(v any) error {
	b, err := json.Marshal(v)
	p.body = append(p.body, b...)
	return err
}

func attentionOf(rd *store.Reader, rec *crm.Record) (api.Attention, error) {
	text := func(f crm.FieldID) string { return rec.Value(f).String() }
	a := api.Attention{ID: rec.ID.String(), Token: rd.Token(rec).String(), Kind: text(crm.AttentionKind), Status: text(crm.AttentionStatus),
		CreatedAt: rec.Value(crm.FieldCreatedAt).Time(), Message: text(crm.AttentionMessage), Code: crm.Code(text(crm.AttentionCode)),
		Entity: text(crm.AttentionEntity), Record: text(crm.AttentionRecord), Field: text(crm.AttentionField),
		Kept: sideOf(text(crm.AttentionKept)), Lost: sideOf(text(crm.AttentionLost)), Base: sideOf(text(crm.AttentionBase)),
		Intent: text(crm.AttentionIntent), Actor: text(crm.AttentionActor), Account: text(crm.AttentionAccount),
		Node: crm.NodeID(rec.Value(crm.AttentionNode).Int()), Seq: crm.Seq(rec.Value(crm.AttentionSeq).Int()),
		Under: text(crm.AttentionUnder), Resolution: text(crm.AttentionResolved)}
	a.Ops = opsOf(text(crm.AttentionOps))
	if name := text(crm.AttentionRule); name != "" {
		a.Rule = &api.BrokenRule{Name: name, Version: crm.Rev(rec.Value(crm.AttentionRuleVersion).Int()), Known: crm.Rev(rec.Value(crm.AttentionKnown).Int())}
	}
	if a.Status == "open" {
		a.Takes = takes(a)
	}
	return a, nameAttention(&a, rd)
}

// nameAttention fills in what people call the record and its field.
func nameAttention(a *api.Attention, rd *store.Reader) error {
	e := rd.Schema().Entity(a.Entity)
	id, wrong := crm.ParseRecordID(a.Record)
	if e == nil || wrong != nil {
		return nil
	}
	if f := e.Field(a.Field); f != nil {
		a.Label = f.Label
	}
	var err error
	a.Title, err = rd.Title(e.ID, id)
	return err
}

// sideOf reads a side as package crm wrote it; nil if there is none, or if
// somebody wrote something else into the record by hand.
func sideOf(text string) *crm.Side {
	var side crm.Side
	if json.Unmarshal([]byte(text), &side) != nil {
		return nil
	}
	return &side
}

func opsOf(text string) []crm.OpText {
	var ops []crm.OpText
	if json.Unmarshal([]byte(text), &ops) != nil {
		return nil
	}
	return ops
}

// takes lists the ways an open item can be resolved.
func takes(a api.Attention) []string {
	var out []string
	if a.Lost != nil && a.Field != "" {
		out = append(out, "lost", "kept")
	}
	if len(a.Ops) > 0 {
		out = append(out, "apply")
	}
	return append(out, "dismiss")
}

// resolve answers POST /api/v1/attention/{id}/resolve {"take":…,"fields":{…}}. Lost sets
// the losing or waiting value, kept leaves the other, apply applies the refused ops
// again, with other values for the fields of the record that it is about, dismiss only
// closes the item. It is an ordinary edit: what this node
// shows now counts as seen, and the item closes if the edit stands.
func (s *Server) resolve(w http.ResponseWriter, r *http.Request, caller Caller) error {
	id, err := pathID(r)
	if err != nil {
		return err
	}
	var take string
	var raw json.RawMessage
	if err := readShape(w, r, shape{"take": &take, "fields": &raw}); err != nil {
		return err
	}
	var fields map[string]json.RawMessage
	if raw != nil && (json.Unmarshal(raw, &fields) != nil || take != "apply") {
		return app.Invalid("fields", "with apply, an object of fields and their values")
	}
	return s.write(w, r, caller, func(rd *store.Reader, ed *edit) error {
		e, rec, err := app.LiveRecord(rd, "attention", id)
		if err != nil {
			return err
		}
		return fillResolution(rd, e, rec, take, fields, ed)
	})
}

func fillResolution(rd *store.Reader, e *crm.Entity, rec *crm.Record, take string, fields map[string]json.RawMessage, ed *edit) error {
	a, err := attentionOf(rd, rec)
	if err != nil {
		return err
	}
	if a.Status != "open" {
		return &crm.Error{Code: crm.CodeGuard, Item: a.ID, Message: "this is " + a.Status + " already"}
	}
	switch take {
	case "kept", "dismiss":
	case "lost":
		err = takeLost(rd, a, ed)
	case "apply":
		if err = amendAttention(&a, fields); err == nil {
			err = applyAgain(rd, a, ed)
		}
	default:
		err = app.Invalid("take", "%q is not one of: %s", app.Truncate(take), strings.Join(a.Takes, ", "))
	}
	if err != nil {
		return err
	}
	status := "resolved"
	if take == "dismiss" {
		status = "dismissed"
	}
	ed.Intent = "attention." + take
	ed.Ops = append(ed.Ops, crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: rec.ID, Seen: rd.Token(rec), Cells: []crm.Input{
		{Field: crm.AttentionStatus, Value: crm.ChoiceValue(status)}, {Field: crm.AttentionResolved, Value: crm.TextValue(take)}}})
	ed.Guards = append(ed.Guards, crm.Guard{Kind: crm.GuardEquals, Entity: e.ID, Record: rec.ID, Field: crm.AttentionStatus, Value: crm.ChoiceValue("open")})
	ed.shown = append(ed.shown, subject{e, rec.ID})
	return nil
}

// takeLost makes the losing value the record's.
func takeLost(rd *store.Reader, a api.Attention, ed *edit) error {
	id, err := crm.ParseRecordID(a.Record)
	if err != nil || a.Lost == nil || a.Field == "" {
		return app.Invalid("take", "there is no single value to take; take one of: %s", strings.Join(a.Takes, ", "))
	}
	e, rec, err := app.LiveRecord(rd, a.Entity, id)
	if err != nil {
		return err
	}
	f, err := writableField(e, a.Field)
	if err != nil {
		return err
	}
	v, err := f.ParseJSON(a.Lost.Value)
	if err != nil {
		return err
	}
	ed.Ops = []crm.Op{{Kind: crm.OpPatch, Entity: e.ID, Record: rec.ID, Seen: rd.Token(rec), Cells: []crm.Input{{Field: f.ID, Value: v}}}}
	ed.shown = []subject{{e, rec.ID}}
	return nil
}

// amendAttention sets fields of the record that the item is about in the op that was refused.
func amendAttention(a *api.Attention, fields map[string]json.RawMessage) error {
	if len(fields) == 0 {
		return nil
	}
	i := slices.IndexFunc(a.Ops, func(op crm.OpText) bool { return op.Record == a.Record && (op.Op == "create" || op.Op == "patch") })
	if i < 0 {
		return app.Invalid("fields", "the refused edit sets no fields of %s %s; apply it as it is", a.Entity, a.Record)
	}
	if a.Ops[i].Fields == nil {
		a.Ops[i].Fields = map[string]json.RawMessage{}
	}
	maps.Copy(a.Ops[i].Fields, fields)
	return nil
}

// applyAgain takes the refused ops, as if made in front of this node now. What
// their first author had seen counts no more, and may be written in an old form.
func applyAgain(rd *store.Reader, a api.Attention, ed *edit) error {
	for i := range a.Ops {
		a.Ops[i].Seen = ""
	}
	ops, err := crm.ParseOps(rd.Schema(), a.Ops)
	if err != nil {
		return err
	}
	if len(ops) == 0 {
		return app.Invalid("take", "there is no edit to apply; take one of: %s", strings.Join(a.Takes, ", "))
	}
	for i := range ops {
		e := rd.Schema().EntityByID(ops[i].Entity)
		if ops[i].Seen, err = seenNow(rd, e, ops[i].Record); err != nil {
			return err
		}
		ed.shown = append(ed.shown, subject{e, ops[i].Record})
	}
	ed.Ops = ops
	return nil
}
