package campaign

import (
	"cmp"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/dependency"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// Describe describes a campaign for [dependency.Sources].
func Describe(rd *store.Reader, r *crm.Record) (d dependency.Definition, err error) {
	campaign := record{rd.Row(r), rd}
	if campaign.Has(field.FinishedAt) {
		return d, nil
	}
	d.Names = dependency.Names{catalog.MessageTemplate: {campaign.Text(field.Template)}}
	if campaign.Has(field.Checksum) {
		d.Names[catalog.User] = []string{campaign.stampOf(field.Checksum).Actor}
	}
	d.Compile = func(s *crm.Schema) error {
		e, err := app.EntityOf(s, campaign.Text(field.Audience))
		if err != nil {
			return err
		}
		return cmp.Or(app.CheckFilter(s, e, campaign.Text(field.Filter)), app.CheckFilter(s, e, campaign.Text(field.Exclude)))
	}
	return d, nil
}
