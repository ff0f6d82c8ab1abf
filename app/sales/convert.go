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
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/sales"
)

// LeadMatches returns the existing accounts and contacts that may match a lead, most likely first.
func LeadMatches(rd *app.Reader, in app.ByID) (api.LeadMatches, error) {
	_, lead, err := app.LiveRecord(rd.Reader, "lead", in.ID)
	if err != nil {
		return api.LeadMatches{}, err
	}
	matches, err := findMatches(rd, lead)
	for _, match := range matches.Accounts {
		rd.DiscloseIDString("account", match.ID)
	}
	for _, match := range matches.Contacts {
		rd.DiscloseIDString("contact", match.ID)
	}
	rd.RecordsScanned += len(matches.Accounts) + len(matches.Contacts)
	return matches, err
}

// maxMatches limits the number of accounts, and separately of contacts, that LeadMatches returns.
const maxMatches = 10

// findMatches finds the possible duplicates of the account and contact that converting the lead would
// create. It also includes the accounts of the matching contacts.
func findMatches(rd *app.Reader, lead *crm.Record) (api.LeadMatches, error) {
	out := api.LeadMatches{Accounts: []api.LeadMatch{}, Contacts: []api.LeadMatch{}}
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
		if accountField := contact.Field(field.Account); e == contact && accountField != nil && len(out.Accounts) > 0 {
			accountID, err := crm.ParseRecordID(out.Accounts[0].ID)
			if err != nil {
				return out, err
			}
			otherCells := slices.DeleteFunc(op.Cells, func(c crm.Input) bool { return c.Field == accountField.ID })
			op.Cells = append(otherCells, crm.Input{Field: accountField.ID, Value: crm.LinkValue(accountID)})
		}
		matches, err := records.FindMatches(rd, e, op.Draft())
		if err != nil {
			return out, err
		}
		for _, f := range matches {
			if e == account {
				out.Accounts = addMatch(out.Accounts, e, f.Record, f.Reasons...)
				continue
			}
			out.Contacts = addMatch(out.Contacts, e, f.Record, f.Reasons...)
			linkedAccount, err := app.LinkedRecord(rd.Reader, contact, f.Record, field.Account)
			if err != nil {
				return out, err
			}
			if linkedAccount != nil {
				out.Accounts = addMatch(out.Accounts, account, linkedAccount, e.TitleOf(f.Record)+" is a contact of this account")
			}
		}
	}
	return out, nil
}

func addMatch(list []api.LeadMatch, e *crm.Entity, r *crm.Record, reasons ...string) []api.LeadMatch {
	i := slices.IndexFunc(list, func(match api.LeadMatch) bool { return match.ID == r.ID.String() })
	switch {
	case i >= 0:
		list[i].Reasons = append(list[i].Reasons, reasons...)
	case len(list) < maxMatches:
		list = append(list, api.LeadMatch{ID: r.ID.String(), Title: e.TitleOf(r), Reasons: reasons})
	}
	return list
}

// ConvertInput is the input of Convert.
type ConvertInput struct {
	app.ByID
	Body api.ConvertLeadRequest
}

// Convert converts a lead into an account, a contact and an opportunity. It returns those records,
// followed by the lead. The error has crm.CodePossibleDuplicate if the lead may match an existing customer and the
// request does not choose one.
func Convert(ctx context.Context, c *app.Call, in ConvertInput) (app.Written, error) {
	return c.WriteMany(ctx, func(rd *app.Reader, ed *app.Edit) error {
		conv, err := conversionOf(rd, in.ID, in.Body)
		if err != nil {
			return err
		}
		if conv.OpportunityInputs, err = parseNewFields(rd.Schema(), "opportunity", "opportunity", in.Body.Opportunity); err != nil {
			return err
		}
		ops, parts, err := conv.Ops(rd.Schema())
		if err != nil {
			return err
		}
		for _, p := range parts {
			ed.AddToResult(p.Entity, p.ID)
		}
		ed.AddToResult(rd.Schema().EntityByID(conv.Lead.Entity), conv.Lead.ID)
		return ed.SetOps(rd, "lead.convert", ops)
	})
}

// parseNewFields parses the fields of a new record of the entity. param is the name of the request
// parameter that holds them, for use in errors.
func parseNewFields(schema *crm.Schema, param, entity string, fields api.Fields) ([]crm.Input, error) {
	if fields == nil {
		return nil, nil
	}
	e, err := app.EntityOf(schema, entity)
	if err != nil {
		return nil, err
	}
	out, err := app.ParseFields(e, fields)
	if err != nil {
		return nil, app.WithParam(param, err)
	}
	return out, nil
}

// conversionOf loads the lead and the existing records that the request selects.
func conversionOf(rd *app.Reader, id crm.RecordID, req api.ConvertLeadRequest) (*sales.Conversion, error) {
	e, lead, err := app.LiveRecord(rd.Reader, "lead", id)
	if err != nil {
		return nil, err
	}
	if err := checkConvertible(rd, e, lead); err != nil {
		return nil, err
	}
	c := &sales.Conversion{Lead: lead, CreateOpportunity: !req.NoOpportunity}
	if c.Contact, err = selectedRecord(rd, "contact", req.Contact); err != nil {
		return nil, err
	}
	if c.Account, err = selectedRecord(rd, "account", req.Account); err != nil {
		return nil, err
	}
	if c.Contact != nil && req.Account == "" { // default to the contact's account
		f := rd.Schema().Entity("contact").Field(field.Account)
		if link := c.Contact.Value(f.ID); !link.IsNull() {
			req.Account = link.String()
			if c.Account, err = selectedRecord(rd, "account", req.Account); err != nil {
				return nil, err
			}
		}
	}
	if req.Account == "" || req.Contact == "" {
		matches, err := findMatches(rd, lead)
		if err != nil {
			return nil, err
		}
		if req.Account == "" && len(matches.Accounts) > 0 {
			return nil, duplicateError(rd, "account", matches.Accounts[0])
		}
		if req.Contact == "" && len(matches.Contacts) > 0 {
			return nil, duplicateError(rd, "contact", matches.Contacts[0])
		}
	}
	unscoped, err := rd.As(app.ClusterActor, access.Read, rd.App.Now())
	if err == nil {
		err = c.AvoidUsedIDs(unscoped)
	}
	if err != nil {
		return nil, err
	}
	if lead.Territory != crm.HeadOffice { // otherwise the default applies, which for a branch user is their own territory
		c.Territory, err = crm.CodeOfTerritory(rd.Reader, lead.Territory)
	}
	return c, err
}

func duplicateError(rd *app.Reader, entity string, match api.LeadMatch) error {
	rd.DiscloseIDString(entity, match.ID)
	message := fmt.Sprintf(`the lead may be a duplicate of %s (%s). `+
		`Pass its ID, %s, the ID of another match, or "new" to create a new %s`,
		match.Title, strings.Join(match.Reasons, ", "), match.ID, entity)
	return &crm.Error{Code: crm.CodePossibleDuplicate, Op: "lead.convert", Item: entity, Message: message}
}

// checkConvertible rejects a lead that is already converted. The error names its account.
func checkConvertible(rd *app.Reader, e *crm.Entity, lead *crm.Record) error {
	f := e.Field(field.ConvertedAccount)
	if f == nil || lead.Value(f.ID).IsNull() {
		return nil
	}
	id := lead.Value(f.ID).Link()
	rd.Disclose(f.Target, id)
	title, err := rd.Title(rd.Schema().Entity(f.Target).ID, id)
	if err != nil {
		return err
	}
	customer := cmp.Or(title, "a customer that is not on this node")
	message := "the lead was already converted to " + customer + " (account " + id.String() + "); use that account instead"
	return &crm.Error{Code: crm.CodeExists, Op: "lead.convert", Item: e.TitleOf(lead), Message: message}
}

// selectedRecord returns the record with the ID in text, or nil if text asks for a new record or is empty.
func selectedRecord(rd *app.Reader, entity, text string) (*crm.Record, error) {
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
