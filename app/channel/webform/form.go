// Package webform turns the anonymous submissions of public forms into leads and cases. A submission only ever creates
// records. See docs/internals/design/0046-phone-and-web-forms.md.
package webform

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/work"
	"github.com/tradepost-crm/tradepost/store"
)

// A Form is a valid web_form record.
type Form struct {
	Name, Title string
	Fields      []Field
	ConsentText string // "": the form asks for no consent
	ThankYou    string
	Redirect    string
	Language    string // "": the visitor's

	row    crm.Row
	person crm.EntityID // what an unknown visitor becomes: a lead, or the contact of a case
}

// A Field is one input of a form.
type Field struct {
	*crm.Field
	Entity    *crm.Entity
	Mandatory bool
}

// ConsentVersion is the value of the consent checkbox. It identifies the text and the purpose that the visitor saw.
func (f *Form) ConsentVersion() string {
	return fmt.Sprintf("%.6x", sha256.Sum256([]byte(f.row.Text(field.ConsentPurpose)+"\n"+f.ConsentText)))
}

// author returns the last editor, whose permissions limit what the form does.
func (f *Form) author() access.Author {
	var last crm.Stamp
	for _, c := range f.row.Record.Cells {
		if !c.Stamp.Derived() && c.Stamp.Rev >= last.Rev {
			last = c.Stamp
		}
	}
	return access.AuthorOf(last)
}

// submitter returns the author whose permissions apply to a submission. If the last editor has been deactivated, that is
// the form itself: visitors must not be refused, and Validate has checked the editor's permissions.
func (f *Form) submitter(ctx context.Context, a *app.App) (access.Author, error) {
	author := f.author()
	err := queue.Read(ctx, formCall(a, f.Name), func(rd *store.Reader) error {
		recipient, err := work.RecipientAddress(rd, author.Actor)
		if !strings.EqualFold(recipient, author.Actor) {
			author.Actor = crm.FormActorPrefix + f.Name
		}
		return err
	})
	return author, err
}

// owner returns a link to the active user who receives the form's records, or Null.
func (f *Form) owner(rd *store.Reader) (crm.Value, error) {
	user, err := work.Recipient(rd, f.row.Link(field.Assignee))
	if user == nil {
		return crm.Value{}, err
	}
	return crm.LinkValue(user.ID), err
}

var (
	inputKinds    = []crm.Kind{crm.Text, crm.Email, crm.Phone, crm.URL, crm.Integer, crm.Decimal, crm.Date, crm.Bool, crm.Choice}
	contactFields = []string{field.Salutation, field.FirstName, field.LastName, field.Email, field.Phone, field.MobilePhone}
	// internalFields are set by the form or by staff.
	internalFields = []string{field.Territory, field.Status, field.Locale, field.Rating, field.Origin, field.Escalated, field.Resolution}
)

// allowedFields returns the fields that a form for "lead" or "case" may have. A unique field would reveal which values
// exist, and an opt-out could not be applied to a known person.
func allowedFields(schema *crm.Schema, creates string) (out []Field) {
	for _, name := range map[string][]string{"lead": {"lead"}, "case": {"contact", "case"}}[creates] {
		e := schema.Entity(name)
		if e == nil {
			continue
		}
		for _, f := range e.ActiveFields() {
			if f.ID >= crm.FirstField && slices.Contains(inputKinds, f.Kind) && !f.ReadOnly && !f.Unique && !f.Money && f.Policy != crm.Strictest &&
				!slices.Contains(internalFields, f.Name) && (name != "contact" || f.Required || slices.Contains(contactFields, f.Name)) {
				out = append(out, Field{f, e, f.Required && f.Default == ""})
			}
		}
	}
	return out
}

// FieldsInput is the input of Fields.
type FieldsInput struct {
	Creates string `query:"creates" required:"true" enum:"lead,case" doc:"What the form creates"`
}

// Fields returns the fields that a form may ask for.
func Fields(rd *app.Reader, in FieldsInput) (out api.Items[api.FormField], _ error) {
	for _, f := range allowedFields(rd.Schema(), in.Creates) {
		out.Items = append(out.Items, api.FormField{Entity: f.Entity.Name, Name: f.Name})
	}
	return out, nil
}

func indexOf(fields []Field, name string) int {
	return slices.IndexFunc(fields, func(f Field) bool { return f.Name == name })
}

func (f *Form) names(setting string) []string {
	return strings.Fields(strings.ReplaceAll(f.row.Text(setting), ",", " "))
}

// formOf leaves out the fields that are no longer allowed, so that retiring a field does not stop the form.
func formOf(schema *crm.Schema, r *crm.Record) *Form {
	f := &Form{row: schema.EntityByID(catalog.WebForm).Row(r), person: catalog.Lead}
	f.Name, f.Title, f.ConsentText = f.row.Text(field.Name), f.row.Text(field.Title), f.row.Text(field.ConsentText)
	f.ThankYou, f.Redirect, f.Language = f.row.Text(field.ThankYou), f.row.Text(field.Redirect), f.row.Text(field.Locale)
	if f.row.Text(field.Creates) == "case" {
		f.person = catalog.Contact
	}
	allowed := allowedFields(schema, cmp.Or(f.row.Text(field.Creates), "lead"))
	names, mandatory := f.names(field.FormFields), f.names(field.RequiredFields)
	if f.ConsentText != "" || f.person == catalog.Contact {
		mandatory = append(mandatory, field.Email)
	}
	for i, def := range allowed {
		if def.Mandatory || slices.Contains(mandatory, def.Name) {
			allowed[i].Mandatory, names = true, append(names, def.Name)
		}
	}
	for _, name := range names {
		if i := indexOf(allowed, name); i >= 0 && indexOf(f.Fields, name) < 0 {
			f.Fields = append(f.Fields, allowed[i])
		}
	}
	if i := indexOf(allowed, field.LastName); i >= 0 && !slices.ContainsFunc(f.Fields, Field.identifiesPerson) {
		allowed[i].Mandatory = true
		f.Fields = append(f.Fields, allowed[i])
	}
	return f
}

func (f Field) identifiesPerson() bool { return f.Entity.IdentifiesPerson(f.Field) }

// Validate is an [app.Validator] for web forms. It also refuses a form whose records its editor could not create.
func Validate(rd *store.Reader, req *crm.Request, _ time.Time) error {
	if !slices.ContainsFunc(req.Ops, func(op crm.Op) bool { return op.Entity == catalog.WebForm }) || rd.Schema().EntityByID(catalog.WebForm) == nil {
		return nil
	}
	for r, err := range app.EditedRecords(rd, rd.Schema().EntityByID(catalog.WebForm), req.Ops) {
		if err != nil {
			return err
		}
		if f := formOf(rd.FullSchema(), r); !r.Deleted && !f.row.Value(field.Active).Equal(crm.BoolValue(false)) {
			if err := cmp.Or(channel.CheckURLName(f.Name), f.checkFields(rd), f.checkSettings(rd)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *Form) checkFields(rd *store.Reader) error {
	for _, setting := range []string{field.FormFields, field.RequiredFields} {
		for _, name := range f.names(setting) {
			if indexOf(f.Fields, name) < 0 {
				return app.Invalid(setting, "this form cannot ask for %q; "+
					"use text, number, date, checkbox and dropdown fields that are not unique or internal",
					app.Truncate(name))
			}
		}
	}
	ops := []crm.Op{{Kind: crm.OpCreate, Entity: catalog.Activity}}
	if f.ConsentText != "" {
		ops = append(ops, crm.Op{Kind: crm.OpCreate, Entity: catalog.Consent})
	}
	for _, def := range f.Fields {
		ops = append(ops, crm.Op{Kind: crm.OpCreate, Entity: def.Entity.ID, Cells: []crm.Input{{Field: def.ID}}})
	}
	return rd.PrecheckOps(ops)
}

func (f *Form) checkSettings(rd *store.Reader) error {
	territory, limit := f.row.Text(field.LeadTerritory), f.row.Value(field.HourlyLimit)
	switch u, err := url.Parse(f.Redirect); {
	case f.Redirect != "" && (err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http"):
		return app.Invalid("redirect", "give a complete URL, such as https://example.com/thanks")
	case (f.ConsentText == "") != !f.row.Has(field.ConsentPurpose):
		return app.Invalid("consent_text", "give both the purpose and the text of the consent, or neither")
	case !limit.IsNull() && (limit.Int() < 1 || limit.Int() > 100_000):
		return app.Invalid("hourly_limit", "give a number from 1 to 100000")
	case f.person == catalog.Lead && f.row.Has(field.Queue):
		return app.Invalid("queue", "only cases have queues; assign leads to a user, or with a workflow")
	case f.person == catalog.Contact && f.row.Has(field.Campaign):
		return app.Invalid("campaign", "only leads are attributed to a campaign; leave this empty")
	case f.person == catalog.Contact && territory != "":
		return app.Invalid("lead_territory", "a case goes to the territory of its customer or of the node that serves the form; leave this empty")
	}
	return nil
}

// Find returns an active form that rd shows. The error has crm.CodeNotFound if there is none.
func Find(rd *app.Reader, name string) (*Form, error) { return find(rd.Reader, name) }

func find(rd *store.Reader, name string) (*Form, error) {
	if e := rd.Schema().EntityByID(catalog.WebForm); e != nil && e.Field(field.Name) != nil && channel.CheckURLName(name) == nil {
		for r, err := range rd.Having(e, e.Field(field.Name), crm.TextValue(name)) {
			if err != nil {
				return nil, err
			}
			if f := formOf(rd.FullSchema(), r); f.row.Value(field.Active).Bool() {
				return f, nil
			}
		}
	}
	return nil, &crm.Error{Code: crm.CodeNotFound, Item: "form", Message: "no active form has this name; run `tradepost record list web_form`"}
}

// FindPublic is like Find, for an anonymous visitor.
func FindPublic(ctx context.Context, c *app.Call, name string) (f *Form, err error) {
	err = queue.Read(ctx, c, func(rd *store.Reader) error { f, err = find(rd, name); return err })
	return f, err
}
