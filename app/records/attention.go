package records

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// AttentionInput is the input of ListAttention.
type AttentionInput struct {
	Status string       `query:"status" doc:"open (the default), resolved, dismissed or all"`
	Kind   string       `query:"kind" doc:"conflict, parked, rejected, duplicate, alert or notice"`
	Record crm.RecordID `query:"record" doc:"Only items about this record"`
	Paging
}

// ListAttention returns a page of the review queue, the newest first.
func ListAttention(rd *app.Reader, in AttentionInput) (api.Attentions, error) {
	l, err := attentionList(rd.Schema(), in)
	if err != nil {
		return api.Attentions{}, err
	}
	found, err := rd.List(l)
	if err != nil {
		return api.Attentions{}, err
	}
	rd.Scanned += found.Scanned
	out := api.Attentions{Items: make([]api.Attention, len(found.Records)), Next: found.Next}
	for i, rec := range found.Records {
		if out.Items[i], err = showAttention(rd, rec); err != nil {
			return out, err
		}
	}
	return out, nil
}

func attentionList(schema *crm.Schema, in AttentionInput) (l query.List, err error) {
	e := schema.EntityByID(crm.EntityAttention)
	l = query.List{Entity: e, Cursor: in.Cursor, Limit: in.Limit}
	var conditions []string
	for _, c := range [][2]string{{"status", cmp.Or(in.Status, "open")}, {"kind", in.Kind}} {
		name, value := c[0], c[1]
		if value == "" || name == "status" && value == "all" {
			continue
		}
		if err := e.Field(name).Check(crm.ChoiceValue(value)); err != nil {
			return l, err
		}
		conditions = append(conditions, name+` == "`+value+`"`)
	}
	if !in.Record.IsZero() {
		conditions = append(conditions, `record == "`+in.Record.String()+`"`)
	}
	if l.Where, err = query.Parse(schema, e, strings.Join(conditions, " && ")); err != nil {
		return l, err
	}
	l.Sort, err = query.ParseSort(e, "-created_at")
	return l, err
}

// GetAttention returns one item of the review queue.
func GetAttention(rd *app.Reader, in app.ByID) (api.Attention, error) {
	rd.Scanned++
	_, rec, err := app.LiveRecord(rd.Reader, "attention", in.ID)
	if err != nil {
		return api.Attention{}, err
	}
	rd.Version = rd.Token(rec).String()
	return showAttention(rd, rec)
}

// showAttention returns an item without its encrypted values. The record keeps them, for Resolve.
func showAttention(rd *app.Reader, rec *crm.Record) (api.Attention, error) {
	rd.Disclose(rec.ID)
	a, err := attentionOf(rd, rec)
	for _, side := range []*crm.Side{a.Kept, a.Lost, a.Base} {
		if side != nil {
			side.Value = app.Hidden(side.Value)
		}
	}
	app.HideOps(a.Ops)
	rd.DiscloseText(a.Record)
	for _, op := range a.Ops {
		rd.DiscloseText(op.Record)
	}
	return a, err
}

func attentionOf(rd *app.Reader, rec *crm.Record) (api.Attention, error) {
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
func nameAttention(a *api.Attention, rd *app.Reader) error {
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

// ResolveInput is the input of Resolve.
type ResolveInput struct {
	app.ByID
	Body api.Resolution
}

// Resolve closes an item of the review queue. It is an ordinary edit: what this node shows now
// counts as seen, and the item closes only if the edit is accepted.
func Resolve(ctx context.Context, c *app.Call, in ResolveInput) (app.Written, error) {
	if in.Body.Fields != nil && in.Body.Take != "apply" {
		return app.Written{}, app.Invalid("fields", "with apply, an object of fields and their values")
	}
	return c.WriteMany(ctx, func(rd *app.Reader, ed *app.Edit) error {
		e, rec, err := app.LiveRecord(rd.Reader, "attention", in.ID)
		if err != nil {
			return err
		}
		return fillResolution(rd, e, rec, in.Body.Take, maps.Collect(in.Body.Fields.JSON()), ed)
	})
}

func fillResolution(rd *app.Reader, e *crm.Entity, rec *crm.Record, take string, fields map[string]json.RawMessage, ed *app.Edit) error {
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
	ed.Show(e, rec.ID)
	return nil
}

// takeLost makes the losing value the record's.
func takeLost(rd *app.Reader, a api.Attention, ed *app.Edit) error {
	id, err := crm.ParseRecordID(a.Record)
	if err != nil || a.Lost == nil || a.Field == "" {
		return app.Invalid("take", "there is no single value to take; take one of: %s", strings.Join(a.Takes, ", "))
	}
	e, rec, err := app.LiveRecord(rd.Reader, a.Entity, id)
	if err != nil {
		return err
	}
	f, err := app.WritableField(e, a.Field)
	if err != nil {
		return err
	}
	v, err := f.ParseJSON(a.Lost.Value)
	if err != nil {
		return err
	}
	ed.Ops = []crm.Op{{Kind: crm.OpPatch, Entity: e.ID, Record: rec.ID, Seen: rd.Token(rec), Cells: []crm.Input{{Field: f.ID, Value: v}}}}
	ed.Show(e, rec.ID)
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
func applyAgain(rd *app.Reader, a api.Attention, ed *app.Edit) error {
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
		if ops[i].Seen, err = app.SeenNow(rd, e, ops[i].Record); err != nil {
			return err
		}
		ed.Show(e, ops[i].Record)
	}
	ed.Ops = ops
	return nil
}
