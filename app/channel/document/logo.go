package document

import (
	"bytes"
	"context"
	"image"
	"image/draw"
	"image/png"

	"codeberg.org/go-pdf/fpdf"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/pdf"
	"github.com/tradepost-crm/tradepost/store"
)

const maxLogoWidth, maxLogoHeight = 60.0, 20.0

// A logo is a PNG file, and its size on the page.
type logo struct {
	file          []byte
	width, height float64
}

// newLogo returns the logo in a data URL, or nil for "". Only its pixels reach the PDF, in the one form of PNG that fpdf
// always supports.
func newLogo(url string) (*logo, error) {
	if url == "" {
		return nil, nil
	}
	decoded, err := company.DecodeLogo(url)
	if err != nil {
		return nil, err
	}
	bounds := decoded.Bounds()
	opaque := image.NewRGBA(bounds)
	draw.Draw(opaque, bounds, image.White, image.Point{}, draw.Src)
	draw.Draw(opaque, bounds, decoded, bounds.Min, draw.Over)
	var file bytes.Buffer
	err = png.Encode(&file, opaque)
	width, height := float64(bounds.Dx()), float64(bounds.Dy())
	scale := min(maxLogoWidth/width, maxLogoHeight/height)
	return &logo{file.Bytes(), width * scale, height * scale}, err
}

// readLogo returns the logo with the ID from a snapshot. It returns nil for "", and for a logo that the masters rejected.
func readLogo(ctx context.Context, a *app.App, id string) (*logo, error) {
	if id == "" {
		return nil, nil
	}
	parsed, err := app.ParseID("logo", id)
	if err != nil {
		return nil, err
	}
	var url string
	_, err = a.TrustedNode(app.System).Read(ctx, app.Local, func(rd *store.Reader) error {
		r, err := rd.Record(crm.EntityLogo, parsed)
		if r != nil {
			url = r.Value(crm.LogoImage).Str()
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return newLogo(url)
}

// putLogo places a logo at the top of the page.
func (p *page) putLogo(l *logo) {
	p.marks = append(p.marks, func(d *pdf.Document) {
		options := fpdf.ImageOptions{ImageType: "PNG"}
		d.RegisterImageOptionsReader("logo", options, bytes.NewReader(l.file))
		d.ImageOptions("logo", leftMargin, topMargin, l.width, l.height, false, options, 0, "")
	})
}
