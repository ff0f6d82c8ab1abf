package notifications

import (
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

const maxUpdates = 20

// accountChildren are the entities whose changes count as changes to their account.
var accountChildren = []string{"activity", "opportunity", "quote", "order", "invoice", "case"}

// Updates returns the 20 latest changes that others made in the last 30 days to the accounts that the caller owns or follows, and to
// their activities, opportunities, documents and cases. Of the accounts owned, it covers the 200 that changed last.
func Updates(rd *app.Reader, _ app.None) (out api.Items[api.Update], err error) {
	f, err := newFinder(rd)
	if f == nil || err != nil {
		return out, err
	}
	changed, err := f.accountRecords()
	if err != nil {
		return out, err
	}
	events := make([]event, 0, len(changed))
	for _, rec := range changed {
		if ev, ok := f.lastChange(rec); ok && ev.at.After(f.since) {
			events = append(events, ev)
		}
	}
	for _, ev := range newest(events, maxUpdates) {
		update, err := describe(rd, ev)
		if err != nil {
			return out, err
		}
		out.Items = append(out.Items, update)
	}
	return out, nil
}

// accountRecords returns the accounts that the user owns or follows, and their recently changed child records.
func (f *finder) accountRecords() ([]*crm.Record, error) {
	out, err := f.list("account", "-updated_at", f.mine())
	if err != nil {
		return nil, err
	}
	var ids []crm.RecordID
	for _, account := range out {
		ids = append(ids, account.ID)
	}
	follows, err := f.follows()
	if err != nil {
		return nil, err
	}
	for _, b := range follows {
		if b.Entity.Name == "account" && !slices.Contains(ids, b.Record.ID) {
			out, ids = append(out, b.Record), append(ids, b.Record.ID)
		}
	}
	for _, entity := range accountChildren {
		children, err := f.linkedTo(entity, field.Account, ids, field.UpdatedAt)
		if err != nil {
			return nil, err
		}
		out = append(out, children...)
	}
	return out, nil
}
