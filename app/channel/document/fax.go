package document

import (
	"cmp"
	"context"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// PreviewFax returns the number and the PDF of a fax, and changes nothing.
func (r Renderer) PreviewFax(ctx context.Context, c *app.Call, in Input[api.FaxRequest]) (api.Fax, error) {
	out, e, err := r.fax(ctx, c, in.Body)
	if err != nil {
		return out, err
	}
	c.AddCost(costPerFile)
	file, err := r.file(e.subject, e.pages)
	out.PDF = file.Content
	return out, err
}

// SendFax logs a letter or a sales document as a fax, and queues it for the masters' fax gateway. The activity is a
// draft until its PDF is complete. The error has crm.CodeInvalid if there is no usable fax number.
func (r Renderer) SendFax(ctx context.Context, c *app.Call, in Input[api.FaxRequest]) (api.Fax, error) {
	id, err := requestID(ctx, c)
	if err != nil {
		return api.Fax{}, err
	}
	out, e, err := r.fax(ctx, c, in.Body)
	number := crm.PhoneValue(out.Number)
	switch out.Activity = c.Disclose("activity", id); {
	case err != nil || c.Replayed: // a retry must not queue a fax that the user has canceled since
		return out, err
	case out.Number == "":
		return out, app.Invalid("number", "the recipient has no fax number; enter one")
	case number.E164() == "" || strings.Trim(out.Number, "+0123456789 ()-./") != "":
		return out, app.Invalid("number", "%q is not a fax number with a country code; enter it in the form +44 20 7946 0000", app.Truncate(out.Number))
	}
	e.id, e.hasMoreEdits, e.values = id, true, channel.Values{field.Number: number, field.Delivery: crm.ChoiceValue(catalog.DeliveryDraft)}
	if err := r.log(ctx, c, e); err != nil {
		return out, err
	}
	return out, commit(ctx, c, func(rd *app.Reader, ed *app.Edit) error {
		_, activity, err := app.LiveRecord(rd.Reader, "activity", id)
		if err == nil && activity.Value(catalog.ActivityDelivery).Str() == catalog.DeliveryDraft {
			ed.Intent, ed.Ops = "fax.send", []crm.Op{channel.Values{field.Delivery: crm.ChoiceValue(catalog.DeliveryQueued)}.Patch(rd.Reader, activity)}
		}
		return err
	})
}

func (r Renderer) fax(ctx context.Context, c *app.Call, in api.FaxRequest) (out api.Fax, e entry, err error) {
	err = c.Read(ctx, func(rd *app.Reader) error {
		about, err := readRecord(rd, in.Entity, in.Record)
		if err != nil {
			return err
		}
		if e.to, err = readRecipient(rd, about); err == nil {
			out.Number, err = faxNumber(rd, e.to, in.Number)
		}
		return err
	})
	switch {
	case err != nil:
	case Supports(in.Entity) && in.Template+in.Subject+in.HTML == "":
		e.kind, e.source = "fax", in.Entity
		e.subject, e.pages, err = r.salesPages(ctx, c, app.Ref{Entity: in.Entity, ID: e.to.about.Record.ID}, in.Language)
	default:
		e, out.Missing, err = r.faxLetter(ctx, c, e.to, in.MergeText)
	}
	out.Pages = len(e.pages)
	return out, e, err
}

// faxNumber returns the entered number, read as dialed at this site, or else the recipient's.
func faxNumber(rd *app.Reader, to recipient, entered string) (string, error) {
	if entered == "" {
		return cmp.Or(to.addressee.Text(field.Fax), to.account.Text(field.Fax)), nil
	}
	number, err := (&crm.Field{Name: "number", Kind: crm.Phone}).ParseText(entered)
	if err == nil {
		number, err = app.SitePhones(rd.Reader)(number)
	}
	return number.Str(), err
}

func (r Renderer) faxLetter(ctx context.Context, c *app.Call, to recipient, text api.MergeText) (e entry, missing []string, err error) {
	var s stationery
	l, err := app.Query(ctx, c, func(rd *app.Reader) (letter, error) {
		composer, err := newComposer(rd, text)
		if err != nil {
			return letter{}, err
		}
		if s, err = readStationery(rd); err != nil {
			return letter{}, err
		}
		return composer.letter(to.about)
	})
	if err != nil {
		return e, nil, err
	}
	t, err := r.typesetter()
	if err != nil {
		return e, nil, err
	}
	address, _ := to.block(s.country) // a fax needs no postal address
	f, err := l.layOut(t, s, address)
	if err != nil {
		return e, nil, err
	}
	pages, err := f.end()
	return l.entry("fax", pages), l.Missing, err
}
