// Package company manages an organization's own settings: its name, logo, region and mail server.
package company

import (
	"context"
	"regexp"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// A Brand is the public part of the default letterhead, which is the one without a site.
type Brand struct {
	Name  string
	Logo  string // a PNG or JPEG image as a data URL; may be ""
	Color string // of the portal, such as #1864ab; may be ""
}

var colorPattern = regexp.MustCompile(`^(#[0-9a-fA-F]{6})?$`)

// ReadBrand returns the organization's brand, which anyone may see. It is empty until there is a default letterhead.
func ReadBrand(ctx context.Context, a *app.App) (brand Brand, err error) {
	_, err = a.TrustedNode(app.System).Read(ctx, app.Local, func(rd *store.Reader) error {
		e, rec, err := defaultLetterhead(rd)
		if rec == nil {
			return err
		}
		brand.Name = e.TitleOf(rec)
		if logo := rec.Value(catalog.LetterheadLogo).Str(); logoPattern.MatchString(logo) {
			brand.Logo = logo
		}
		if color := rec.Value(catalog.LetterheadPortalColor).Str(); colorPattern.MatchString(color) {
			brand.Color = color
		}
		return nil
	})
	return brand, err
}

// defaultLetterhead returns a nil record before the company is set up.
func defaultLetterhead(rd *store.Reader) (*crm.Entity, *crm.Record, error) {
	e := rd.Schema().EntityByID(catalog.Letterhead)
	if e == nil {
		return nil, nil, nil
	}
	for rec, err := range rd.Scan(e) {
		if err != nil {
			return e, nil, err
		}
		if !e.Row(rec).Has(field.Site) {
			return e, rec, nil
		}
	}
	return e, nil, nil
}

// ValidateColor is an [app.Validator] that refuses a portal color that is not in hexadecimal notation.
func ValidateColor(_ *store.Reader, req *crm.Request, _ time.Time) error {
	for _, op := range req.Ops {
		if op.Entity == catalog.Letterhead && !colorPattern.MatchString(op.Draft().Value(catalog.LetterheadPortalColor).Str()) {
			return app.Invalid(field.PortalColor, "enter a color such as %s", "#1864ab")
		}
	}
	return nil
}
