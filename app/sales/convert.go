package sales

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/sales"
)

// Likenesses returns the accounts and contacts that a lead may already be, the likeliest first.
func Likenesses(rd *app.Reader, in app.ByID) (api.Likenesses, error) {
	_, lead, err := app.LiveRecord(rd.Reader, "lead", in.ID)
	if err != nil {
		return api.Likenesses{}, err
	}
	found, err := likenesses(rd, lead)
	for _, l := range slices.Concat(found.Accounts, found.Contacts) {
		rd.DiscloseText(l.ID)
		rd.Scanned++
	}
	return found, err
}

// maxLikenesses bounds the accounts, and the contacts, that Likenesses returns.
const maxLikenesses = 10

// likenesses finds the accounts and contacts that resemble what a conversion would make of
// the lead, and the accounts of those contacts.
func likenesses(rd *app.Reader, lead *crm.Record) (api.Likenesses, error) {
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
		found, err := records.Alike(rd, e, op.Draft())
		if err != nil {
			return out, err
		}
		for _, f := range found {
			if e == account {
				out.Accounts = add(out.Accounts, e, f.Record, f.Reasons...)
				continue
			}
			out.Contacts = add(out.Contacts, e, f.Record, f.Reasons...)
			at, err := app.Linked(rd.Reader, contact, f.Record, "account")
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

// ConvertInput is the input of Convert.
type ConvertInput struct {
	app.ByID
	Body api.ConversionText
}

// Convert turns a lead into an account, a contact and an opportunity. It returns those, and then
// the lead. The error has crm.CodeResembles if the lead may already be a customer and the request
// does not say which one.
func Convert(ctx context.Context, c *app.Call, in ConvertInput) (app.Written, error) {
	return c.WriteMany(ctx, func(rd *app.Reader, ed *app.Edit) error {
		conv, err := conversionOf(rd, in.ID, in.Body)
		if err != nil {
			return err
		}
		if conv.Deal, err = fieldsOfNew(rd.Schema(), "opportunity", "opportunity", in.Body.Opportunity); err != nil {
			return err
		}
		ops, parts, err := conv.Ops(rd.Schema())
		if err != nil {
			return err
		}
		for _, p := range parts {
			ed.Show(p.Entity, p.ID)
		}
		ed.Show(rd.Schema().EntityByID(conv.Lead.Entity), conv.Lead.ID)
		return ed.Set(rd, "lead.convert", ops)
	})
}

// fieldsOfNew parses the fields of a new record of the entity. item names them in errors.
func fieldsOfNew(schema *crm.Schema, item, entity string, fields api.Fields) ([]crm.Input, error) {
	if fields == nil {
		return nil, nil
	}
	e, err := app.EntityOf(schema, entity)
	if err != nil {
		return nil, err
	}
	out, err := app.Inputs(e, fields)
	if err != nil {
		return nil, app.InParam(item, err)
	}
	return out, nil
}

// conversionOf reads the lead and the records that were chosen.
func conversionOf(rd *app.Reader, id crm.RecordID, asked api.ConversionText) (*sales.Conversion, error) {
	e, lead, err := app.LiveRecord(rd.Reader, "lead", id)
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
			return nil, undecided(rd, "account", found.Accounts[0])
		}
		if asked.Contact == "" && len(found.Contacts) > 0 {
			return nil, undecided(rd, "contact", found.Contacts[0])
		}
	}
	c.Territory, err = codeOf(rd, lead.Territory)
	return c, err
}

func undecided(rd *app.Reader, entity string, l api.Likeness) error {
	rd.DiscloseText(l.ID)
	return &crm.Error{Code: crm.CodeResembles, Op: "lead.convert", Item: entity, Message: fmt.Sprintf(
		`the lead may be %s already (%s). Choose it by its id, %s, or another that resembles the lead, or "new" for a new %s`, l.Title, strings.Join(l.Reasons, ", "), l.ID, entity)}
}

// convertible refuses a lead that has become a customer, and says which.
func convertible(rd *app.Reader, e *crm.Entity, lead *crm.Record) error {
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
func chosen(rd *app.Reader, entity, text string) (*crm.Record, error) {
	if text == "" || text == api.NewRecord {
		return nil, nil
	}
	id, err := crm.ParseRecordID(text)
	if err != nil {
		return nil, app.Invalid(entity, `%q is neither a record id nor "new"`, app.Truncate(text))
	}
	_, rec, err := app.LiveRecord(rd.Reader, entity, id)
	return rec, err
}

// codeOf returns the code of a territory, "" if it is not known here.
func codeOf(rd *app.Reader, t crm.TerritoryID) (string, error) {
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
