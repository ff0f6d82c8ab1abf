package cli

import (
	"github.com/tradepost-crm/tradepost/app/reports/render"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/i18n"
)

// An Aggregate is a result that embeds [api.Basis].
type Aggregate interface{ Covers() *api.Coverage }

var sourceNotes = map[string]string{
	"orders":   "Based on placed orders.",
	"invoices": "Based on issued invoices. Revenue is net of credit notes.",
}

// NoteBasis writes to standard error which documents the results are based on, and which records they cover unless they
// cover all.
func NoteBasis[R Aggregate](c *Env, results ...R) {
	written := map[string]bool{"": true}
	note := func(text string) {
		if !written[text] {
			written[text] = true
			c.Note("%s", text)
		}
	}
	for _, r := range results {
		if sales, ok := any(r).(interface{ SalesSource() string }); ok {
			note(sourceNotes[sales.SalesSource()])
		}
		note(render.CoverageNote(r.Covers(), new(i18n.Texts))) // English needs no catalog
	}
}
