package api

// An OutdatedRatesQuery selects the invoices that an OutdatedRatesReport checks.
type OutdatedRatesQuery struct {
	Since string `query:"since" doc:"The earliest invoice date, such as 2026-10-01; no limit by default"`
}

// An OutdatedRatesReport lists the invoices that were issued with another exchange rate than their date has now.
type OutdatedRatesReport struct {
	Basis
	Items []OutdatedRate `json:"items" doc:"The latest first, without void and fully credited invoices"`
}

// An OutdatedRate is an invoice and the exchange rate that it keeps.
type OutdatedRate struct {
	Invoice    RecordRef `json:"invoice"`
	IssuedRate string    `json:"issued_rate" doc:"Such as 1 EUR = 1.12 USD"`
}
