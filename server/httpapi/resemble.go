package httpapi

import (
	"slices"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
	"github.com/tradepost-crm/tradepost/crm/sales"
	"github.com/tradepost-crm/tradepost/store"
)

// Bounds of what is compared and offered.
const (
	maxAlike      = 50 // records with the words of a name
	maxLikenesses = 10 // of each entity
)

// alike returns the records that a draft of e may repeat, the likeliest first.
func alike(rd *store.Reader, e *crm.Entity, draft *crm.Record) ([]dedupe.Found, error) {
	var named []*crm.Record
	if name := dedupe.NameOf(e, draft); name != "" {
		hits, err := rd.Search(name, []*crm.Entity{e}, maxAlike)
		if err != nil {
			return nil, err
		}
		for _, h := range hits {
			named = append(named, h.Record)
		}
	}
	return dedupe.Find(rd, draft, named...)
}

// likenesses finds the accounts and contacts that resemble what a conversion would make of
// the lead, and the accounts of those contacts.
func likenesses(rd *store.Reader, lead *crm.Record) (api.Likenesses, error) {
	out := api.Likenesses{Accounts: []api.Likeness{}, Contacts: []api.Likeness{}}
	c := sales.Conversion{Lead: lead}
	ops, parts, err := c.Ops(rd.Schema())
	if err != nil {
		return out, err
	}
	account, contact := parts[0].Entity, parts[1].Entity
	for _, op := range ops {
		if op.Entity != account.ID && op.Entity != contact.ID {
			continue
		}
		e := rd.Schema().EntityByID(op.Entity)
		if at := contact.Field("account"); e == contact && at != nil && len(out.Accounts) > 0 {
			there, err := crm.ParseRecordID(out.Accounts[0].ID)
			if err != nil {
				return out, err
			}
			op.Cells = append(slices.DeleteFunc(op.Cells, func(c crm.Input) bool { return c.Field == at.ID }), crm.Input{Field: at.ID, Value: crm.LinkValue(there)})
		}
		found, err := alike(rd, e, op.Draft())
		if err != nil {
			return out, err
		}
		for _, f := range found {
			if e == account {
				out.Accounts = add(out.Accounts, e, f.Record, f.Reasons...)
				continue
			}
			out.Contacts = add(out.Contacts, e, f.Record, f.Reasons...)
			at, err := linked(rd, contact, f.Record, "account")
			if err != nil {
				return out, err
			}
			if at != nil {
				out.Accounts = add(out.Accounts, account, at, e.TitleOf(f.Record)+" is there")
			}
		}
	}
	return out, nil
}

func add(list []api.Likeness, e *crm.Entity, r *crm.Record, reasons ...string) []api.Likeness {
	i := slices.IndexFunc(list, func(l api.Likeness) bool { return l.ID == r.ID.String() })
	switch {
	case i >= 0:
		list[i].Reasons = append(list[i].Reasons, reasons...)
	case len(list) < maxLikenesses:
		list = append(list, api.Likeness{ID: r.ID.String(), Title: e.TitleOf(r), Reasons: reasons})
	}
	return list
}

// linked returns the live record that a link of r leads to, nil if there is none here.
func linked(rd *store.Reader, e *crm.Entity, r *crm.Record, field string) (*crm.Record, error) {
	f := e.Field(field)
	if f == nil || f.Kind != crm.Link || r.Value(f.ID).IsNull() {
		return nil, nil
	}
	to := rd.Schema().Entity(f.Target)
	if to == nil {
		return nil, nil
	}
	found, err := rd.Record(to.ID, r.Value(f.ID).Link())
	if found == nil || found.Deleted {
		return nil, err
	}
	return found, err
}
