// Package document renders sales documents, statements and letters as PDF files, logs letters on the timeline, and queues
// faxes. It needs only the data of its own node. See docs/internals/design/0044-templates-and-documents.md.
package document

import (
	"cmp"
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/i18n"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/internal/pdf"
)

// MediaType is the type of the files.
const MediaType = "application/pdf"

// costPerFile is the cost of writing a PDF, in records examined.
const costPerFile = 500

// Entities are the kinds of sales document.
var Entities = []string{"quote", "order", "invoice", "credit_note"}

// Supports reports whether the records of an entity have a PDF.
func Supports(entity string) bool { return slices.Contains(Entities, entity) }

// A Renderer writes PDF files. The zero value uses only the built-in font. It is safe for concurrent use.
type Renderer struct {
	Fonts         pdf.Fonts
	maxOperations int // raises the limit of a pdf.Document
}

// PDF returns a sales document in the language of its contact, or else of the seller. The error has crm.CodeForbidden
// if the caller cannot see all of its amounts, and crm.CodeInvalid if no font has one of its characters.
func (r Renderer) PDF(ctx context.Context, c *app.Call, in app.Ref) (app.File, error) {
	return r.Download(in.Entity)(ctx, c, DownloadInput{ByID: app.ByID{ID: in.ID}})
}

// DownloadInput is the input of Download.
type DownloadInput struct {
	app.ByID
	Language string `query:"language" doc:"en, fr, es or sk, optionally with a region; by default the contact's, or else the seller's"`
}

// Download returns the use case of [Renderer.PDF] for one entity, with a choice of language.
func (r Renderer) Download(entity string) func(context.Context, *app.Call, DownloadInput) (app.File, error) {
	return func(ctx context.Context, c *app.Call, in DownloadInput) (app.File, error) {
		title, pages, err := r.salesPages(ctx, c, app.Ref{Entity: entity, ID: in.ID}, in.Language)
		if err != nil {
			return app.File{}, err
		}
		return r.file(title, pages)
	}
}

func (r Renderer) salesPages(ctx context.Context, c *app.Call, ref app.Ref, language string) (title string, pages []*page, err error) {
	if !Supports(ref.Entity) {
		return "", nil, app.Invalid("entity", "only a quote, an order, an invoice or a credit note has a PDF")
	}
	if err := checkLanguage(language); err != nil {
		return "", nil, err
	}
	d, err := app.Query(ctx, c, func(rd *app.Reader) (*salesDocument, error) { return readSales(rd, ref, language) })
	if err != nil {
		return "", nil, err
	}
	c.AddCost(costPerFile + len(d.lines))
	if d.stationery.logo, err = readLogo(ctx, c.App, d.stationery.text(field.Logo)); err != nil {
		return "", nil, err
	}
	t, err := r.typesetter()
	if err == nil {
		pages, err = d.layOut(t)
	}
	return d.name(), pages, err
}

func checkLanguage(language string) error {
	if language != "" && !slices.Contains(i18n.Languages, locale.Parse(language).Language()) {
		return app.Invalid("language", "documents are not translated into %q; use en, fr, es or sk", app.Truncate(language))
	}
	return nil
}

// firstLocale returns the first valid tag, or English.
func firstLocale(tags ...string) (l locale.Locale) {
	for _, tag := range tags {
		l = cmp.Or(l, locale.Parse(tag))
	}
	return cmp.Or(l, locale.English)
}
