package email

import (
	"cmp"
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
)

// Get returns an activity as an email, with HTML that is safe to display.
func Get(ctx context.Context, c *app.Call, in app.ByID) (out api.Email, err error) {
	err = c.Read(ctx, func(rd *app.Reader) error {
		e, r, err := app.LiveRecord(rd.Reader, "activity", in.ID)
		if err != nil {
			return err
		}
		row := rd.Row(r)
		content, err := contentOf(rd, r)
		out = api.Email{
			ID:           c.Disclose(e.Name, r.ID),
			Thread:       row.Text(field.Thread),
			Direction:    row.Text(field.Direction),
			At:           row.Value(field.At).Time(),
			From:         row.Text(field.Sender),
			To:           cmp.Or(row.Text(field.Recipients), row.Text(field.Number)),
			Cc:           row.Text(field.Copies),
			Bcc:          row.Text(field.BlindCopies),
			Subject:      row.Text(field.Subject),
			Text:         row.Text(field.Body),
			HTML:         content.html,
			Automatic:    row.Text(field.Automatic),
			Delivery:     row.Text(field.Delivery),
			DeliveryNote: row.Text(field.DeliveryNote),
			Attachments:  content.attachments,
			Images:       content.images,
		}
		out.AuthenticationFailed = row.Value(field.AuthenticationFailed).Bool()
		if r.Value(crm.FieldCreatedBy).Str() == actor {
			out.EditedBy = lastEditor(rd.Reader, r, field.Direction, field.At, field.Sender, field.ReplyTo, field.Recipients, field.Copies,
				field.Subject, field.Body, field.HTML, field.AuthenticationFailed)
		}
		return err
	})
	if err != nil {
		return out, err
	}
	if out.Delivery == catalog.DeliveryDraft || out.Delivery == catalog.DeliveryFailed {
		out.SourceHTML = mailhtml.Sanitize(out.HTML)
	}
	if out.HTML == "" {
		reply, quoted := mailparse.SplitQuote(out.Text)
		out.HTML, out.QuotedHTML = mailhtml.FromText(reply), mailhtml.FromText(quoted)
	} else {
		d := mailhtml.ForDisplay(out.HTML)
		out.HTML, out.QuotedHTML, out.BlockedImages = d.HTML, d.Quoted, d.BlockedImages
	}
	return out, nil
}
