package email

import (
	"cmp"
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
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
		files, err := records.ListFiles(rd, app.Ref{Entity: e.Name, ID: r.ID})
		slices.Reverse(files.Items)
		out = api.Email{
			ID:           c.Disclose(e.Name, r.ID),
			Thread:       row.Text("thread"),
			Direction:    row.Text("direction"),
			At:           rd.Row(r).Value("at").Time(),
			From:         row.Text("sender"),
			To:           cmp.Or(row.Text("recipients"), row.Text("number")),
			Cc:           row.Text("copies"),
			Bcc:          row.Text("blind_copies"),
			Subject:      row.Text("subject"),
			Text:         row.Text("body"),
			HTML:         row.Text("html"),
			Automatic:    row.Text("automatic"),
			Delivery:     row.Text("delivery"),
			DeliveryNote: row.Text("delivery_note"),
			Attachments:  files.Items,
		}
		out.AuthenticationFailed = rd.Row(r).Value("authentication_failed").Bool()
		if r.Value(crm.FieldCreatedBy).Str() == actor {
			out.EditedBy = lastEditor(rd.Reader, r, "direction", "at", "sender", "reply_to", "recipients", "copies",
				"subject", "body", "html", "authentication_failed")
		}
		return err
	})
	if err != nil {
		return out, err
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
