package notifications

import (
	"cmp"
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
	accounts, ids, err := f.accounts()
	if err != nil {
		return out, err
	}
	events, complete, err := f.latestChanges(accounts, ids, maxUpdates+5)
	if !complete && err == nil { // too many of the latest changes are the user's own
		events, _, err = f.latestChanges(accounts, ids, maxExamined)
	}
	if err != nil {
		return out, err
	}
	for _, ev := range events {
		update, err := describe(rd, ev)
		if err != nil {
			return out, err
		}
		out.Items = append(out.Items, update)
	}
	return out, nil
}

// accounts returns the accounts that the user owns or follows, and their IDs.
func (f *finder) accounts() (out []*crm.Record, ids []crm.RecordID, err error) {
	if out, err = f.list("account", "-updated_at", f.mine()); err != nil {
		return nil, nil, err
	}
	for _, account := range out {
		ids = append(ids, account.ID)
	}
	follows, err := f.follows()
	for _, b := range follows {
		if b.Entity.Name == "account" && !slices.Contains(ids, b.Record.ID) {
			out, ids = append(out, b.Record), append(ids, b.Record.ID)
		}
	}
	return out, ids, err
}

// latestChanges returns the maxUpdates latest changes that others made to the accounts and their children. It examines
// up to limit children for each query. complete is false if more of them could have changed the result.
func (f *finder) latestChanges(accounts []*crm.Record, ids []crm.RecordID, limit int) (events []event, complete bool, err error) {
	candidates, omitted := slices.Clone(accounts), crm.HLC(0) // no record that is not a candidate changed after omitted
	for _, entity := range accountChildren {
		for chunk := range slices.Chunk(ids, idsPerQuery) {
			found, err := f.listField(field.CreatedAt, limit, entity, "-updated_at", isOneOf(field.Account, chunk), f.recent(field.UpdatedAt))
			if err != nil {
				return nil, false, err
			}
			if candidates = append(candidates, found...); len(found) == limit {
				omitted = max(omitted, found[limit-1].Stamp.HLC)
			}
		}
	}
	isTooOld := func(t crm.HLC) bool { return len(events) == maxUpdates && t.Time().Before(events[maxUpdates-1].at) }
	slices.SortFunc(candidates, func(a, b *crm.Record) int { return cmp.Compare(b.Stamp.HLC, a.Stamp.HLC) })
	for _, c := range candidates {
		if isTooOld(c.Stamp.HLC) {
			break
		}
		if created := c.Cell(crm.FieldCreatedAt); created != nil && sameEdit(created.Stamp, c.Stamp) && created.Value.Time().Before(f.since) {
			continue // imported history
		}
		rec, err := f.rd.Record(c.Entity, c.ID)
		if err != nil {
			return nil, false, err
		}
		if ev, ok := f.lastChange(rec); ok && ev.at.After(f.since) {
			events = newest(append(events, ev), maxUpdates)
		}
	}
	return events, omitted == 0 || isTooOld(omitted), nil
}
