package outgoing

import (
	"cmp"
	"html"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/store"
)

// Placeholder returns the URL that stands for a secret link in the stored text of an email. It leads nowhere.
func Placeholder(name string) string { return template.PlaceholderPrefix + name }

// A SecretLink returns the path that replaces a [Placeholder] when an email is transmitted. The ops that it adds to req are
// committed first. It runs at a master, possibly more than once. Any user can write a placeholder, so it must check the
// email and its recipients; an error fails the email. [RedactLinks] must know the path.
type SecretLink func(a *app.App, rd *store.Reader, req *crm.Request, email *crm.Record, to []string) (path string, err error)

// SecretLinks are the links by the name of their placeholder.
type SecretLinks map[string]SecretLink

var errUsersServer = app.Invalid("from", "a link for the customer alone cannot go through a personal mailbox; choose another sender")

// addSecrets returns the message with all that is transmitted but not on the timeline.
func (d *delivery) addSecrets(rd *store.Reader, req *crm.Request) (mail.Message, error) {
	m, a := d.message, d.Call.App
	if o := d.original; o != nil {
		m.To, m.Subject, m.HTML = []string{o.To}, o.Subject, mailhtml.Sanitize(o.HTML)
		m.Text = cmp.Or(o.Text, mailhtml.ToText(m.HTML))
	}
	for name, link := range d.links {
		if !strings.Contains(m.Text+m.HTML, Placeholder(name)) {
			continue
		}
		if d.sender.hasUsersServer() {
			return m, errUsersServer
		}
		if mailhtml.EmbedsURL(m.HTML, Placeholder(name)) || mailhtml.TextEmbedsURL(m.Text, Placeholder(name)) {
			return m, app.Invalid("body", "a link for the customer alone cannot be part of another address; make it a link of its own")
		}
		path, err := link(a, rd, req, d.activity, d.recipients())
		if err != nil {
			return m, err
		}
		url := d.sender.settings.URLs.HeadOffice() + path
		m.Text = strings.ReplaceAll(m.Text, Placeholder(name), url)
		m.HTML = strings.ReplaceAll(m.HTML, Placeholder(name), html.EscapeString(url))
	}
	row := rd.Row(d.activity)
	if !row.Value(field.Marketing).Bool() {
		if strings.Contains(m.Text+m.HTML, Placeholder(template.UnsubscribeLink)) {
			return m, app.Invalid("body", "only a marketing email can have an unsubscribe link; remove the link")
		}
		return m, nil
	}
	if d.sender.hasUsersServer() {
		return m, errUsersServer
	}
	language, languageErr := template.Language(rd, row.Entity, row.Record)
	c, err := LoadClaim(rd, d.activity.ID.Derive("unsubscribe "+m.To[0]))
	if c.Holder.IsZero() && err == nil { // the link of an earlier transmission must stay valid
		err = c.Take(rd, req, d.activity.ID, a.Env().Rand)
	}
	d.sender.AddUnsubscribe(&m, c.Token(m.To[0]), locale.Parse(language).Language())
	return m, cmp.Or(err, languageErr)
}
