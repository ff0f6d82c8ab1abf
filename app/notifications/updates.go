package notifications

import (
	"slices"
	"time"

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
	latest := &latestChanges{finder: f, oldest: f.since}
	latest.add(accounts)
	for _, entity := range accountChildren {
		for chunk := range slices.Chunk(ids, idsPerQuery) {
			if err := latest.addChildren(entity, chunk); err != nil {
				return out, err
			}
		}
	}
	for _, ev := range latest.events {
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

// latestChanges collects the maxUpdates latest changes that others made.
type latestChanges struct {
	finder *finder
	events []event   // newest first
	oldest time.Time // an earlier change cannot be among them
}

func (l *latestChanges) add(records []*crm.Record) {
	for _, rec := range records {
		if ev, ok := l.finder.lastChange(rec); ok && ev.at.After(l.finder.since) {
			l.events = append(l.events, ev)
		}
	}
	if l.events = newest(l.events, maxUpdates); len(l.events) == maxUpdates {
		l.oldest = l.events[maxUpdates-1].at
	}
}

// addChildren adds the changes to an entity's records under the accounts. It reads more than a short page only if too
// many of the latest changes are the user's own.
func (l *latestChanges) addChildren(entity string, accounts []crm.RecordID) error {
	added := 0
	for _, limit := range []int{maxUpdates + 5, maxExamined} {
		found, err := l.finder.listUpTo(limit, entity, "-updated_at", isOneOf(field.Account, accounts), "updated_at >= "+instant(l.oldest))
		if err != nil {
			return err
		}
		l.add(found[min(added, len(found)):])
		if added = len(found); added < limit || found[added-1].Stamp.HLC.Time().Before(l.oldest) {
			break
		}
	}
	return nil
}
