// Package company provides the name and logo under which an organization appears to its users and customers.
package company

import (
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

// A Brand is the public part of the default letterhead, which is the one without a site.
type Brand struct {
	Name string
	Logo string // a PNG or JPEG image as a data URL; may be ""
}

// ReadBrand returns the organization's brand, which anyone may see. Until there is a default letterhead, and
// together with an error of the read, it returns the name in the node's configuration.
func ReadBrand(ctx context.Context, a *app.App) (Brand, error) {
	brand := Brand{Name: a.Env().Mail.Company}
	_, err := a.TrustedNode(app.System).Read(ctx, app.Local, func(rd *store.Reader) error {
		e := rd.Schema().EntityByID(catalog.Letterhead)
		if e == nil {
			return nil
		}
		for rec, err := range rd.Scan(e) {
			if err != nil {
				return err
			}
			if site := e.Field("site"); site != nil && rec.Value(site.ID).Str() != "" {
				continue
			}
			brand.Name = e.TitleOf(rec)
			if logo := rec.Value(catalog.LetterheadLogo).Str(); logoPattern.MatchString(logo) {
				brand.Logo = logo
			}
			break
		}
		return nil
	})
	return brand, err
}

// SendLink emails a link to a path on this node, in the company's name. The error has mail.CodeUnavailable if the
// node has no mail server.
func SendLink(ctx context.Context, a *app.App, kind mail.Kind, to app.Recipient, path string) error {
	mailer := a.Env().Mail
	if err := mailer.Ready(); err != nil {
		return err
	}
	brand, err := ReadBrand(ctx, a)
	if err != nil {
		return err
	}
	data := mail.TemplateData{Company: brand.Name, Name: to.Name, Link: mailer.BaseURL + path}
	msg, err := mail.Compose(kind, to.Email, data, to.Language)
	if err != nil {
		return err
	}
	return mailer.Sender.Send(ctx, msg)
}
