package notifications

import (
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// heldEmail reports the first email of each day that waits for the user to accept it. Reporting all would let spam hide
// the other notifications.
func (f *finder) heldEmail() ([]event, error) {
	found, err := f.list("held_email", "-at", `status == "held"`, f.recent(field.At))
	byDay := map[string]event{}
	for _, rec := range found {
		mayAccept, err := f.rd.May(access.Edit, rec)
		if err != nil {
			return nil, err
		}
		if s := f.rd.Row(rec).Cell(field.Status).Stamp; mayAccept && f.byOther(rec, s) {
			byDay[s.HLC.Time().UTC().Format(time.DateOnly)] = event{kind: "held_email", record: rec, at: s.HLC.Time()}
		}
	}
	return slices.Collect(maps.Values(byDay)), err
}
