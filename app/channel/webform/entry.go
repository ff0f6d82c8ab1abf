package webform

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// An entry is a valid submission.
type entry struct {
	form      *Form
	at        time.Time
	language  string
	values    map[crm.EntityID]channel.Values
	text      string        // all values with their labels
	consents  bool          // the box was checked
	trialLead *crm.Record   // the lead as the form's author would create it; may be nil
	unscoped  *store.Reader // set while the final edit is built; nil in a trial
}

func (e *entry) email() string { return e.values[e.form.person][field.Email].Str() }

// id returns the ID of the activity for this submission in the hour of at. It depends on the content, because a form on a
// static page cannot have a token.
func (e *entry) id(at time.Time) crm.RecordID {
	return e.form.row.Record.ID.Derive(fmt.Sprintln(at.Unix()/3600, e.consents, e.text))
}

// redact removes the visitor's values from an error, which a rule or plug-in may have quoted.
func (e *entry) redact(err error) error {
	problem := app.ErrorOf(err)
	for _, values := range e.values {
		for name, v := range values {
			if len(v.Str()) > 2 {
				problem.Message = strings.ReplaceAll(problem.Message, v.Str(), "<"+name+">")
			}
		}
	}
	return &problem
}

// build adds the ops that create the activity with that ID and the other records. If match is set, it uses an existing
// person that rd shows instead of creating one.
func (e *entry) build(rd *store.Reader, req *crm.Request, id crm.RecordID, match bool) (err error) {
	f := e.form
	req.Intent = crm.IntentInboundPrefix + "form"
	create := func(entity crm.EntityID, v channel.Values) crm.Value {
		maps.Copy(v, e.values[entity])
		op := v.Create(rd, entity, id.Derive(fmt.Sprint(entity)))
		req.Ops = append(req.Ops, op)
		return crm.LinkValue(op.Record)
	}
	var known channel.Parties
	if match {
		if known, err = e.findVisitor(rd); err != nil {
			return err
		}
	}
	owner, err := f.owner(rd)
	if err != nil {
		return err
	}
	activity := channel.Values{
		field.Kind:      crm.ChoiceValue("web_form"),
		field.Direction: crm.ChoiceValue("in"),
		field.At:        crm.InstantValue(e.at),
		field.Owner:     owner,
		field.Subject:   crm.TextValue(f.Title),
		field.Sender:    crm.EmailValue(e.email()),
		field.Thread:    crm.TextValue(id.String()),
		field.Form:      crm.TextValue(f.Name),
		field.Body:      crm.TextValue(strings.TrimSpace(e.text)),
	}
	if known == nil {
		campaign, err := liveLink(rd, catalog.Campaign, f.row.Value(field.Campaign))
		if err != nil {
			return err
		}
		territory := f.row.Value(field.LeadTerritory)
		if territory.IsNull() {
			territory = e.authorTerritory(rd.FullSchema())
		}
		activity[rd.FullSchema().EntityByID(f.person).Name] = create(f.person,
			channel.Values{
				field.Owner:      owner,
				field.Territory:  territory,
				field.Campaign:   campaign,
				field.LeadSource: crm.ChoiceValue("Web"),
				field.Locale:     crm.TextValue(e.language),
			})
	} else {
		links, err := known.Links(rd)
		if err != nil {
			return err
		}
		if owner, err = e.ownerFor(links, owner, known); err != nil {
			return err
		}
		if !links[field.Contact].IsNull() {
			delete(links, field.Account) // it is inherited, and so follows a correction of the contact
		}
		maps.Copy(activity, links)
		activity[field.Owner] = owner
		activity[field.Mentions] = mentions(owner, rd.Row(known[0]).Value(field.Owner)) // there is no new lead that would notify them
	}
	if f.person == catalog.Contact {
		queue, err := liveLink(rd, catalog.Queue, f.row.Value(field.Queue))
		if err != nil {
			return err
		}
		var requester crm.Value
		if activity[field.Contact].IsNull() && activity[field.Lead].IsNull() {
			requester = activity[field.Sender]
		}
		activity[field.Case] = create(catalog.Case, channel.Values{
			field.RequesterEmail: requester,
			field.Contact:        activity[field.Contact],
			field.Lead:           activity[field.Lead],
			field.Account:        activity[field.Account],
			field.Owner:          owner,
			field.Queue:          queue,
			field.Origin:         crm.ChoiceValue("Web"),
		})
	}
	if e.consents {
		activity[field.Body] = crm.TextValue(e.text + "\nThe consent box was checked. The consent is recorded once it is confirmed by email.")
	}
	req.Ops = append(req.Ops, activity.Create(rd, catalog.Activity, id))
	return nil
}

func mentions(users ...crm.Value) crm.Value {
	var ids []string
	for _, user := range slices.DeleteFunc(users, crm.Value.IsNull) {
		ids = append(ids, user.Link().String())
	}
	return crm.ChoicesValue(ids...)
}

// liveLink returns an empty value instead of a link to a deleted or inactive record.
func liveLink(rd *store.Reader, entity crm.EntityID, link crm.Value) (crm.Value, error) {
	r, err := rd.Record(entity, link.Link())
	if r == nil || r.Deleted || rd.Row(r).Value(field.Active).Equal(crm.BoolValue(false)) {
		return crm.Value{}, err
	}
	return link, nil
}

// authorTerritory returns the default territory of the form's author, or Null if the node chooses the territory.
func (e *entry) authorTerritory(s *crm.Schema) crm.Value {
	if e.trialLead != nil {
		if c := s.EntityByID(catalog.Lead).Row(e.trialLead).Cell(field.Territory); c != nil && !c.Stamp.Derived() {
			return c.Value
		}
	}
	return crm.Value{}
}
