package records

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// viewOf converts a saved_view record to its API form.
func viewOf(e *crm.Entity, r *crm.Record) api.View {
	row := e.Row(r)
	return api.View{
		ID:     r.ID.String(),
		Name:   row.Text(field.Name),
		Entity: row.Text(field.Entity),
		Filter: row.Text(field.Filter),
		Fields: row.Text(field.Fields),
		Sort:   row.Text(field.Sort),
		Group:  row.Text(field.Group),
		Shared: row.Value(field.Shared).Bool(),
		Owner:  r.Value(crm.FieldCreatedBy).Str(),
	}
}

// validateView checks that the filter, fields, sort and group of a view parse.
func validateView(v api.View, schema *crm.Schema) error {
	if strings.TrimSpace(v.Name) == "" {
		return &crm.Error{Code: crm.CodeRequired, Item: "name", Message: "a view needs a name"}
	}
	e, err := app.EntityOf(schema, v.Entity)
	if err != nil {
		return err
	}
	if err = app.CheckFilter(schema, e, v.Filter); err != nil {
		return app.WithParam("filter", err)
	}
	if _, err = query.ParseFields(e, v.Fields); err != nil {
		return app.WithParam("fields", err)
	}
	if _, err = query.ParseSort(e, v.Sort); err != nil {
		return app.WithParam("sort", err)
	}
	group, err := query.ParseSort(e, v.Group)
	if err == nil && len(group) > 1 {
		err = app.Invalid("", "specify only one field")
	}
	if err != nil {
		return app.WithParam("group", err)
	}
	return nil
}

// validateViews rejects a request that creates or changes a saved view so that it is invalid.
func validateViews(rd *store.Reader, req *crm.Request, _ time.Time) error {
	e := rd.Schema().Entity("saved_view")
	if e == nil || e.Field(field.Shared) == nil {
		return nil
	}
	for r, err := range app.EditedRecords(rd, e, req.Ops) {
		if err != nil {
			return err
		}
		if err := validateView(viewOf(e, r), rd.Schema()); err != nil {
			return err
		}
	}
	return nil
}

// viewsOf returns the actor's own views and the shared views of an entity, or of all entities if entity is
// "". They are sorted by entity and name. Among views with the same name, the actor's own comes first.
func viewsOf(rd *store.Reader, actor, entity string) ([]api.View, error) {
	e := rd.Schema().Entity("saved_view")
	if e == nil {
		return nil, nil
	}
	var out []api.View
	for r, err := range rd.Scan(e) {
		if err != nil {
			return nil, err
		}
		if v := viewOf(e, r); (v.Shared || v.Owner == actor) && (entity == "" || v.Entity == entity) {
			out = append(out, v)
		}
	}
	slices.SortStableFunc(out, func(a, b api.View) int {
		ownFirst := CompareBool(b.Owner == actor, a.Owner == actor)
		return cmp.Or(cmp.Compare(a.Entity, b.Entity), rd.CompareNames(a.Name, b.Name), ownFirst, cmp.Compare(a.ID, b.ID))
	})
	return out, nil
}

// CompareBool orders false before true.
func CompareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// withView applies the saved view in.View, if set, to the input. The request's fields and sort order take
// precedence over the view's. If both have a filter, records must match both.
func withView(rd *app.Reader, e *crm.Entity, in ListInput) (ListInput, error) {
	if in.View == "" {
		return in, nil
	}
	views, err := viewsOf(rd.Reader, rd.Actor, e.Name)
	if err != nil {
		return in, err
	}
	i := slices.IndexFunc(views, func(v api.View) bool { return v.ID == in.View || crm.FoldText(v.Name) == crm.FoldText(in.View) })
	if i < 0 {
		var known []string
		for _, v := range views {
			known = append(known, v.Name)
		}
		message := "you have no such view of " + e.Name + query.Suggest(in.View, known)
		return in, &crm.Error{Code: crm.CodeNotFound, Item: "view " + app.Truncate(in.View), Message: message}
	}
	v := views[i]
	if in.Filter != "" && v.Filter != "" {
		if err := app.CheckFilter(rd.Schema(), e, in.Filter); err != nil {
			return in, app.WithParam("filter", err) // parse it separately, so that the error position refers to the caller's filter
		}
		in.Filter = "(" + in.Filter + ") && (" + v.Filter + ")"
	}
	in.Filter, in.Fields, in.Sort = cmp.Or(in.Filter, v.Filter), cmp.Or(in.Fields, v.Fields), cmp.Or(in.Sort, viewOrder(v))
	return in, nil
}

// viewOrder returns the view's sort keys, with its group field first.
func viewOrder(v api.View) string {
	keys := []string{}
	for key := range strings.SplitSeq(v.Group+","+v.Sort, ",") {
		key = strings.TrimSpace(key)
		same := func(k string) bool { return strings.TrimPrefix(k, "-") == strings.TrimPrefix(key, "-") }
		if key != "" && !slices.ContainsFunc(keys, same) {
			keys = append(keys, key)
		}
	}
	return strings.Join(keys, ",")
}

// ViewsInput is the input of Views.
type ViewsInput struct {
	Entity string `query:"entity" doc:"Only views of this entity"`
}

// Views returns the caller's own saved views and the shared ones.
func Views(rd *app.Reader, in ViewsInput) (out api.Items[api.View], err error) {
	if in.Entity != "" {
		if _, err := app.EntityOf(rd.Schema(), in.Entity); err != nil {
			return out, err
		}
	}
	out.Items, err = viewsOf(rd.Reader, rd.Actor, in.Entity)
	for _, v := range out.Items {
		rd.DiscloseIDString("saved_view", v.ID)
	}
	rd.RecordsScanned += len(out.Items)
	return out, err
}

// SaveView saves a view. It replaces a view with the same name and entity if the caller owns that view or
// if both views are shared.
func SaveView(ctx context.Context, c *app.Call, v api.View) (app.Written, error) {
	if v.ID != "" || v.Owner != "" {
		return app.Written{}, &crm.Error{Code: crm.CodeReadOnly, Item: "id, owner", Message: "the field is set by the system"}
	}
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		e, err := app.EntityOf(rd.Schema(), "saved_view")
		if err != nil {
			return err
		}
		views, err := viewsOf(rd.Reader, c.Actor, v.Entity)
		if err != nil {
			return err
		}
		op := crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: c.App.NewID()}
		i := slices.IndexFunc(views, func(old api.View) bool {
			return crm.FoldText(old.Name) == crm.FoldText(v.Name) && (old.Owner == c.Actor || old.Shared && v.Shared)
		})
		if i >= 0 {
			if op, err = patchOp(rd, e, views[i].ID); err != nil {
				return err
			}
		}
		ed.Intent, ed.Ops, ed.Result.Created = "view.save", []crm.Op{withViewCells(v, e, op)}, i < 0
		ed.AddToResult(e, op.Record)
		return nil
	})
}

// patchOp returns an empty patch op based on the record's current version.
func patchOp(rd *app.Reader, e *crm.Entity, text string) (crm.Op, error) {
	id, err := crm.ParseRecordID(text)
	if err != nil {
		return crm.Op{}, err
	}
	old, err := rd.Record(e.ID, id)
	if err != nil {
		return crm.Op{}, err
	}
	return crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: id, BaseVersion: rd.Version(old)}, nil
}

// withViewCells returns op with the view's values added as cells.
func withViewCells(v api.View, e *crm.Entity, op crm.Op) crm.Op {
	texts := map[string]string{field.Name: v.Name, field.Filter: v.Filter, field.Fields: v.Fields, field.Sort: v.Sort, field.Group: v.Group}
	if op.Kind == crm.OpCreate {
		texts[field.Entity] = v.Entity
	}
	for _, f := range e.Fields {
		value := crm.TextValue(texts[f.Name])
		if f.Name == field.Shared {
			value = crm.BoolValue(v.Shared)
		} else if _, ok := texts[f.Name]; !ok {
			continue
		}
		if op.Kind == crm.OpPatch || !value.IsNull() {
			op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: value})
		}
	}
	return op
}
