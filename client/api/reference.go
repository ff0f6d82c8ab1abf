package api

import "github.com/tradepost-crm/tradepost/crm"

// MaxReferenceBytes is the size limit of the file of a reference table.
const MaxReferenceBytes = 16 << 20

// ReferenceOptions says how to import a reference table.
type ReferenceOptions struct {
	Key       string `query:"key" doc:"Header of the key column; by default the table's current key, or the first column"`
	Join      string `query:"join" doc:"Comma-separated fields that hold the key, such as account.billing_address.postal_code. Prefix one with NAME= to name it in paths. By default the table keeps its joins."`
	KeepFirst bool   `query:"keep_first" doc:"If rows with the same key differ, use the first instead of failing"`
	Encoding  string `query:"encoding" doc:"Encoding of a CSV file that is not UTF-8, such as windows-1252"`
	Decimals  string `query:"decimals" enum:"point,comma" doc:"Decimal separator, if the file does not show it"`
}

// A ReferenceTable holds external data that records find by value, such as the population by postal code.
type ReferenceTable struct {
	Name    string            `json:"name"` // of its entity
	Key     string            `json:"key"`
	Columns []ReferenceColumn `json:"columns"` // other than the key
	Rows    int               `json:"rows"`
	Joins   []ReferenceJoin   `json:"joins"`
}

// A ReferenceColumn is a field of a reference table.
type ReferenceColumn struct {
	Name string `json:"name"`
	Kind string `json:"kind"`
}

// A ReferenceJoin says how many of the records that the caller may read on this node have a row in a reference table.
type ReferenceJoin struct {
	crm.Join
	Basis
	Records   int      `json:"records"`
	Matched   int      `json:"matched"`
	Empty     int      `json:"empty"`     // records without a value in the field
	Unmatched []string `json:"unmatched"` // the five most common values that are not keys
}

// A ReferenceImport is the result of importing a reference table.
type ReferenceImport struct {
	Table         ReferenceTable `json:"table"`
	Created       int            `json:"created"`
	Updated       int            `json:"updated"`
	Deleted       int            `json:"deleted"`
	Duplicates    int            `json:"duplicates"`     // rows that were skipped because an earlier row has their key
	DuplicateKeys []string       `json:"duplicate_keys"` // the first five
	Warnings      []string       `json:"warnings,omitempty"`
}
