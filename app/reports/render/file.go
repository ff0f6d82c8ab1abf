// Package render writes what reports give into files for people: CSV for spreadsheets, PDF for paper.
// Its texts are those of the browser app.
package render

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/web"
)

// A File is one report, or those of a dashboard.
type File struct {
	Title  string
	Foot   string // of which state of the records it is
	Sheets []*Sheet
}

// Foot says of which state of the records a file is. The time is in the zone of the reader; zero: not known.
func Foot(rev crm.Rev, asOf time.Time, texts *web.Texts) string {
	when := "–"
	if !asOf.IsZero() {
		when = asOf.Format("2006-01-02 15:04:05 MST")
	}
	return texts.Say("As of {time}, revision {rev}, with what was saved here since", "time", when, "rev", crm.IntegerValue(int64(rev)).String())
}
