// Package render writes report results as CSV or PDF files. It uses the web app's translations.
package render

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/i18n"
	"github.com/tradepost-crm/tradepost/internal/pdf"
)

// A File holds one report, or all reports of a dashboard.
type File struct {
	Title  string
	Footer string // time and revision of the data
	Sheets []*Sheet
	Fonts  pdf.Fonts // fallback fonts for PDF
}

// Footer returns the footer text with the time and revision of the data. asOf is in the user's time zone,
// or zero if unknown.
func Footer(rev crm.Rev, asOf time.Time, texts *i18n.Texts) string {
	timestamp := "–"
	if !asOf.IsZero() {
		timestamp = asOf.Format("2006-01-02 15:04:05 MST")
	}
	return texts.Say("As of {time} (revision {rev}), plus later local changes", "time", timestamp, "rev", crm.IntegerValue(int64(rev)).String())
}
