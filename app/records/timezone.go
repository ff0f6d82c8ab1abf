package records

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/businesshours"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// A record stores its time zone's UTC offset changes from yearsBefore years before the edit until
// yearsAfter years after it.
const (
	yearsBefore = 1
	yearsAfter  = 20
)

// normalizeTimeZones validates the time zone of a site, calendar or user. For the last two, it stores the
// zone's UTC offset changes in the clock_changes field. Decisions use the stored changes, because nodes may
// have different time zone databases, or none.
func normalizeTimeZones(rd *store.Reader, req *crm.Request, now time.Time) error {
	for i, op := range req.Ops {
		e := rd.Schema().EntityByID(op.Entity)
		if e == nil {
			continue
		}
		name, changes := e.Field(field.TimeZone), e.Field(field.ClockChanges)
		if name == nil || changes == nil && e.ID != crm.EntitySite {
			continue
		}
		for _, c := range op.Cells {
			if c.Field != name.ID {
				continue
			}
			zone, err := app.TimeZone(c.Value.Str())
			if err != nil {
				return err
			}
			if changes == nil {
				continue
			}
			offsets := businesshours.ZoneOf(zone, now.AddDate(-yearsBefore, 0, 0), now.AddDate(yearsAfter, 0, 0))
			cells := slices.DeleteFunc(slices.Clone(op.Cells), func(c crm.Input) bool { return c.Field == changes.ID })
			req.Ops[i].Cells = append(cells, crm.Input{Field: changes.ID, Value: crm.TextValue(offsets.String())})
		}
	}
	return nil
}
