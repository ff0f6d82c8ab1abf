package api

// An Overview is what a node knows of one customer, at one moment.
type Overview struct {
	Record        Item               `json:"record"`            // the account or contact, with its addresses
	Account       *Item              `json:"account,omitempty"` // of a contact
	People        Section[Item]      `json:"people,omitzero"`   // of an account
	Opportunities Section[Item]      `json:"opportunities"`     // the open ones
	Orders        Section[OrderText] `json:"orders"`
	Invoices      Section[Item]      `json:"invoices"`
	Balance       []Owed             `json:"balance"`               // one a currency
	InAll         *Owed              `json:"in_all,omitempty"`      // of several currencies: in that of the account, else the organisation's own, at the newest rates
	RatesSince    string             `json:"rates_since,omitempty"` // the day of the oldest rate that InAll needs
	Unrated       []string           `json:"unrated,omitempty"`     // currencies without an exchange rate, so that there is no InAll
	Cases         Section[Item]      `json:"cases"`
	Feedback      Section[Item]      `json:"feedback"`
	Activities    Section[Item]      `json:"activities"` // activities, the latest first
}

// A Section is the first records of a list.
type Section[T any] struct {
	Items []T    `json:"items"`
	More  int    `json:"more"`           // that are not shown; counted up to about 10,000
	Next  string `json:"next,omitempty"` // of the activities: see Client.Activities
}

// An OrderText is an order with its parts, of each 100 at most.
type OrderText struct {
	Record    Item   `json:"record"`
	DaysLate  int    `json:"days_late"` // after the required date; 0: in time
	Lines     []Item `json:"lines"`
	Shipments []Item `json:"shipments"`
}

// Owed is what is left to pay in one currency, and what of it is past its due date.
type Owed struct {
	Balance Money `json:"balance"`
	Overdue Money `json:"overdue"`
}

// Money is an exact amount.
type Money struct {
	Amount   string `json:"amount"`
	Currency string `json:"currency"` // ISO 4217
}
