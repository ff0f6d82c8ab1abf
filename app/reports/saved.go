package reports

import (
	"cmp"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// savedOf converts a saved_report record.
func savedOf(e *crm.Entity, r *crm.Record) api.SavedReport {
	text := func(name string) string { return r.Value(e.Field(name).ID).Str() }
	return api.SavedReport{ID: r.ID.String(), Name: text("name"), Entity: text("entity"), Group: text("group"), Measure: text("measure"), Filter: text("filter"), Period: text("period"),
		Sort: text("sort"), Limit: int(r.Value(e.Field("limit").ID).Int()), Currency: text("currency"), RateDate: text("rate_date"), Shown: text("shown"),
		Shared: r.Value(e.Field("shared").ID).Bool(), Description: text("description"), By: r.Value(crm.FieldCreatedBy).Str()}
}

// savedEntity returns the entity of saved reports or dashboards, or nil if the schema hides it.
func savedEntity(schema *crm.Schema, name string) *crm.Entity {
	if e := schema.Entity(name); e != nil && e.Field("shared") != nil {
		return e
	}
	return nil
}

// validateSaved refuses a saved report that could not be run.
func validateSaved(rd *store.Reader, req *crm.Request, now time.Time) error {
	e := savedEntity(rd.Schema(), "saved_report")
	if e == nil {
		return nil
	}
	for r, err := range app.Edited(rd, e, req.Ops) {
		if err != nil {
			return err
		}
		v := savedOf(e, r)
		if v.Limit < 0 || v.Limit > MaxRows {
			return app.Invalid("limit", "a report has 1 to %d rows", MaxRows)
		}
		if _, _, err := parse(rd, req.Actor, v.Summary(), now); err != nil {
			return err
		}
	}
	return nil
}

// SavedInput is the input of Saved.
type SavedInput struct {
	Mine bool `query:"mine" doc:"Only the caller's own reports"`
}

// Saved returns the caller's own and the shared reports, sorted by name.
func Saved(rd *app.Reader, in SavedInput) (out api.Items[api.SavedReport], err error) {
	e := savedEntity(rd.Schema(), "saved_report")
	if e == nil {
		return out, nil
	}
	for r, err := range rd.Scan(e) {
		if err != nil {
			return out, err
		}
		if v := savedOf(e, r); v.Shared && !in.Mine || v.By == rd.Actor {
			rd.Disclose(r.ID)
			out.Items = append(out.Items, v)
		}
	}
	slices.SortFunc(out.Items, func(a, b api.SavedReport) int {
		return cmp.Or(cmp.Compare(crm.FoldText(a.Name), crm.FoldText(b.Name)), cmp.Compare(a.ID, b.ID))
	})
	rd.Scanned += len(out.Items)
	return out, nil
}
