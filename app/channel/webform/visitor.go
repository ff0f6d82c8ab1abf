package webform

import (
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// findVisitor returns the records that can be the visitor. A consent belongs to one person, so with a consent it returns
// one contact or lead, or nothing.
func (e *entry) findVisitor(rd *store.Reader) (channel.Parties, error) {
	return channel.FirstParties(func(id crm.EntityID) ([]*crm.Record, error) {
		entity := rd.Schema().EntityByID(id)
		if entity == nil || id == catalog.Account && (e.consents || e.form.person == catalog.Lead) {
			return nil, nil
		}
		op := e.values[e.form.person].Create(rd, id, crm.RecordID{})
		found, err := e.findIn(rd, entity, op.Draft())
		name := dedupe.NameOf(entity, op.Draft())
		named := slices.DeleteFunc(slices.Clone(found), func(r *crm.Record) bool { return dedupe.NameOf(entity, r) != name })
		switch {
		case len(named) == 1 && name != "":
			return named, err
		case len(found) > 1 && e.consents:
			return nil, err
		}
		return found, err
	})
}

// findIn returns the records with the visitor's email address. Without one, a record must be a likely duplicate with
// the same phone number.
func (e *entry) findIn(rd *store.Reader, entity *crm.Entity, draft *crm.Record) (found []*crm.Record, _ error) {
	if e.email() != "" {
		return channel.WithAddress(rd, entity.ID, e.email())
	}
	candidates, err := records.FindMatches(&app.Reader{Reader: rd}, entity, draft)
	for _, c := range candidates {
		if slices.Contains(c.Reasons, "same phone") {
			found = append(found, c.Record)
		}
	}
	return found, err
}

// ownerFor returns the owner of the records for a known visitor: the form's assignee, if they can see those records.
// Otherwise a case stays unassigned, and a submission without a case goes to another user.
func (e *entry) ownerFor(links channel.Values, assignee crm.Value, known channel.Parties) (crm.Value, error) {
	if e.unscoped == nil {
		return assignee, nil
	}
	assignment, err := channel.NewAssignment(e.unscoped, links, e.at)
	if err != nil {
		return crm.Value{}, err
	}
	if e.form.person == catalog.Contact {
		if ok, err := assignment.Reaches(assignee.Link()); !ok {
			return crm.Value{}, err
		}
		return assignee, nil
	}
	user, err := assignment.Choose(e.unscoped.Site(), assignee.Link(), e.unscoped.Row(known[0]).Link(field.Owner))
	if user == nil {
		return crm.Value{}, err
	}
	return crm.LinkValue(user.ID), err
}
