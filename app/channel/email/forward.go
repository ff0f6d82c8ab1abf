package email

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/i18n"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/store"
)

// addForward proposes a forward, for which the user chooses the recipients.
func addForward(out *api.EmailDraft, rd *store.Reader, r *crm.Record) error {
	if !channel.IsMessage(rd, r) {
		return errNotAnEmail
	}
	out.Forward, out.To, out.OptedOut, out.Subject = true, []string{}, false, rd.Row(r).Text(field.Subject)
	if !strings.HasPrefix(strings.ToLower(out.Subject), "fwd:") {
		out.Subject = channel.Clip("Fwd: "+out.Subject, maxSubject)
	}
	return nil
}

// An original is what a forward or a reply takes from another email.
type original struct {
	html        string           // follows the author's text
	attachments []api.Attachment // included without a copy
	file        []byte           // the original as a web page, if it is too long for html
}

// originalOf returns the zero original unless in forwards or quotes its record.
func originalOf(rd *app.Reader, in api.NewEmail) (o original, err error) {
	if !in.Forward && !in.Quote {
		return o, nil
	}
	_, r, err := findRecord(rd.Reader, in.Entity, in.Record)
	if err != nil {
		return o, err
	}
	if !channel.IsMessage(rd.Reader, r) {
		return o, errNotAnEmail
	}
	rd.DiscloseRefs(r.Ref())
	c, err := contentOf(rd, r)
	if err != nil {
		return o, err
	}
	headers, err := headerBlock(rd, r, in.Forward)
	if in.Forward {
		o.attachments = slices.DeleteFunc(c.attachments, func(f api.Attachment) bool { return slices.Contains(in.OmitFiles, f.ID) })
	}
	if o.html = headers + cmp.Or(mailhtml.Simplify(c.html), mailhtml.FromText(rd.Row(r).Text(field.Body))); !in.Forward {
		o.html = `<blockquote style="margin: 0; padding-left: 12px; border-left: 2px solid #ccc">` + o.html + "</blockquote>"
	}
	o.html = strings.ReplaceAll(o.html, outgoing.Placeholder(""), "https://removed.invalid/") // it was for the first recipient
	if crm.CodeOf(outgoing.SetContent(channel.Values{}, o.appendTo(in))) == crm.CodeTooLarge {
		o.file = []byte(`<!DOCTYPE html><meta charset="utf-8">` + o.html)
		o.html, o.attachments = headers, append(o.attachments, c.images...)
	}
	return o, err
}

var errNotAnEmail = app.Invalid("record", "only an email can be forwarded or quoted; give its activity")

func (o original) appendTo(in api.NewEmail) api.NewEmail {
	switch {
	case o.html == "":
	case in.HTML == "":
		in.HTML, in.Text = mailhtml.FromText(in.Text)+o.html, ""
	default:
		in.HTML = mailhtml.Append(mailhtml.Sanitize(in.HTML), o.html) // an unclosed tag could hide the original
	}
	return in
}

// headerBlock describes an email as HTML, in the caller's language and time zone. It never shows Bcc.
func headerBlock(rd *app.Reader, r *crm.Record, forward bool) (string, error) {
	user, err := rd.UserRecord()
	if err != nil {
		return "", err
	}
	zone, err := rd.App.Zone(rd.Reader, rd.Caller)
	if err != nil {
		return "", err
	}
	languages := append(i18n.PreferredLanguages(rd.Row(user).Text(field.Locale), rd.Languages), "en")
	row, texts := rd.Row(r), i18n.AppTexts(languages...)
	at := row.Value(field.At).Time().In(zone)
	var lines []string
	if forward {
		lines = append(lines, "---------- "+texts.Say("Forwarded message")+" ----------")
	}
	for _, header := range [][2]string{
		{"From", row.Text(field.Sender)},
		{"Date", locale.Parse(cmp.Or(languages...)).Date(at) + at.Format(" 15:04 MST")},
		{"Subject", row.Text(field.Subject)},
		{"To", row.Text(field.Recipients)},
		{"Cc", row.Text(field.Copies)},
	} {
		if header[1] != "" {
			lines = append(lines, texts.Label(header[0])+": "+header[1])
		}
	}
	return mailhtml.FromText(strings.Join(lines, "\n")), nil
}

// markThirdParty sets third_party in the values v of a forward of about, or of a reply to a third party, unless a
// recipient is the customer.
func markThirdParty(rd *store.Reader, v channel.Values, about *crm.Record) error {
	row := rd.Row(about)
	v[field.ThirdParty] = crm.Value{}
	first, err := firstReceived(rd, row.Link(field.Case))
	if err != nil {
		return err
	}
	customer, _ := replyAddress(rd, first, nil)
	if row.Text(field.Direction) == "in" && !row.Value(field.ThirdParty).Bool() {
		customer = append(customer, row.Text(field.Sender))
	}
	for name, entity := range map[string]crm.EntityID{field.Contact: catalog.Contact, field.Lead: catalog.Lead, field.Account: catalog.Account} {
		party, err := rd.Record(entity, row.Link(name))
		if err != nil {
			return err
		}
		customer = append(customer, rd.Row(party).Emails()...)
	}
	for _, to := range slices.Concat(channel.SplitAddresses(v[field.Recipients]), channel.SplitAddresses(v[field.Copies])) {
		if slices.ContainsFunc(customer, func(a string) bool { return strings.EqualFold(a, to) }) {
			return nil
		}
	}
	v[field.ThirdParty] = crm.BoolValue(true)
	return nil
}
