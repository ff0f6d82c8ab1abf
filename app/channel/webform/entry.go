package webform

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// An entry is a valid submission.
type entry struct {
	form      *Form
	at        time.Time
	language  string
	values    map[crm.EntityID]channel.Values
	text      string      // all values with their labels
	consents  bool        // the box was checked
	trialLead *crm.Record // the lead as the form's author would create it; may be nil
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
	var known *crm.Record
	if match {
		if known, err = e.findPerson(rd); err != nil {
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
		activity[rd.FullSchema().EntityByID(known.Entity).Name] = crm.LinkValue(known.ID)
		activity[field.Mentions] = mentions(owner, rd.Row(known).Value(field.Owner)) // there is no new lead that would notify them
	}
	if f.person == catalog.Contact {
		queue, err := liveLink(rd, catalog.Queue, f.row.Value(field.Queue))
		if err != nil {
			return err
		}
		activity[field.Case] = create(catalog.Case, channel.Values{
			field.Contact: activity[field.Contact],
			field.Owner:   owner,
			field.Queue:   queue,
			field.Origin:  crm.ChoiceValue("Web"),
		})
	}
	if e.consents {
		activity[field.Sender] = crm.EmailValue(e.email())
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

// findPerson returns the visitor's contact, or for a lead form their lead, or nil. The email address must be the same,
// because a consent is for that address. Without one, the record must be a likely duplicate with the same phone number.
func (e *entry) findPerson(rd *store.Reader) (*crm.Record, error) {
	for _, id := range slices.Compact([]crm.EntityID{catalog.Contact, e.form.person}) {
		entity := rd.Schema().EntityByID(id)
		if entity == nil {
			continue
		}
		draft := e.values[e.form.person].Create(rd, id, crm.RecordID{})
		candidates, err := records.FindMatches(&app.Reader{Reader: rd}, entity, draft.Draft())
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(candidates, func(c dedupe.Candidate) bool {
			if e.email() == "" {
				return slices.Contains(c.Reasons, "same phone")
			}
			return strings.EqualFold(rd.Row(c.Record).Text(field.Email), e.email())
		}); i >= 0 {
			return candidates[i].Record, nil
		}
		if r, err := channel.FindByEmail(rd, id, e.email()); r != nil || err != nil {
			return r, err
		}
	}
	return nil, nil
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
