package email

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/i18n"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
)

// addForward proposes a forward, for which the user chooses the recipients.
func addForward(out *api.EmailDraft, rd *app.Reader, r *crm.Record) error {
	if r.Entity == catalog.Case {
		c, err := requestOf(rd, r)
		if err != nil {
			return err
		}
		out.Original = &api.Email{ID: out.Record, At: r.Value(crm.FieldCreatedAt).Time(), HTML: c.html, Attachments: c.attachments}
	} else if !channel.IsMessage(rd.Reader, r) {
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
	read := contentOf
	if r.Entity == catalog.Case && in.Forward {
		read = requestOf
	} else if !channel.IsMessage(rd.Reader, r) {
		return o, errNotAnEmail
	}
	rd.DiscloseRefs(r.Ref())
	c, err := read(rd, r)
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
	if r.Entity == catalog.Case {
		at = row.Value(field.CreatedAt).Time().In(zone)
	}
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

// requestOf returns the description of a case, and what its customer has written and uploaded in the portal.
func requestOf(rd *app.Reader, supportCase *crm.Record) (content, error) {
	messages, messagesErr := template.Children(rd.Reader, rd.Row(supportCase), "message")
	slices.SortStableFunc(messages, func(a, b crm.Row) int { return crm.Compare(a.Value(field.CreatedAt), b.Value(field.CreatedAt)) })
	text := rd.Row(supportCase).Text(field.Description)
	for _, m := range messages {
		if access.IsCustomer(m.Text(field.CreatedBy)) {
			rd.DiscloseRefs(m.Record.Ref())
			text += "\n\n" + m.Text(field.Body)
		}
	}
	files, err := records.ListFiles(rd, app.Ref{Entity: "case", ID: supportCase.ID})
	uploads := slices.DeleteFunc(files.Items, func(f api.Attachment) bool { return !access.IsCustomer(f.AttachedBy) })
	return content{html: mailhtml.FromText(text), attachments: uploads}, cmp.Or(messagesErr, err)
}
