// Package vobject reads and writes what address books and calendars
// exchange: vCard 2.1, 3.0 and 4.0, vCalendar 1.0 and iCalendar.
//
// A file is seen as a table, a row per card or entry, so that it goes the way of
// a CSV file. The columns are named by the fields that the stock entities have:
// "last_name", "mailing_address.city", "account.name". A column whose name ends
// in "?" says nothing where it is empty, because a phone that sends no birthday
// does not mean that nobody was born. The last columns of a table hold what the
// stock entities have no field for.
//
// Real exporters break every rule of RFC 2426, 5545 and 6350. What can only mean
// one thing is read. An item that cannot be read is an [Error] with its line,
// and those around it are read all the same.
package vobject

import "fmt"

// Bounds of a file, in bytes. Pictures, sounds and whatever no column takes are
// passed over and count for nothing.
const (
	maxLine = 256 << 10 // of a logical line
	maxItem = 1 << 20   // of the lines of one item that are kept
)

// A Table says what the rows of a file are. It has the name of a stock entity.
type Table string

// The tables that a file may be read as.
const (
	Contacts   Table = "contact"  // the cards of people
	Accounts   Table = "account"  // the cards of companies
	Activities Table = "activity" // events, tasks and journal entries
)

var columns = map[Table][]string{
	Contacts: {
		"external_id", "salutation?", "first_name", "middle_name", "last_name", "suffix?", "title?", "department?", "account.name?",
		"email?", "phone?", "mobile_phone?", "home_phone?", "fax?", "birthdate?",
		"mailing_address.street?", "mailing_address.city?", "mailing_address.state?", "mailing_address.postal_code?", "mailing_address.country?",
		"description?", "tags?", "locale?",
		"nickname?", "role?", "url?", "more emails?", "more phones?", "more addresses?", "birthday in words?",
	},
	Accounts: {
		"external_id", "name", "phone?", "fax?", "website?", "email?",
		"billing_address.street?", "billing_address.city?", "billing_address.state?", "billing_address.postal_code?", "billing_address.country?",
		"shipping_address.street?", "shipping_address.city?", "shipping_address.state?", "shipping_address.postal_code?", "shipping_address.country?",
		"description?", "tags?",
		"more emails?", "more phones?", "more addresses?",
	},
	Activities: {
		"external_id", "kind", "subject?", "body?", "at", "duration_minutes?", "due_date?", "done?", "direction?",
		"further times?", "location?", "attendee?",
	},
}

// Columns returns the names of the table's columns, nil if files hold no such
// table. The caller must not change them.
func (t Table) Columns() []string { return columns[t] }

// cells orders what is known of an item by the table's columns.
func (t Table) cells(known map[string]string) []string {
	out := make([]string, len(columns[t]))
	for i, c := range columns[t] {
		out[i] = known[trimMark(c)]
	}
	return out
}

// known is the inverse of cells.
func (t Table) known(cells []string) map[string]string {
	out := map[string]string{}
	for i, c := range columns[t] {
		if i < len(cells) && cells[i] != "" {
			out[trimMark(c)] = cells[i]
		}
	}
	return out
}

func trimMark(column string) string {
	if n := len(column) - 1; column[n] == '?' {
		return column[:n]
	}
	return column
}

// An Error is why an item cannot be read.
type Error struct {
	Line int // of the file; the first is 1
	Text string
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Text) }

func bad(line int, format string, args ...any) *Error {
	return &Error{line, fmt.Sprintf(format, args...)}
}
