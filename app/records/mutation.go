package records

import (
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

// Mutate applies several ops atomically.
func Mutate(ctx context.Context, c *app.Call, m api.MutationRequest) (app.Written, error) {
	c.EditLabel, c.EntersValues = app.RedactReason(m.Intent), true
	return c.WriteMany(ctx, func(rd *app.Reader, ed *app.Edit) error { return buildMutationEdit(rd, m, ed) })
}

// Preview returns the records as Mutate would leave them, or the error that Mutate would return. It
// changes nothing.
// The second result is all records that the edit would write, which are not scoped to the caller.
func Preview(ctx context.Context, c *app.Call, m api.MutationRequest) (api.MutationPreview, []*crm.Record, error) {
	out := api.MutationPreview{Records: []json.RawMessage{}}
	c.EntersValues = true
	decision, err := c.Try(ctx, func(rd *app.Reader, ed *app.Edit) error { return buildMutationEdit(rd, m, ed) })
	if err != nil {
		return out, nil, err
	}
	err = c.ReadAt(ctx, app.Local, func(rd *app.Reader) error {
		enc := app.Encoder{Reader: rd}
		for _, rec := range decision.Writes {
			e := rd.Schema().EntityByID(rec.Entity)
			if e == nil || e.ID.IsSystem() || rec.Deleted {
				continue
			}
			visible, err := rd.FilterRecord(rec)
			if err != nil {
				return err
			}
			if visible != nil {
				out.Records = append(out.Records, enc.Record(nil, e, visible))
			}
		}
		return nil
	})
	return out, decision.Writes, err
}

func indexedName(list string, i int) string { return fmt.Sprintf("%s[%d]", list, i) }

// buildMutationEdit builds the edit from its API representation.
func buildMutationEdit(rd *app.Reader, m api.MutationRequest, ed *app.Edit) error {
	if len(m.Intent) > 100 || len(m.Ops) == 0 || len(m.Ops) > crm.MaxOps || len(m.Guards) > crm.MaxOps {
		return app.Invalid("body", "a mutation must have 1 to %d ops, and its intent must be at most 100 bytes", crm.MaxOps)
	}
	for i, in := range m.Ops {
		e, op, err := parseOp(rd, in)
		if err != nil {
			return app.WithParam(indexedName("ops", i), err)
		}
		ed.Ops = append(ed.Ops, op)
		ed.Result.Created = ed.Result.Created || op.Kind == crm.OpCreate
		if !slices.Contains(ed.Result.Records, crm.RecordRef{Entity: e.ID, ID: op.Record}) {
			ed.AddToResult(e, op.Record)
		}
	}
	ed.Intent = intentOf(rd.Schema(), ed.Ops)
	for i, in := range m.Guards {
		g, err := parseGuard(rd.Schema(), in)
		if err != nil {
			return app.WithParam(indexedName("guards", i), err)
		}
		if err := checkGuardAccess(rd, g); err != nil {
			return app.WithParam(indexedName("guards", i), err)
		}
		ed.Guards = append(ed.Guards, g)
	}
	return nil
}

// intentOf derives a mutation's intent from its ops. The caller must not choose the intent, because it is the
// action in the audit log, and some intents change how the edit is evaluated.
func intentOf(schema *crm.Schema, ops []crm.Op) string {
	first := ops[0]
	if slices.ContainsFunc(ops, func(op crm.Op) bool {
		return op.Entity != first.Entity || op.Kind != first.Kind || !op.MergeSurvivorID().IsZero()
	}) {
		return "mutation"
	}
	return schema.EntityByID(first.Entity).Name + "." + first.Kind.String()
}

func parseOp(rd *app.Reader, in crm.OpJSON) (*crm.Entity, crm.Op, error) {
	e, err := app.EntityOf(rd.Schema(), in.Entity)
	if err != nil {
		return nil, crm.Op{}, err
	}
	for _, name := range slices.Sorted(maps.Keys(in.Fields)) {
		if _, err := app.WritableField(e, name); err != nil {
			return nil, crm.Op{}, err
		}
	}
	if in.Record == "" && in.Op == crm.OpCreate.String() {
		in.Record = rd.App.NewID().String()
	}
	ops, err := crm.ParseOps(rd.Schema(), []crm.OpJSON{in})
	if err != nil {
		return nil, crm.Op{}, err
	}
	op := ops[0]
	if op.Kind == crm.OpCreate {
		op = normalizeCreate(e, op)
	} else if in.ETag == "" {
		op.BaseVersion, err = app.CurrentVersion(rd, e, op.Record)
	}
	return e, op, err
}

// checkGuardAccess rejects a guard on a record that the caller cannot see. Otherwise the outcome of the
// edit would leak information about that record.
func checkGuardAccess(rd *app.Reader, g crm.Guard) error {
	if !rd.Restricted() || g.Kind == crm.GuardAbsent {
		return nil
	}
	rec, err := rd.Record(g.Entity, g.Record)
	if rec == nil && err == nil {
		err = &crm.Error{Code: crm.CodeNotFound, Item: g.Record.String(), Message: "no such record on this node"}
	}
	return err
}

func parseGuard(schema *crm.Schema, in api.Guard) (crm.Guard, error) {
	kind, ok := guardKinds[in.Kind]
	if !ok {
		return crm.Guard{}, app.Invalid("kind", "unknown guard kind %q; use one of: absent, at-least, at-most, equals, exists", app.Truncate(in.Kind))
	}
	e, err := app.EntityOf(schema, in.Entity)
	if err != nil {
		return crm.Guard{}, err
	}
	g := crm.Guard{Kind: kind, Entity: e.ID}
	if g.Record, err = crm.ParseRecordID(in.Record); err != nil {
		return g, app.Invalid("record", "%s", err.Error())
	}
	if kind == crm.GuardExists || kind == crm.GuardAbsent {
		return g, nil
	}
	f := e.Field(in.Field)
	if f == nil {
		return g, app.UnknownField(e, in.Field)
	}
	g.Field = f.ID
	g.Value, err = f.ParseJSON(in.Value)
	return g, err
}
