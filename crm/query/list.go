package query

import (
	"iter"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
)

// Page sizes of a list.
const (
	DefaultLimit = 50
	MaxLimit     = 1000
)

// A List requests one page of the records of an entity that match Where, ordered by Sort and then by ID.
type List struct {
	Entity *crm.Entity
	Where  *Expr            // nil matches every record
	Sort   []Key            // empty: by id
	Rates  *money.Converter // sorts amounts by value; nil: by currency and number
	Limit  int              // records per page; see PageSize
	Cursor string
	Offset int // number of records to skip before the page

	// Fields, if not nil, lists the fields that the caller will read. The records may lack any other, so they
	// must not be used for edits or permission checks.
	Fields []*crm.Field
	// Transient promises that the caller is done with each record when it receives the next, which may reuse its memory.
	Transient bool
}

// PageSize returns Limit capped at MaxLimit, or DefaultLimit if Limit is not positive.
func (l List) PageSize() int {
	if l.Limit <= 0 {
		return DefaultLimit
	}
	return min(l.Limit, MaxLimit)
}

// A Key is one field of a sort order.
type Key struct {
	Field *crm.Field
	Desc  bool
}

// ParseSort parses a comma-separated list of fields of e, such as "-close_date,name". A leading minus
// means descending. Empty text gives no keys. Sets and addresses cannot be sorted.
func ParseSort(e *crm.Entity, text string) ([]Key, error) {
	var keys []Key
	for name, at := range splitNames(text) {
		fieldName, desc := strings.CutPrefix(name, "-")
		f, perr := fieldOf(e, fieldName)
		switch {
		case perr != nil:
			return nil, perr.at("parse sort", text, at)
		case f.Kind == crm.Choices || f.Kind == crm.Address || f.Kind.Opaque():
			return nil, ErrorAt("parse sort", text, at, "a field of kind "+f.Kind.String()+" cannot be sorted; sort by another field")
		case slices.ContainsFunc(keys, func(k Key) bool { return k.Field == f }):
			return nil, ErrorAt("parse sort", text, at, quote(fieldName)+" is listed twice")
		}
		keys = append(keys, Key{f, desc})
	}
	return keys, nil
}

// ParseFields parses a comma-separated list of fields of e, such as "name,stage", and drops duplicates.
// Empty text gives no fields.
func ParseFields(e *crm.Entity, text string) ([]*crm.Field, error) {
	var fields []*crm.Field
	for name, at := range splitNames(text) {
		f, perr := fieldOf(e, name)
		if perr != nil {
			return nil, perr.at("parse fields", text, at)
		}
		if !slices.Contains(fields, f) {
			fields = append(fields, f)
		}
	}
	return fields, nil
}

// splitNames yields each trimmed item of a comma-separated list with its byte offset. Blank text yields
// nothing.
func splitNames(text string) iter.Seq2[string, int] {
	return func(yield func(string, int) bool) {
		if strings.TrimSpace(text) == "" {
			return
		}
		at := 0
		for part := range strings.SplitSeq(text, ",") {
			indent := len(part) - len(strings.TrimLeft(part, " \t\r\n"))
			if !yield(strings.TrimSpace(part), at+indent) {
				return
			}
			at += len(part) + 1
		}
	}
}
