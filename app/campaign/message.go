package campaign

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
)

// translations returns the message templates that have the name of the campaign's template.
func translations(campaign record) (out []record, err error) {
	rd, name := campaign.rd, crm.FoldText(campaign.Text(field.Template))
	for t, err := range all(rd, rd.Schema().EntityByID(catalog.MessageTemplate), nil) {
		if err != nil {
			return nil, err
		}
		if crm.FoldText(t.Text(field.Name)) == name {
			out = append(out, t)
		}
	}
	return out, nil
}

// checksum returns "NONCE:HASH" for everything that determines who gets which email, and when. The nonce makes each
// scheduling a change of the field, which then has that edit's stamp.
func checksum(campaign record, sendAt crm.Value, nonce string) (string, error) {
	h := sha256.New()
	fmt.Fprint(h, campaign.Record.ID, sendAt)
	for _, name := range []string{field.Audience, field.Filter, field.Exclude, field.Purpose, field.Sender, field.SenderName, field.ReplyTo} {
		fmt.Fprintf(h, "%q", campaign.Text(name))
	}
	templates, err := translations(campaign)
	for _, t := range templates {
		fmt.Fprintf(h, "%q%q%q", t.Text(field.Language), t.Text(field.Subject), t.Text(field.Body))
	}
	return fmt.Sprintf("%s:%x", nonce, h.Sum(nil)[:20]), err
}

// checkDefinition returns an error unless the caller can use the campaign's filters and every translation of its template.
func checkDefinition(rd *app.Reader, campaign record) error {
	a, err := audienceOf(rd, campaign)
	if err != nil {
		return err
	}
	if !campaign.Has(field.Template) {
		return &crm.Error{Code: crm.CodeRequired, Item: "template", Message: "choose the template of the campaign's email"}
	}
	if _, err := template.Find(rd.Reader, campaign.Text(field.Template), ""); err != nil {
		return err
	}
	templates, err := translations(campaign)
	for _, t := range templates {
		if !t.Has(field.Subject) {
			return app.Invalid("template", "add a subject to every translation of the template %q", t.Text(field.Name))
		}
		compiled, err := template.Compile(template.Template{Subject: t.Text(field.Subject), HTML: t.Text(field.Body)})
		if err == nil {
			err = compiled.Check(rd.Reader, a.entity)
		}
		if err != nil {
			return err
		}
	}
	return err
}

// brokenLinks returns up to 10 link targets in a template that cannot be sent, such as another product's merge tags.
func brokenLinks(rd *app.Reader, name string) (targets []string, err error) {
	templates, err := template.Translations(rd.Reader, name)
	for _, t := range templates {
		for _, target := range mailhtml.RemovedLinks(t.HTML) {
			if !strings.HasPrefix(target, "{{") && !strings.HasPrefix(strings.ToUpper(target), "%7B%7B") {
				targets = append(targets, app.Truncate(target))
			}
		}
	}
	slices.Sort(targets)
	targets = slices.Compact(targets)
	return targets[:min(len(targets), 10)], err
}

// A composer writes the emails of one campaign. It caches the compiled templates by language.
type composer map[string]*template.Compiled

// A rendered email has its merge fields filled in.
type rendered struct {
	mail.Message
	language string
}

// finish returns the email with its text version and an unsubscribe link. It reads no records, so the connections
// can do it in parallel.
func (d rendered) finish(from outgoing.Sender, token string) mail.Message {
	d.HTML = mailhtml.Sanitize(d.HTML)
	from.AddUnsubscribe(&d.Message, token, d.language)
	return d.Message
}

func (c composer) compose(a audience, person record, language string) (msg rendered, err error) {
	if c[language] == nil {
		t, err := template.Find(a.rd.Reader, a.campaign.Text(field.Template), language)
		if err != nil {
			return msg, err
		}
		if c[language], err = template.Compile(t); err != nil {
			return msg, err
		}
	}
	now, err := a.rd.LocalNow()
	if err != nil {
		return msg, err
	}
	r, err := c[language].Render(a.rd, a.entity, person.Record, now)
	if err != nil {
		return msg, err
	}
	msg.Message = mail.Message{
		To:      []string{person.Text(field.Email)},
		ReplyTo: a.campaign.Text(field.ReplyTo),
		Subject: r.Subject,
		HTML:    r.HTML,
	}
	msg.language = r.Locale.Language()
	return msg, nil
}

// senderOf returns the sender of a campaign's emails. The error has crm.CodeForbidden if the author may not use it.
func senderOf(a *app.App, campaign record, author access.Author) (outgoing.Sender, error) {
	s, err := outgoing.SharedSender(campaign.rd, a.Env(), author, campaign.Text(field.Sender))
	s.From.Name = cmp.Or(strings.Join(strings.Fields(campaign.Text(field.SenderName)), " "), s.From.Name)
	return s, err
}

// callerOf returns the author of an edit that rd's caller makes at this node.
func callerOf(rd *app.Reader) access.Author {
	return access.AuthorOf(crm.Stamp{Actor: rd.Actor, Node: rd.App.Env().Self})
}

// testMessages returns one email for each translation. Their unsubscribe links have no effect.
func testMessages(rd *app.Reader, campaign record, to string) (out []mail.Message, err error) {
	if err := checkDefinition(rd, campaign); err != nil {
		return nil, err
	}
	a, err := audienceOf(rd, campaign)
	if err != nil {
		return nil, err
	}
	page, err := rd.List(query.List{Entity: a.entity, Where: a.filter, Limit: 1})
	if err != nil {
		return nil, err
	}
	if len(page.Records) == 0 {
		return nil, app.Invalid("filter", "no record matches the filter, so there are no values for the test; change the filter")
	}
	from, err := senderOf(rd.App, campaign, callerOf(rd))
	if err != nil {
		return nil, err
	}
	templates, err := translations(campaign)
	for _, t := range templates {
		person := record{rd.Row(page.Records[0]), rd.Reader}
		msg, err := composer{}.compose(a, person, t.Text(field.Language))
		if err != nil {
			return nil, err
		}
		msg.To, msg.Subject = []string{to}, "[Test] "+msg.Subject
		out = append(out, msg.finish(from, "test"))
	}
	return out, err
}
