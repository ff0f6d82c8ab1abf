package document

import (
	"cmp"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/i18n"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/internal/postal"
)

const (
	maxText   = 128 << 10 // bytes, as for a saved template
	maxLetter = 64 << 10  // bytes, with the merge fields filled in
)

// A composer fills in one text for any number of records, within one read.
type composer struct {
	rd           *app.Reader
	text         api.MergeText
	now          time.Time
	translations map[string]*template.Compiled
}

func newComposer(rd *app.Reader, text api.MergeText) (*composer, error) {
	switch {
	case text.Template != "" && text.Subject+text.HTML != "", text.Template == "" && strings.TrimSpace(text.HTML) == "":
		return nil, app.Invalid("template", "give either the name of a template, or a text with an optional subject")
	case len(text.HTML) > maxText || len(text.Subject) > maxText:
		return nil, app.Invalid("html", "the text is longer than %d KiB; shorten it", maxText>>10)
	case text.Language != "" && locale.Parse(text.Language) == "":
		return nil, app.Invalid("language", "%q is not a language code such as fr or pt-BR", app.Truncate(text.Language))
	}
	now, err := rd.LocalNow()
	return &composer{rd, text, now, map[string]*template.Compiled{}}, err
}

// render returns the text for a record. Its HTML is not sanitized.
func (c *composer) render(r crm.Row) (out template.Result, err error) {
	language := c.text.Language
	if language == "" {
		if language, err = template.Language(c.rd.Reader, r.Entity, r.Record); err != nil {
			return out, err
		}
	}
	if c.translations[language] == nil {
		t := template.Template{Subject: c.text.Subject, HTML: c.text.HTML, Language: c.text.Language}
		if c.text.Template != "" {
			if t, err = template.Find(c.rd.Reader, c.text.Template, language); err != nil {
				return out, err
			}
		}
		if c.translations[language], err = template.Compile(t); err != nil {
			return out, err
		}
	}
	return c.translations[language].Render(c.rd, r.Entity, r.Record, c.now)
}

// compose returns the text of a letter for a record.
func (c *composer) compose(r crm.Row) (out template.Result, err error) {
	if out, err = c.render(r); len(out.Subject)+len(out.HTML) > maxLetter {
		return out, app.Invalid("html", "the text for %q is longer than %d KiB with its merge fields filled in; shorten it",
			app.Truncate(r.Title()), maxLetter>>10)
	}
	out.HTML = mailhtml.Simplify(out.HTML)
	return out, err
}

func readRecord(rd *app.Reader, entity, id string) (r crm.Row, err error) {
	parsed, err := app.ParseID("record", id)
	if err == nil {
		r.Entity, r.Record, err = app.LiveRecord(rd.Reader, entity, parsed)
	}
	return r, err
}

// Input is the input of a use case that has only a request body.
type Input[T any] struct{ Body T }

// PreviewText fills in the merge fields of a text for one record.
func PreviewText(rd *app.Reader, in Input[api.MergePreviewRequest]) (api.MergePreview, error) {
	c, err := newComposer(rd, in.Body.MergeText)
	if err != nil {
		return api.MergePreview{}, err
	}
	r, err := readRecord(rd, in.Body.Entity, in.Body.Record)
	if err != nil {
		return api.MergePreview{}, err
	}
	out, err := c.render(r)
	return api.MergePreview{Subject: out.Subject, HTML: mailhtml.Sanitize(out.HTML), Missing: out.Missing}, err
}

// A recipient is the addressee of a letter or fax about a record. Either addressee or account may not exist.
type recipient struct{ about, addressee, account crm.Row }

func readRecipient(rd *app.Reader, about crm.Row) (to recipient, err error) {
	to.about = about
	if to.addressee, err = template.Addressee(rd.Reader, about); err == nil {
		to.account, err = template.Linked(rd.Reader, to.addressee, field.Account)
	}
	disclose(rd, about, to.addressee, to.account)
	return to, err
}

// block returns the recipient's name, company and address for mail from a country. If there is no deliverable address,
// it returns only the names, and false.
func (to recipient) block(from string) (lines []string, deliverable bool) {
	text := to.addressee.Text
	company, name := cmp.Or(to.account.Title(), text(field.Company)), join(" ", text(field.Salutation), to.addressee.Title())
	if postal.IsEastAsian(text(field.LastName)) {
		name = join(" ", text(field.LastName), text(field.FirstName), text(field.Salutation))
	}
	addresses := []crm.Value{
		to.about.Value(field.BillingAddress),
		to.addressee.Value(field.MailingAddress),
		to.addressee.Value(field.Address),
		to.addressee.Value(field.BillingAddress),
		to.addressee.Value(field.ShippingAddress),
		to.account.Value(field.BillingAddress),
		to.account.Value(field.ShippingAddress),
	}
	for _, v := range addresses {
		if name != "" && postal.Deliverable(v.Address()) {
			return postal.Block(v.Address(), from, company, name), true
		}
	}
	return []string{company, name}, false
}

// A letter is a text for one recipient.
type letter struct {
	template.Result
	to   recipient
	date time.Time
}

func (c *composer) letter(about crm.Row) (l letter, err error) {
	if l.to, err = readRecipient(c.rd, about); err == nil {
		l.Result, err = c.compose(about)
	}
	l.date = c.now
	return l, err
}

func (l letter) layOut(t typesetter, s stationery, address []string) (*flow, error) {
	f := s.begin(t, l.Locale, address, nil)
	f.add(column{f.body.x, f.body.width, alignRight}, f.lines(bodyStyle, f.body.width, l.Locale.Date(l.date)))
	f.y += gap
	f.paragraph(bold(11), l.Subject)
	f.y += 1.5 * gap
	return f, f.richText(l.HTML)
}

func (l letter) entry(kind string, pages []*page) entry {
	subject := cmp.Or(l.Subject, i18n.AppTexts(l.Locale.Language()).Choice("Letter"))
	return entry{kind: kind, to: l.to, subject: subject, body: mailhtml.ToText(l.HTML), pages: pages}
}
