package email

import (
	"cmp"
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
	"github.com/tradepost-crm/tradepost/store"
)

// Get returns an activity as an email, with HTML that is safe to display.
func Get(ctx context.Context, c *app.Call, in app.ByID) (out api.Email, err error) {
	var hidden bool
	err = c.Read(ctx, func(rd *app.Reader) error {
		e, r, err := app.LiveRecord(rd.Reader, "activity", in.ID)
		if err != nil {
			return err
		}
		text := func(field string) string { return channel.Get(rd.Reader, r, field).Str() }
		files, err := records.ListFiles(rd, app.Ref{Entity: e.Name, ID: r.ID})
		slices.Reverse(files.Items)
		hidden = e.Field("body") == nil
		out = api.Email{ID: c.Disclose(e.Name, r.ID), Thread: text("thread"), Direction: text("direction"), At: channel.Get(rd.Reader, r, "at").Time(),
			From: text("sender"), To: cmp.Or(text("recipients"), text("number")), Cc: text("copies"), Bcc: text("blind_copies"), Subject: text("subject"), Text: text("body"), HTML: htmlOf(rd.Reader, r),
			Automatic: text("automatic"), Delivery: text("delivery"), DeliveryNote: text("delivery_note"), Attachments: files.Items}
		out.AuthenticationFailed = channel.Get(rd.Reader, r, "authentication_failed").Bool()
		return err
	})
	if err != nil || hidden {
		return out, err
	}
	for name, body := range map[string]*string{htmlFile: &out.HTML, textFile: &out.Text} {
		id := in.ID.Derive(name)
		if i := slices.IndexFunc(out.Attachments, func(a api.Attachment) bool { return a.ID == id.String() }); i >= 0 {
			f, err := records.FileContent(ctx, c, app.ByID{ID: id})
			if code := crm.CodeOf(err); code == crm.CodeFileUnavailable || code == records.CodeFileMissing {
				continue // show the start of the text, and the rest as a file that is not yet downloaded
			}
			if err != nil {
				return out, err
			}
			*body, out.Attachments = string(f.Content), slices.Delete(out.Attachments, i, i+1)
		}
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

// htmlOf returns the unsanitized HTML of an email. It returns "" if the text is hidden or was edited separately, such as
// to remove a password, because the HTML would still show it.
func htmlOf(rd *store.Reader, r *crm.Record) string {
	e := rd.Schema().EntityByID(r.Entity)
	if e.Field("body") == nil || e.Field("html") == nil {
		return ""
	}
	text, html := r.Cell(e.Field("body").ID), r.Cell(e.Field("html").ID)
	if html == nil || text != nil && text.Stamp.HLC > html.Stamp.HLC {
		return ""
	}
	return html.Value.Str()
}
