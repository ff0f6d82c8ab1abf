package records

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

var guardKinds = map[string]crm.GuardKind{"equals": crm.GuardEquals, "exists": crm.GuardExists, "absent": crm.GuardAbsent,
	"at-least": crm.GuardAtLeast, "at-most": crm.GuardAtMost}

// Mutate applies several ops at once, all or none.
func Mutate(ctx context.Context, c *app.Call, m api.MutationText) (app.Written, error) {
	return c.WriteMany(ctx, func(rd *app.Reader, ed *app.Edit) error { return fillMutation(rd, m, ed) })
}

// Try returns the records as Mutate would leave them, or its error, and changes nothing.
func Try(ctx context.Context, c *app.Call, m api.MutationText) (api.Trial, error) {
	out := api.Trial{Records: []json.RawMessage{}}
	dec, err := c.Try(ctx, func(rd *app.Reader, ed *app.Edit) error { return fillMutation(rd, m, ed) })
	if err != nil {
		return out, err
	}
	err = c.ReadAt(ctx, app.Local, func(rd *app.Reader) error {
		enc := app.Encoder{Reader: rd}
		for _, rec := range dec.Writes {
			e := rd.Schema().EntityByID(rec.Entity)
			if e == nil || e.ID < crm.FirstEntity || rec.Deleted {
				continue
			}
			shown, err := rd.Show(rec)
			if err != nil {
				return err
			}
			if shown != nil {
				out.Records = append(out.Records, enc.Record(nil, e, shown))
			}
		}
		return nil
	})
	return out, err
}

func place(list string, i int) string { return fmt.Sprintf("%s[%d]", list, i) }

// fillMutation makes the edit from its text.
func fillMutation(rd *app.Reader, m api.MutationText, ed *app.Edit) error {
	if len(m.Intent) > 100 || len(m.Ops) == 0 || len(m.Ops) > crm.MaxOps || len(m.Guards) > crm.MaxOps {
		return app.Invalid("body", "want an intent of at most 100 bytes, and 1 to %d ops", crm.MaxOps)
	}
	ed.Intent = cmp.Or(m.Intent, "mutation")
	for i, text := range m.Ops {
		e, op, err := parseOp(rd, text)
		if err != nil {
			return app.InParam(place("ops", i), err)
		}
		ed.Ops = append(ed.Ops, op)
		ed.Result.Created = ed.Result.Created || op.Kind == crm.OpCreate
		if !slices.Contains(ed.Result.Records, crm.RecordRef{Entity: e.ID, ID: op.Record}) {
			ed.Show(e, op.Record)
		}
	}
	for i, text := range m.Guards {
		g, err := parseGuard(rd.Schema(), text)
		if err != nil {
			return app.InParam(place("guards", i), err)
		}
		if err := guardable(rd, g); err != nil {
			return app.InParam(place("guards", i), err)
		}
		ed.Guards = append(ed.Guards, g)
	}
	return nil
}

func parseOp(rd *app.Reader, text crm.OpText) (*crm.Entity, crm.Op, error) {
	e, err := app.EntityOf(rd.Schema(), text.Entity)
	if err != nil {
		return nil, crm.Op{}, err
	}
	for _, name := range slices.Sorted(maps.Keys(text.Fields)) {
		if _, err := app.WritableField(e, name); err != nil {
			return nil, crm.Op{}, err
		}
	}
	if text.Record == "" && text.Op == crm.OpCreate.String() {
		text.Record = rd.App.NewID().String()
	}
	ops, err := crm.ParseOps(rd.Schema(), []crm.OpText{text})
	if err != nil {
		return nil, crm.Op{}, err
	}
	op := ops[0]
	if op.Kind == crm.OpCreate {
		op = creation(e, op)
	} else if text.Seen == "" {
		op.Seen, err = app.SeenNow(rd, e, op.Record)
	}
	return e, op, err
}

// guardable refuses a condition on a record that its author does not see: whether the edit is
// refused would tell him of it.
func guardable(rd *app.Reader, g crm.Guard) error {
	if !rd.Limited() || g.Kind == crm.GuardAbsent {
		return nil
	}
	rec, err := rd.Record(g.Entity, g.Record)
	if rec == nil && err == nil {
		err = &crm.Error{Code: crm.CodeNotFound, Item: g.Record.String(), Message: "this node holds no such record"}
	}
	return err
}

func parseGuard(schema *crm.Schema, text api.GuardText) (crm.Guard, error) {
	kind, ok := guardKinds[text.Kind]
	if !ok {
		return crm.Guard{}, app.Invalid("kind", "%q is no guard; there are absent, at-least, at-most, equals, exists", app.Truncate(text.Kind))
	}
	e, err := app.EntityOf(schema, text.Entity)
	if err != nil {
		return crm.Guard{}, err
	}
	g := crm.Guard{Kind: kind, Entity: e.ID}
	if g.Record, err = crm.ParseRecordID(text.Record); err != nil {
		return g, app.Invalid("record", "%s", err.Error())
	}
	if kind == crm.GuardExists || kind == crm.GuardAbsent {
		return g, nil
	}
	f := e.Field(text.Field)
	if f == nil {
		return g, app.UnknownField(e, text.Field)
	}
	g.Field = f.ID
	g.Value, err = f.ParseJSON(text.Value)
	return g, err
}
