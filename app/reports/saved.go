package reports

import (
	"cmp"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// toSavedReport converts a saved_report record to its API form.
func toSavedReport(e *crm.Entity, r *crm.Record) api.SavedReport {
	row := e.Row(r)
	return api.SavedReport{
		ID:          r.ID.String(),
		Name:        row.Text(field.Name),
		Entity:      row.Text(field.Entity),
		Group:       row.Text(field.Group),
		Measure:     row.Text(field.Measure),
		Filter:      row.Text(field.Filter),
		Period:      row.Text(field.Period),
		Having:      row.Text(field.Having),
		Top:         int(row.Value(field.Top).Int()),
		Sort:        row.Text(field.Sort),
		Limit:       int(row.Value(field.Limit).Int()),
		Currency:    row.Text(field.Currency),
		RateDate:    row.Text(field.RateDate),
		Chart:       row.Text(field.Chart),
		Shared:      row.Value(field.Shared).Bool(),
		Description: row.Text(field.Description),
		Owner:       r.Value(crm.FieldCreatedBy).Str(),
	}
}

// shareableEntity returns the named entity (saved_report or dashboard). It returns nil if the caller's
// schema lacks the entity or its "shared" field.
func shareableEntity(schema *crm.Schema, name string) *crm.Entity {
	if e := schema.Entity(name); e != nil && e.Field(field.Shared) != nil {
		return e
	}
	return nil
}

// validateSavedReports rejects a saved report that could not be run.
func validateSavedReports(rd *store.Reader, req *crm.Request, now time.Time) error {
	e := shareableEntity(rd.Schema(), "saved_report")
	if e == nil {
		return nil
	}
	for r, err := range app.EditedRecords(rd, e, req.Ops) {
		if err != nil {
			return err
		}
		saved := toSavedReport(e, r)
		if saved.Limit < 0 || saved.Limit > MaxRows {
			return app.Invalid("limit", "the row limit must be between 1 and %d", MaxRows)
		}
		if _, err := parse(rd.Schema(), saved.Query(), validationOptions(now)); err != nil {
			return err
		}
	}
	return nil
}

// ListSavedReportsInput is the input of ListSavedReports.
type ListSavedReportsInput struct {
	Mine bool `query:"mine" doc:"Only the caller's own reports"`
}

// ListSavedReports returns the caller's own and the shared reports, sorted by name.
func ListSavedReports(rd *app.Reader, in ListSavedReportsInput) (out api.Items[api.SavedReport], err error) {
	e := shareableEntity(rd.Schema(), "saved_report")
	if e == nil {
		return out, nil
	}
	for r, err := range rd.Scan(e) {
		if err != nil {
			return out, err
		}
		if saved := toSavedReport(e, r); saved.Shared && !in.Mine || saved.Owner == rd.Actor {
			rd.Disclose(e.Name, r.ID)
			out.Items = append(out.Items, saved)
		}
	}
	slices.SortFunc(out.Items, func(a, b api.SavedReport) int {
		return cmp.Or(rd.CompareNames(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	rd.RecordsScanned += len(out.Items)
	return out, nil
}
