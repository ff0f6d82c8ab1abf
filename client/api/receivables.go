package api

// A ReceivablesQuery selects the day of a ReceivablesReport.
type ReceivablesQuery struct {
	AsOf string `query:"as_of" doc:"A date such as 2026-12-31; today by default"`
}

// A ReceivablesReport says what customers owed at the end of a day. Amounts are not converted.
type ReceivablesReport struct {
	Basis
	AsOf   string          `json:"as_of"`
	Rows   []ReceivableRow `json:"rows" doc:"One for each account and currency with an open item, sorted by name"`
	Totals []ReceivableRow `json:"totals" doc:"One for each currency"`
}

// A ReceivableRow divides a balance by age. Its amounts are decimals, and the others add up to Balance.
type ReceivableRow struct {
	Account  *RecordRef `json:"account,omitempty" doc:"Absent in a total"`
	Currency string     `json:"currency"`
	NotDue   string     `json:"not_due" doc:"Includes the invoices that are due on that day, or have no due date"`
	Overdue  []string   `json:"overdue" doc:"Four amounts: 1 to 30, 31 to 60, 61 to 90, and more than 90 days overdue"`
	Credit   string     `json:"credit" doc:"Overpayments, and payments that had no invoice yet, as a negative amount"`
	Balance  string     `json:"balance"`
}
