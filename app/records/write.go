package records

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// Input is the input of a use case about one record, with a request body.
type Input[B any] struct {
	app.Ref
	Body B
}

// CreateInput is the input of Create.
type CreateInput struct {
	Entity string     `path:"entity"`
	Body   api.Fields // may include the id of the new record
}

// Create creates a record.
func Create(ctx context.Context, c *app.Call, in CreateInput) (app.Written, error) {
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		e, err := app.EntityOf(rd.Schema(), in.Entity)
		if err != nil {
			return err
		}
		op, err := createOp(rd, e, in.Body)
		if err != nil {
			return err
		}
		if access.IsCustomer(c.Actor) {
			if err := refuseAssigned(e, in.Body); err != nil {
				return err
			}
		}
		ed.Intent, ed.Ops, ed.Result.Created = e.Name+".create", []crm.Op{op}, true
		ed.Show(e, op.Record)
		return nil
	})
}

func createOp(rd *app.Reader, e *crm.Entity, fields api.Fields) (op crm.Op, err error) {
	op = crm.Op{Kind: crm.OpCreate, Entity: e.ID}
	values := make(api.Fields, len(fields))
	for name, raw := range fields.JSON() {
		if name != "id" {
			values[name] = raw
			continue
		}
		var text string
		if json.Unmarshal(raw, &text) != nil {
			return op, app.Invalid("id", "want a text")
		}
		if op.Record, err = app.ParseID("id", text); err != nil {
			return op, err
		}
	}
	if len(values) == len(fields) {
		op.Record = rd.App.NewID()
	}
	op.Cells, err = app.Inputs(e, values)
	return creation(e, op), err
}

// creation drops the empty values of a create op. If the entity derives its ids from values, it
// sets that id, whatever the caller asked for.
func creation(e *crm.Entity, op crm.Op) crm.Op {
	op.Cells = slices.DeleteFunc(op.Cells, func(c crm.Input) bool { return c.Value.IsNull() })
	if id, ok := derive.FixedID(e, op.Cells); ok {
		op.Record = id
	}
	return op
}

// refuseAssigned refuses a customer's new record that has an id or a number. Permissions cannot
// express this: the node numbers records before it checks them, and a record with the id of a
// contact would belong to that contact.
func refuseAssigned(e *crm.Entity, fields api.Fields) error {
	for name := range fields.JSON() {
		if f := e.Field(name); name == "id" || f != nil && f.Series != "" {
			return &crm.Error{Code: crm.CodeForbidden, Item: name, Message: "this is given by us: leave it out"}
		}
	}
	return nil
}

// A Target is the record that an edit changes, and the state of it that the user saw.
type Target struct {
	app.Ref
	Seen *crm.Token `header:"If-Match" doc:"Token of the record as the user saw it, from any node; by default what this node shows now. An old token is not an error."`
}

// PatchInput is the input of Patch.
type PatchInput struct {
	Target
	Body api.Fields
}

// Patch changes fields of a record.
func Patch(ctx context.Context, c *app.Call, in PatchInput) (app.Written, error) {
	return in.edit(ctx, c, crm.OpPatch, func(e *crm.Entity, op crm.Op) ([]crm.Op, error) { return PatchOps(e, op, in.Body) })
}

// Delete moves a record to the recycle bin.
func Delete(ctx context.Context, c *app.Call, in Target) (app.Written, error) {
	return in.edit(ctx, c, crm.OpDelete, only)
}

// Restore brings back a deleted record, or undoes its merge.
func Restore(ctx context.Context, c *app.Call, in Target) (app.Written, error) {
	return in.edit(ctx, c, crm.OpRestore, only)
}

func only(_ *crm.Entity, op crm.Op) ([]crm.Op, error) { return []crm.Op{op}, nil }

// edit commits the ops that expand makes of an op on the target.
func (t Target) edit(ctx context.Context, c *app.Call, kind crm.OpKind, expand func(*crm.Entity, crm.Op) ([]crm.Op, error)) (app.Written, error) {
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		e, rec, err := app.AnyRecord(rd.Reader, t.Entity, t.ID)
		if err != nil {
			return err
		}
		op, shown := crm.Op{Kind: kind, Entity: e.ID, Record: rec.ID, Seen: rd.Token(rec)}, rec.ID
		if t.Seen != nil { // the token is of the record that the user had open, even if it is merged now
			op.Record, op.Seen = t.ID, *t.Seen
		}
		if kind == crm.OpRestore {
			op.Record, shown = t.ID, t.ID
		}
		ed.Intent = e.Name + "." + kind.String()
		ed.Show(e, shown)
		ed.Ops, err = expand(e, op)
		return err
	})
}

// PatchOps returns one patch for the plain values of fields, and one op for each part of an
// {"add":…,"remove":…} of a set or a counter. op names the record and its token.
func PatchOps(e *crm.Entity, op crm.Op, fields api.Fields) ([]crm.Op, error) {
	plain := api.Fields{}
	var ops []crm.Op
	for name, raw := range fields.JSON() {
		f, err := app.WritableField(e, name)
		if err != nil {
			return nil, err
		}
		delta := deltaOf(f, raw)
		if delta == nil {
			plain[name] = raw
			continue
		}
		more, err := deltaOps(f, op, delta)
		if err != nil {
			return nil, err
		}
		ops = append(ops, more...)
	}
	cells, err := app.Inputs(e, plain)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(ops, func(a, b crm.Op) int { return cmp.Compare(a.Cells[0].Field, b.Cells[0].Field) })
	if len(cells) > 0 {
		op.Kind, op.Cells = crm.OpPatch, cells
		ops = slices.Insert(ops, 0, op)
	}
	if len(ops) == 0 {
		return nil, app.Invalid("body", "the edit changes nothing")
	}
	return ops, nil
}

// deltaOf returns the members of a change to a set or a counter, or nil if raw is a plain value.
func deltaOf(f *crm.Field, raw json.RawMessage) (delta map[string]json.RawMessage) {
	if f.Kind != crm.Choices && f.Rule() != crm.Counter || json.Unmarshal(raw, &delta) != nil || f.Kind == crm.Decimal && delta["amount"] != nil {
		return nil
	}
	return delta
}

func deltaOps(f *crm.Field, op crm.Op, delta map[string]json.RawMessage) (out []crm.Op, err error) {
	kinds := map[string]crm.OpKind{"add": crm.OpCounterAdd}
	if f.Kind == crm.Choices {
		kinds = map[string]crm.OpKind{"add": crm.OpSetAdd, "remove": crm.OpSetRemove}
	}
	for _, name := range slices.Sorted(maps.Keys(delta)) {
		kind, ok := kinds[name]
		if !ok {
			return nil, &crm.Error{Code: crm.CodeUnknownField, Item: f.Name + " " + app.Truncate(name), Message: "no such member" + query.Suggest(name, slices.Sorted(maps.Keys(kinds)))}
		}
		v, err := f.ParseJSON(delta[name])
		if err != nil {
			return nil, err
		}
		if !v.IsNull() {
			op.Kind, op.Cells = kind, []crm.Input{{Field: f.ID, Value: v}}
			out = append(out, op)
		}
	}
	return out, nil
}
