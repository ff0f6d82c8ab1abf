package outgoing

import (
	"cmp"
	"maps"
	netmail "net/mail"
	"strings"
	"time"
	"unicode"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/store"
)

// maxRecipients limits an email. Larger mailings are campaigns, which check consent.
const maxRecipients = 50

// ActivityValues validates an email about a record, and returns the values of its activity.
func ActivityValues(rd *store.Reader, in api.NewEmail, about *crm.Record, id crm.RecordID, now time.Time) (channel.Values, error) {
	v, err := channel.Links(rd, about)
	if err != nil {
		return nil, err
	}
	if err := SetContent(v, in); err != nil {
		return nil, err
	}
	from := crm.EmailValue(strings.ToLower(in.From))
	maps.Copy(v, channel.Values{
		field.Kind:      crm.ChoiceValue("email"),
		field.Direction: crm.ChoiceValue("out"),
		field.Done:      crm.BoolValue(true),
		field.At:        crm.InstantValue(now),
		field.Mailbox:   from,
		field.Sender:    from,
		field.Thread:    crm.TextValue(id.String()),
		field.Delivery:  crm.ChoiceValue(catalog.DeliveryQueued),
	})
	if in.Draft || in.AttachPDF {
		v[field.Delivery] = crm.ChoiceValue(catalog.DeliveryDraft)
	}
	if channel.IsMessage(rd, about) && !in.Forward {
		joinThread(v, rd.Row(about))
	} else if about.Entity == catalog.Case && !in.Forward {
		if parent, err := lastEmailWith(rd, about, channel.SplitAddresses(v[field.Recipients])[0]); err != nil {
			return nil, err
		} else if parent != nil {
			joinThread(v, rd.Row(parent))
		}
	}
	if err := channel.MarkThirdParty(rd, v, about, in.Forward); err != nil {
		return nil, err
	}
	parties, err := channel.FindParties(rd, channel.SplitAddresses(v[field.Recipients])[0])
	if person := parties.Only(v[field.Account]); person != nil && v[field.Contact].IsNull() && v[field.Lead].IsNull() {
		v[rd.Schema().EntityByID(person.Entity).Name] = crm.LinkValue(person.ID)
	}
	return v, err
}

// joinThread makes the email with the values v a reply to parent.
func joinThread(v channel.Values, parent crm.Row) {
	if parent.Has(field.Thread) {
		v[field.Thread] = parent.Value(field.Thread)
	}
	v[field.References] = channel.ReferencesValue(append(strings.Fields(parent.Text(field.References)), parent.Text(field.MessageID)))
}

// SetContent validates the recipients and the text of an email, and sets them in v.
func SetContent(v channel.Values, in api.NewEmail) error {
	return cmp.Or(addRecipients(v, in), addText(v, in))
}

func addRecipients(v channel.Values, in api.NewEmail) error {
	if len(in.To) == 0 || len(in.To)+len(in.Cc)+len(in.Bcc) > maxRecipients {
		return app.Invalid("to", "give 1 to %d recipients; to reach more people, use a campaign", maxRecipients)
	}
	for _, header := range []struct {
		name, field string
		texts       []string
	}{{"to", field.Recipients, in.To}, {"cc", field.Copies, in.Cc}, {"bcc", field.BlindCopies, in.Bcc}} {
		var list []string
		for _, text := range header.texts {
			a, err := netmail.ParseAddress(text)
			if err != nil || channel.EmailValue(a.Address).IsNull() {
				return app.Invalid(header.name, "%q is not an email address such as ana@example.com", app.Truncate(text))
			}
			list = append(list, a.Address)
		}
		v[header.field] = crm.TextValue(strings.Join(list, ", "))
	}
	return nil
}

func addText(v channel.Values, in api.NewEmail) error {
	html := mailhtml.Sanitize(in.HTML)
	text := cmp.Or(in.Text, mailhtml.ToText(html))
	switch {
	case strings.TrimSpace(in.Subject) == "" || strings.ContainsFunc(in.Subject, unicode.IsControl):
		return app.Invalid("subject", "give a subject of one line")
	case in.HTML != "" && in.Text != "":
		return app.Invalid("text", "give either html or text")
	case !channel.BodyFits(text, html):
		return &crm.Error{Code: crm.CodeTooLarge, Item: "body", Message: "the text is too long; shorten it, or attach it as a file"}
	}
	v[field.Subject], v[field.HTML], v[field.Body] = crm.TextValue(in.Subject), crm.TextValue(html), crm.TextValue(text)
	return nil
}

// SetDelivery adds a change of a message's state, and of the values v, to req. The request fails with crm.CodeGuard if
// the state has changed since r was read.
func SetDelivery(rd *store.Reader, req *crm.Request, r *crm.Record, state string, v channel.Values) {
	if state != r.Value(catalog.ActivityDelivery).Str() { // the field's stamp names the author
		v[field.Delivery] = crm.ChoiceValue(state)
	}
	req.Ops, req.Guards = append(req.Ops, v.Patch(rd, r)), append(req.Guards, queue.Unchanged(r, catalog.ActivityDelivery))
}

// IsClaimed reports whether a mail server may already have the message.
func IsClaimed(rd *store.Reader, r *crm.Record) bool {
	return rd.Row(r).Has(field.MessageID)
}
