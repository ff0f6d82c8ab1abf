// Package vobject reads and writes address book and calendar formats: vCard 2.1, 3.0 and 4.0, vCalendar
// 1.0 and iCalendar.
//
// A file is presented as a table with one row per card or entry, so that it can be imported like a CSV
// file. Columns are named after fields of the built-in entities: "last_name", "mailing_address.city",
// "account.name". A trailing "?" marks an optional column, where an empty cell leaves the field unchanged:
// a card without a birthday should not clear a known one. The last columns hold data for which the
// built-in entities have no field.
//
// Real exporters break every rule of RFC 2426, 5545 and 6350, so the reader accepts anything that is
// unambiguous. An unreadable item is reported as an [Error] with its line, and does not affect the other
// items.
package vobject

import "fmt"

// Size limits, in bytes. Images, sounds and other unused properties are skipped and do not count.
const (
	maxLine = 256 << 10 // per logical line
	maxItem = 1 << 20   // total of the lines kept for one item
)

// A Table selects which items of a file become rows. Its value is the name of a built-in entity.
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
		"nickname?", "role?", "url?", "other_emails?", "other_phones?", "more addresses?", "birthday in words?",
	},
	Accounts: {
		"external_id", "name", "phone?", "fax?", "website?", "email?",
		"billing_address.street?", "billing_address.city?", "billing_address.state?", "billing_address.postal_code?", "billing_address.country?",
		"shipping_address.street?", "shipping_address.city?", "shipping_address.state?", "shipping_address.postal_code?", "shipping_address.country?",
		"description?", "tags?",
		"other_emails?", "other_phones?", "more addresses?",
	},
	Activities: {
		"external_id", "kind", "subject?", "body?", "at", "duration_minutes?", "due_date?", "done?", "direction?",
		"further times?", "location?", "attendee?",
	},
}

// Columns returns the table's column names, or nil for an unsupported table. The caller must not modify
// them.
func (t Table) Columns() []string { return columns[t] }

// cells arranges an item's values in column order.
func (t Table) cells(values map[string]string) []string {
	out := make([]string, len(columns[t]))
	for i, c := range columns[t] {
		out[i] = values[trimOptionalMark(c)]
	}
	return out
}

// values is the inverse of cells.
func (t Table) values(cells []string) map[string]string {
	out := map[string]string{}
	for i, c := range columns[t] {
		if i < len(cells) && cells[i] != "" {
			out[trimOptionalMark(c)] = cells[i]
		}
	}
	return out
}

func trimOptionalMark(column string) string {
	if n := len(column) - 1; column[n] == '?' {
		return column[:n]
	}
	return column
}

// An Error says why an item cannot be read.
type Error struct {
	Line int // line in the file, from 1
	Text string
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Text) }

func errorAt(line int, format string, args ...any) *Error {
	return &Error{line, fmt.Sprintf(format, args...)}
}
