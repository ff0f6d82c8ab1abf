package channel

import (
	"cmp"
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

const optOutIntent = "email.unsubscribe"

// OptOut ends marketing email to an address at its owner's request. It opts out every record with the address, and
// person, who may be zero or have another address by now. That withdraws their consents to email. It is idempotent.
// c must be a master's system call.
func OptOut(ctx context.Context, c *app.Call, address string, person crm.RecordRef) error {
	err := queue.EditCurrent(ctx, c, optOutIntent, func(rd *store.Reader, req *crm.Request) error {
		return setRetained(rd, req, address, true)
	})
	if err != nil {
		return err
	}
	// This is a separate edit, so that nothing that refuses edits of a contact can keep the email coming.
	err = queue.Edit(ctx, c, optOutIntent, func(rd *store.Reader, req *crm.Request) error {
		return setOptOuts(rd, req, address, person, true)
	})
	if err != nil {
		c.App.Env().Logger.Warn("unsubscribed an address, but failed to set the email opt-out of its records", "error", err)
	}
	return nil
}

// OptIn adds ops to req that end every opt-out of an address. It adds none if there is no opt-out. A suppressed address
// stays suppressed. rd must be a master's unscoped Reader.
func OptIn(rd *store.Reader, req *crm.Request, address string) error {
	return cmp.Or(setOptOuts(rd, req, address, crm.RecordRef{}, false), setRetained(rd, req, address, false))
}

// RecordComplaint adds ops to req that suppress an address under a new ID and opt out its records, because its owner
// has reported an email as spam.
func RecordComplaint(rd *store.Reader, req *crm.Request, id crm.RecordID, address string) error {
	return cmp.Or(Suppress(rd, req, id, address, "complained"), setOptOuts(rd, req, address, crm.RecordRef{}, true))
}

func setOptOuts(rd *store.Reader, req *crm.Request, address string, also crm.RecordRef, optedOut bool) error {
	people, err := peopleAt(rd, address)
	if err == nil && !also.ID.IsZero() {
		var person *crm.Record
		person, err = currentPerson(rd, also)
		if person != nil && !slices.ContainsFunc(people, func(r *crm.Record) bool { return r.ID == person.ID }) {
			people = append(people, person)
		}
	}
	for _, r := range people {
		if rd.Row(r).Value(field.HasOptedOutOfEmail).Bool() != optedOut && len(req.Ops) < crm.MaxOps/2 {
			req.Ops = append(req.Ops, Values{field.HasOptedOutOfEmail: crm.BoolValue(optedOut)}.Patch(rd, r))
		}
	}
	return err
}

func isRetained(rd *store.Reader, address string) (bool, error) {
	r, err := rd.Record(crm.EntityRetainedOptOut, crm.RetainedOptOutID(address))
	return r != nil && r.Value(crm.RetainedOptOutActive).Bool(), err
}

func setRetained(rd *store.Reader, req *crm.Request, address string, active bool) error {
	id, v := crm.RetainedOptOutID(address), queue.Values{crm.RetainedOptOutActive: crm.BoolValue(active)}
	r, err := rd.Record(crm.EntityRetainedOptOut, id)
	switch {
	case r == nil && active:
		req.Ops = append(req.Ops, v.Op(crm.OpCreate, crm.EntityRetainedOptOut, id))
		req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardAbsent, Entity: crm.EntityRetainedOptOut, Record: id})
	case r != nil && r.Value(crm.RetainedOptOutActive).Bool() != active:
		queue.Update(rd, req, r, v)
	}
	return err
}
