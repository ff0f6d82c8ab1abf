// Package template fills in the merge fields of emails, letters, campaigns and workflows.
//
// A merge field is {{ PATH }} or {{ PATH | FALLBACK }}. A path is a field of the record, such as total, or follows
// links, such as account.owner.name. It can also start with one of these names:
//
//	recipient   the contact, lead or account that [Addressee] returns
//	contact     the same as recipient, unless the record has a field of that name
//	sender      the user who sends the message
//	letterhead  the letterhead of the sender's site
//	today       the current date
//	rating_link the URL of a rating page, in an email
//	ENTITY      the record itself, as in quote.number
//
// In a marketing email, unsubscribe_link is the URL that opts the recipient out.
//
// A path that ends at a record gives its title, and so does "name" for a record without such a field.
//
// [Parse] finds the fields, a [Scope] resolves paths, and a [Formatter] writes the values. [Compile] combines them
// for HTML. Parse also accepts an expression instead of a path, for a caller that evaluates it.
package template

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/store"
)

const templateEntity = "message_template"

// A Template is a subject and an HTML body with merge fields.
type Template struct {
	ID            crm.RecordID // zero unless it is stored
	Name          string
	Subject, HTML string
	Language      string        // of the text, for formatting values; "" means the sender's
	Entity        string        // that it is written for; "" means any
	Author        access.Author // who last changed the text; zero unless it is stored
}

func templateOf(r crm.Row) Template {
	t := Template{Subject: r.Text(field.Subject), HTML: r.Text(field.Body), Language: r.Text(field.Language), Entity: r.Text(field.Entity)}
	t.ID, t.Name = r.Record.ID, r.Text(field.Name)
	if t.HTML != "" {
		changed := r.Cell(field.Body).Stamp
		if c := r.Cell(field.Subject); c != nil && c.Stamp.Rev > changed.Rev {
			changed = c.Stamp
		}
		t.Author = access.AuthorOf(changed)
	}
	return t
}

// Find returns the best translation of a template for a language such as fr-CA. In order of preference, that is fr-CA,
// fr, another variant of French, the one without a language, English, and the oldest. For an unknown language, it is
// the one without a language, or else the best for the site's. The error has crm.CodeNotFound if there are no [Translations].
func Find(rd *store.Reader, name, language string) (Template, error) {
	translations, err := Translations(rd, name)
	if len(translations) == 0 {
		return Template{}, cmp.Or(err, notFound(rd, name))
	}
	want := locale.Parse(language)
	if want == "" && !slices.ContainsFunc(translations, func(t Template) bool { return t.Language == "" }) {
		want = locale.Parse(rd.SiteLanguage())
	}
	rank := func(t Template) int {
		l := locale.Parse(t.Language)
		return slices.Index([]bool{l == want, string(l) == want.Language(), l.Language() == want.Language(), l == "", l.Language() == "en", true}, true)
	}
	return slices.MinFunc(translations, func(a, b Template) int { return rank(a) - rank(b) }), err
}

// Translations returns the templates that rd sees with a name, or else with that former name. Names ignore case and accents.
func Translations(rd *store.Reader, name string) ([]Template, error) {
	templates, err := all(rd, templateEntity)
	isName := func(s string) bool { return crm.FoldText(s) == crm.FoldText(name) }
	if !slices.ContainsFunc(templates, func(r crm.Row) bool { return isName(r.Text(field.Name)) }) {
		hadName := func(r crm.Row) bool { return slices.ContainsFunc(r.Value(field.FormerNames).Set(), isName) }
		if i := slices.IndexFunc(templates, hadName); i >= 0 {
			name = templates[i].Text(field.Name)
		}
	}
	var out []Template
	for _, r := range templates {
		if isName(r.Text(field.Name)) {
			out = append(out, templateOf(r))
		}
	}
	return out, err
}

func notFound(rd *store.Reader, name string) error {
	templates, err := all(rd, templateEntity)
	var names []string
	for _, r := range templates {
		names = append(names, r.Text(field.Name))
	}
	message := fmt.Sprintf("there is no template named %q%s", app.Truncate(name), query.Suggest(name, names))
	return cmp.Or(err, error(&crm.Error{Code: crm.CodeNotFound, Item: "template", Message: message}))
}

// ValidateTemplates is an app.Validator. It refuses a template with an unknown entity, language or merge field, and a
// second template with the same name and language.
func ValidateTemplates(rd *store.Reader, req *crm.Request, _ time.Time) error {
	e := rd.Schema().Entity(templateEntity)
	if e == nil || !slices.ContainsFunc(req.Ops, func(op crm.Op) bool { return op.Entity == e.ID }) {
		return nil
	}
	for rec, err := range app.EditedRecords(rd, e, req.Ops, field.Name, field.Language, field.Entity, field.Subject, field.Body) {
		if err != nil {
			return err
		}
		if r := e.Row(rec); !rec.Deleted {
			if err := cmp.Or(validateLanguage(rd, r), validateText(rd, r)); err != nil {
				return err
			}
		}
	}
	return nil
}

func validateLanguage(rd *store.Reader, r crm.Row) error {
	l := locale.Parse(r.Text(field.Language))
	if l == "" && r.Text(field.Language) != "" {
		return app.Invalid("language", "%q is not a language code such as fr or pt-BR", app.Truncate(r.Text(field.Language)))
	}
	others, err := all(rd, templateEntity)
	for _, o := range others {
		if o.Record.ID != r.Record.ID && crm.FoldText(o.Text(field.Name)) == crm.FoldText(r.Text(field.Name)) &&
			locale.Parse(o.Text(field.Language)) == l {
			return app.Invalid("name", "the template %q already exists in this language; edit it, or choose another name or language", o.Text(field.Name))
		}
	}
	return err
}

func validateText(rd Schemas, r crm.Row) error {
	c, err := Compile(templateOf(r))
	if err != nil {
		return err
	}
	var e *crm.Entity
	if name := r.Text(field.Entity); name != "" {
		if e, err = app.EntityOf(rd.Schema(), name); err != nil {
			return err
		}
	}
	return c.Check(rd, e)
}
