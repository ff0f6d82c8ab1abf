package render

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/i18n"
)

// Receivables lays out an aging report as a sheet. Its last rows are the totals of each currency.
func Receivables(r api.ReceivablesReport, texts *i18n.Texts) *Sheet {
	s := &Sheet{texts: texts, Basis: strings.TrimSpace(texts.Say("As of") + ": " + r.AsOf + ". " + CoverageNote(r.Coverage, texts))}
	s.Headers = []string{texts.Say("Customer"), texts.Say("Currency"), texts.Say("Not yet due"),
		s.dueLabel(-30, 30), s.dueLabel(-60, 30), s.dueLabel(-90, 30),
		texts.Say("Over 90 days overdue"), texts.Say("Unapplied credit"), texts.Say("Balance")}
	s.Kinds = append([]crm.Kind{crm.Text, crm.Text}, slices.Repeat([]crm.Kind{crm.Decimal}, len(s.Headers)-2)...)
	for _, row := range slices.Concat(r.Rows, r.Totals) {
		cells := []Cell{{Text: texts.Say("Total")}, {Text: row.Currency}}
		if row.Account != nil {
			cells[0].Text = row.Account.Title
		}
		for _, amount := range slices.Concat([]string{row.NotDue}, row.Overdue, []string{row.Credit, row.Balance}) {
			v, _ := crm.ParseDecimal(amount) // the report formatted it
			cells = append(cells, s.formatNumber(v))
		}
		s.Rows = append(s.Rows, cells)
	}
	return s
}
