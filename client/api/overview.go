package api

import (
	"bytes"
	"encoding/json"
)

// An Overview is a consistent snapshot of one customer's data at a node.
type Overview struct {
	Record        Record                `json:"record"`            // the account or contact, with its addresses
	Account       *Record               `json:"account,omitempty"` // for a contact
	Contacts      Section[Record]       `json:"contacts,omitzero"` // for an account
	Opportunities Section[Record]       `json:"opportunities"`     // open opportunities only
	Orders        Section[OrderDetails] `json:"orders"`
	Invoices      Section[Record]       `json:"invoices"`
	Payments      Section[Record]       `json:"unallocated_payments"` // payments without an invoice; empty for a contact
	Balance       []Balance             `json:"balance"`              // one entry per currency
	Cases         Section[Record]       `json:"cases"`
	Feedback      Section[Record]       `json:"feedback"`
	Activities    Section[Record]       `json:"activities"` // newest first
}

// A Section holds the first records of a list.
type Section[T any] struct {
	Items []T    `json:"items"`
	More  int    `json:"more"`           // number of records not shown; counted up to about 10,000
	Next  string `json:"next,omitempty"` // cursor, for activities only; see Client.Activities
}

// An OrderDetails is an order with up to 100 lines and 100 shipments.
type OrderDetails struct {
	Record    Record   `json:"record"`
	DaysLate  int      `json:"days_late"` // days past the required date; 0 if on time
	Lines     []Record `json:"lines"`
	Shipments []Record `json:"shipments"`
}

// A Balance is what a customer owes in one currency.
type Balance struct {
	Balance     Money  `json:"balance"`               // unpaid invoices minus overpayments, unallocated payments and payments of drafts; may be negative
	Overdue     Money  `json:"overdue"`               // unpaid invoices past their due date, up to the balance; never negative
	Unallocated *Money `json:"unallocated,omitempty"` // payments without an invoice; omitted if zero
}

// Money is an exact amount.
type Money struct {
	Amount   string `json:"amount"`
	Currency string `json:"currency"` // ISO 4217
}

// UnmarshalJSON also accepts a decimal string, which is how a record returns an amount without a currency.
func (m *Money) UnmarshalJSON(b []byte) error {
	if bytes.HasPrefix(b, []byte(`"`)) {
		m.Currency = ""
		return json.Unmarshal(b, &m.Amount)
	}
	type object Money
	return json.Unmarshal(b, (*object)(m))
}
