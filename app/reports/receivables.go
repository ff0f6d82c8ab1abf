package reports

import (
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/reports/render"
	"github.com/tradepost-crm/tradepost/app/sales"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/internal/i18n"
)

// ReceivablesFileInput is the input of ReceivablesFile.
type ReceivablesFileInput struct {
	Format
	api.ReceivablesQuery
}

// ReceivablesFile returns [sales.Receivables] as a file. The caller must have permission to export every invoice, payment
// and credit note that they can read.
func (s *Service) ReceivablesFile(ctx context.Context, c *app.Call, in ReceivablesFileInput) (app.File, error) {
	return s.exportFile(ctx, c, in.Format, func(rd *app.Reader, texts *i18n.Texts) (document, error) {
		for _, name := range []string{"invoice", "payment", "credit_note"} {
			e, err := app.EntityOf(rd.Schema(), name)
			if err == nil {
				err = checkExportable(ctx, rd, &report.Report{Entity: e})
			}
			if err != nil {
				return document{}, err
			}
		}
		r, err := sales.Receivables(rd, in.ReceivablesQuery)
		if err != nil {
			return document{}, err
		}
		return document{title: texts.Say("Receivables"), parts: []documentPart{{sheet: render.Receivables(r, texts)}}}, nil
	})
}
