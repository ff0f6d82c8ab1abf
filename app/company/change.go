package company

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"golang.org/x/text/language"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/dependency"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

const changeIntent = "company.update"

// An Editor changes the company's settings.
type Editor struct{ Sources dependency.Sources }

// ChangeInput is the input of Change.
type ChangeInput struct {
	SeenVersion *crm.Version `header:"If-Match" doc:"ETag of the record version that the user saw, from any node. Defaults to this node's current version. An outdated ETag is not an error."`
	Body        api.CompanyChange
}

// Change saves the default letterhead, the regional settings of this node's site and the company's currency in one
// edit, and returns the letterhead. It creates the letterhead if there is none, which needs a name. The error has
// crm.CodeConflict if a change of the currency needs confirmation.
func (e Editor) Change(ctx context.Context, c *app.Call, in ChangeInput) (app.Written, error) {
	if !in.Body.ConfirmCurrency {
		if err := requireConfirmation(ctx, c, e.Sources, in.Body.Currency); err != nil {
			return app.Written{}, err
		}
	}
	c.MembershipOperation = true
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		currency, currencyErr := currencyOps(rd, in.Body.Currency)
		site, siteErr := siteOps(rd, in.Body)
		if err := cmp.Or(currencyErr, siteErr, ed.SetOps(rd, changeIntent, slices.Concat(currency, site))); err != nil {
			return err
		}
		if err := addLetterhead(rd, ed, in); err != nil || len(ed.Ops) > 0 {
			return err
		}
		return app.Invalid("body", "the edit changes nothing")
	})
}

// currencyOps sets the company's currency, which is the default base of exchange rates.
func currencyOps(rd *app.Reader, currency string) ([]crm.Op, error) {
	if currency == "" {
		return nil, nil
	}
	if err := app.CheckCurrency("currency", currency); err != nil {
		return nil, err
	}
	var spec schemadiff.Spec
	const format = `{"entities": [{"name": "exchange_rate", "fields": [{"name": "base", "default": %s}]}]}`
	if err := json.Unmarshal(fmt.Appendf(nil, format, queue.JSON(currency)), &spec); err != nil {
		return nil, err
	}
	plan, err := schemadiff.New(rd.Schema(), spec)
	if err != nil {
		return nil, err
	}
	return slices.Concat(plan.Steps...), nil
}

func siteOps(rd *app.Reader, in api.CompanyChange) ([]crm.Op, error) {
	if region, _ := language.ParseRegion(in.Country); in.Country != "" && (!region.IsCountry() || region.String() != in.Country) {
		return nil, app.Invalid("country", "%q is not a country code such as GB", app.Truncate(in.Country))
	}
	values := queue.Values{}
	for f, text := range map[crm.FieldID]string{crm.SiteCountry: in.Country, crm.SiteTimeZone: in.TimeZone, crm.SiteLanguage: in.Language} {
		if text != "" {
			values[f] = crm.TextValue(text)
		}
	}
	if len(values) == 0 {
		return nil, nil
	}
	e, name := rd.Schema().EntityByID(crm.EntitySite), rd.App.Env().Site
	id, ok, err := rd.Lookup(e, e.FieldByID(crm.SiteName), crm.TextValue(name))
	if !ok {
		return nil, cmp.Or[error](err, &crm.Error{Code: crm.CodeNotFound, Item: name, Message: "this node's site does not exist"})
	}
	return []crm.Op{values.Op(crm.OpPatch, e.ID, id)}, nil
}

func addLetterhead(rd *app.Reader, ed *app.Edit, in ChangeInput) error {
	e, rec, err := defaultLetterhead(rd.Reader)
	if e == nil || err != nil {
		return cmp.Or[error](err, app.NotSupported("change the company", "a node that has letterheads"))
	}
	if _, ok := in.Body.Letterhead[field.Site]; ok {
		return app.Invalid("site", "the default letterhead has no site; create another letterhead for it")
	}
	op := crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: rd.App.NewID()}
	if rec != nil {
		op.Kind, op.Record, op.BaseVersion = crm.OpPatch, rec.ID, *cmp.Or(in.SeenVersion, new(rd.Version(rec)))
	}
	ed.AddToResult(e, op.Record)
	if op.Cells, err = app.ParseFields(e, in.Body.Letterhead); rec == nil || len(op.Cells) > 0 {
		ed.Ops = append(ed.Ops, op)
	}
	return err
}
