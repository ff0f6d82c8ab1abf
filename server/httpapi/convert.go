package httpapi

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/sales"
	"github.com/tradepost-crm/tradepost/store"
)

// Another, in the place of an id, asks for a new record.
const Another = "new"

// resembling answers GET /api/v1/lead/{id}/likenesses.
func (s *Server) resembling(w http.ResponseWriter, r *http.Request, caller Caller) error {
	if _, err := readParams(r); err != nil {
		return err
	}
	id, err := pathID(r)
	if err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "search", func(rd *store.Reader, p *page) (int, error) {
		_, lead, err := app.LiveRecord(rd, "lead", id)
		if err != nil {
			return 0, err
		}
		found, err := likenesses(rd, lead)
		if err != nil {
			return 0, err
		}
		body, err := json.Marshal(found)
		p.body = append(p.body, body...)
		return len(found.Accounts) + len(found.Contacts), err
	})
}

// convert answers POST /api/v1/lead/{id}/convert. The answer shows what the lead has
// become: account, contact and opportunity, and then the lead.
func (s *Server) convert(w http.ResponseWriter, r *http.Request, caller Caller) error {
	var asked api.ConversionText
	var deal json.RawMessage
	if err := readShape(w, r, shape{"account": &asked.Account, "contact": &asked.Contact, "opportunity": &deal, "no_opportunity": &asked.NoDeal}); err != nil {
		return err
	}
	id, err := pathID(r)
	if err != nil {
		return err
	}
	return s.write(w, r, caller, func(rd *store.Reader, ed *edit) error {
		c, err := conversionOf(rd, id, asked)
		if err != nil {
			return err
		}
		if c.Deal, err = fieldsOfNew(rd.Schema(), "opportunity", "opportunity", deal); err != nil {
			return err
		}
		return ed.convert(rd, c)
	})
}

// fieldsOfNew reads the member of a body that has fields of a new record of the entity, if it is there.
func fieldsOfNew(schema *crm.Schema, item, entity string, raw json.RawMessage) ([]crm.Input, error) {
	if raw == nil {
		return nil, nil
	}
	in, err := members(item, raw)
	if err != nil {
		return nil, err
	}
	e, err := app.EntityOf(schema, entity)
	if err != nil {
		return nil, err
	}
	out, err := inputs(e, in)
	if err != nil {
		return nil, app.InParam(item, err)
	}
	return out, nil
}

// conversionOf reads the lead and the records that were chosen.
func conversionOf(rd *store.Reader, id crm.RecordID, asked api.ConversionText) (*sales.Conversion, error) {
	e, lead, err := app.LiveRecord(rd, "lead", id)
	if err != nil {
		return nil, err
	}
	if err := convertible(rd, e, lead); err != nil {
		return nil, err
	}
	c := &sales.Conversion{Lead: lead, Opportunity: !asked.NoDeal}
	if c.Contact, err = chosen(rd, "contact", asked.Contact); err != nil {
		return nil, err
	}
	if c.Account, err = chosen(rd, "account", asked.Account); err != nil {
		return nil, err
	}
	if c.Contact != nil && asked.Account == "" { // the person's own
		f := rd.Schema().Entity("contact").Field("account")
		if at := c.Contact.Value(f.ID); !at.IsNull() {
			asked.Account = at.String()
			if c.Account, err = chosen(rd, "account", asked.Account); err != nil {
				return nil, err
			}
		}
	}
	if asked.Account == "" || asked.Contact == "" {
		found, err := likenesses(rd, lead)
		if err != nil {
			return nil, err
		}
		if asked.Account == "" && len(found.Accounts) > 0 {
			return nil, undecided("account", found.Accounts[0])
		}
		if asked.Contact == "" && len(found.Contacts) > 0 {
			return nil, undecided("contact", found.Contacts[0])
		}
	}
	c.Territory, err = codeOf(rd, lead.Territory)
	return c, err
}

func undecided(entity string, l api.Likeness) error {
	return &crm.Error{Code: crm.CodeResembles, Op: "lead.convert", Item: entity, Message: fmt.Sprintf(
		`the lead may be %s already (%s). Choose it by its id, %s, or another that resembles the lead, or "new" for a new %s`, l.Title, strings.Join(l.Reasons, ", "), l.ID, entity)}
}

// convertible refuses a lead that has become a customer, and says which.
func convertible(rd *store.Reader, e *crm.Entity, lead *crm.Record) error {
	f := e.Field("converted_account")
	if f == nil || lead.Value(f.ID).IsNull() {
		return nil
	}
	id := lead.Value(f.ID).Link()
	title, err := rd.Title(rd.Schema().Entity(f.Target).ID, id)
	if err != nil {
		return err
	}
	return &crm.Error{Code: crm.CodeExists, Op: "lead.convert", Item: e.TitleOf(lead), Message: "the lead has become the customer " + cmp.Or(title, "that this node does not hold") + " (account " + id.String() + "); go on there"}
}

// chosen returns the record of an id, nil for a new one.
func chosen(rd *store.Reader, entity, text string) (*crm.Record, error) {
	if text == "" || text == Another {
		return nil, nil
	}
	id, err := crm.ParseRecordID(text)
	if err != nil {
		return nil, app.Invalid(entity, `%q is neither a record id nor "new"`, app.Truncate(text))
	}
	_, rec, err := app.LiveRecord(rd, entity, id)
	return rec, err
}

// codeOf returns the code of a territory, "" if it is not known here.
func codeOf(rd *store.Reader, t crm.TerritoryID) (string, error) {
	switch t {
	case crm.Shared:
		return string(crm.HomeShared), nil
	case crm.HeadOffice:
		return "", nil
	}
	for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityTerritory)) {
		if err != nil {
			return "", err
		}
		if rec.Value(crm.TerritoryNumber).Equal(crm.IntegerValue(int64(t))) {
			return rec.Value(crm.TerritoryCode).Str(), nil
		}
	}
	return "", nil
}

// convert fills the edit with the conversion, as seen by who is in front of this node.
func (ed *edit) convert(rd *store.Reader, c *sales.Conversion) error {
	ops, parts, err := c.Ops(rd.Schema())
	if err != nil {
		return err
	}
	if err := ed.as(rd, "lead.convert", ops); err != nil {
		return err
	}
	for _, p := range parts {
		ed.shown = append(ed.shown, subject{p.Entity, p.ID})
	}
	ed.shown = append(ed.shown, subject{rd.Schema().EntityByID(c.Lead.Entity), c.Lead.ID})
	return nil
}

// as makes the ops those of the edit, whose author has seen what this node shows.
func (ed *edit) as(rd *store.Reader, intent string, ops []crm.Op) (err error) {
	for i := range ops {
		if ops[i].Seen, err = seenNow(rd, rd.Schema().EntityByID(ops[i].Entity), ops[i].Record); err != nil {
			return err
		}
	}
	ed.Intent, ed.Ops = intent, ops
	return nil
}
