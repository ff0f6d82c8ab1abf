package reports

import (
	"github.com/tradepost-crm/tradepost/app/dependency"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// DescribeReport describes a saved report for [dependency.Sources].
func DescribeReport(rd *store.Reader, r *crm.Record) (d dependency.Definition, err error) {
	saved := toSavedReport(rd.Schema().EntityByID(r.Entity), r)
	d.Compile = func(s *crm.Schema) error {
		_, err := parse(s, saved.Query(), validationOptions(r.Stamp.HLC.Time()))
		return err
	}
	return d, nil
}

// DescribeSchedule describes a scheduled report for [dependency.Sources].
func DescribeSchedule(rd *store.Reader, r *crm.Record) (d dependency.Definition, err error) {
	row := rd.Row(r)
	author := access.AuthorOf(creationStamp(r))
	d.Names = dependency.Names{catalog.User: append(splitRecipients(row.Text(field.To)), author.Actor)}
	if !row.Has(field.Report) {
		d.Name, err = rd.Title(catalog.Dashboard, row.Link(field.Dashboard))
	} else {
		d.Name, err = rd.Title(catalog.SavedReport, row.Link(field.Report))
	}
	return d, err
}
