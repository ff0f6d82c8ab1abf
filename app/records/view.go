package records

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// ViewOf converts a saved_view record.
func ViewOf(e *crm.Entity, r *crm.Record) api.View {
	text := func(name string) string { return r.Value(e.Field(name).ID).Str() }
	return api.View{ID: r.ID.String(), Name: text("name"), Entity: text("entity"), Filter: text("filter"), Fields: text("fields"), Sort: text("sort"), Group: text("group"),
		Shared: r.Value(e.Field("shared").ID).Bool(), By: r.Value(crm.FieldCreatedBy).Str()}
}

// validateView parses the texts of a view as a list would.
func validateView(v api.View, schema *crm.Schema) error {
	if strings.TrimSpace(v.Name) == "" {
		return &crm.Error{Code: crm.CodeRequired, Item: "name", Message: "a view needs a name"}
	}
	e, err := app.EntityOf(schema, v.Entity)
	if err != nil {
		return err
	}
	if _, err = query.Parse(schema, e, v.Filter); err != nil {
		return app.InParam("filter", err)
	}
	if _, err = query.ParseFields(e, v.Fields); err != nil {
		return app.InParam("fields", err)
	}
	if _, err = query.ParseSort(e, v.Sort); err != nil {
		return app.InParam("sort", err)
	}
	group, err := query.ParseSort(e, v.Group)
	if err == nil && len(group) > 1 {
		err = app.Invalid("", "name one field")
	}
	if err != nil {
		return app.InParam("group", err)
	}
	return nil
}

// validateViews refuses a saved view that a list could not run.
func validateViews(rd *store.Reader, req *crm.Request, _ time.Time) error {
	e := rd.Schema().Entity("saved_view")
	if e == nil || e.Field("shared") == nil {
		return nil
	}
	for r, err := range app.Edited(rd, e, req.Ops) {
		if err != nil {
			return err
		}
		if err := validateView(ViewOf(e, r), rd.Schema()); err != nil {
			return err
		}
	}
	return nil
}

// Views returns the actor's own and the shared views of an entity, or of all entities for "".
// They are sorted by entity and name, the actor's own first.
func Views(rd *store.Reader, actor, entity string) ([]api.View, error) {
	e := rd.Schema().Entity("saved_view")
	if e == nil {
		return nil, nil
	}
	var out []api.View
	for r, err := range rd.Scan(e) {
		if err != nil {
			return nil, err
		}
		if v := ViewOf(e, r); (v.Shared || v.By == actor) && (entity == "" || v.Entity == entity) {
			out = append(out, v)
		}
	}
	slices.SortStableFunc(out, func(a, b api.View) int {
		return cmp.Or(cmp.Compare(a.Entity, b.Entity), cmp.Compare(crm.FoldText(a.Name), crm.FoldText(b.Name)), CompareBool(b.By == actor, a.By == actor), cmp.Compare(a.ID, b.ID))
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
