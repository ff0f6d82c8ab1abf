package store

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// An order is a sort order with the ID as the final tiebreaker. Indexes, scans and columns all order records by its sort
// keys, so each can continue from the cursor of another.
type order struct {
	entity   *crm.Entity // the unrestricted definition, which determines the collated fields
	keys     []query.Key
	titles   map[*crm.Field]report.SortTerm // for each link among keys, the term that precedes the linked ID
	choices  map[*crm.Field][]string        // for each key that sorts by position, the values in order
	targets  *query.Evaluator               // reads the records of titles
	rates    *money.Converter               // see ratesForSort
	idDesc   bool
	checksum uint32 // checksum of the entity, sort keys, collation and rates, stored in each cursor to detect a cursor from another list
}

func orderOf(r *Reader, q query.List) order {
	o := order{entity: r.base.Schema().EntityByID(q.Entity.ID), rates: q.Rates}
	spec := fmt.Append(nil, q.Entity.ID)
	for _, k := range q.Sort {
		if sortsByPosition(k) {
			if o.choices == nil {
				o.choices = map[*crm.Field][]string{}
			}
			o.choices[k.Field] = choicesOf(k.Field)
		}
		spec, o.idDesc = o.appendName(spec, k), k.Desc
		if k.Field.ID == crm.FieldIDField {
			break
		}
		o.keys = append(o.keys, k)
		if title, ok := titleTerm(r.readable(), q.Entity, k); ok {
			if o.titles == nil {
				o.titles, o.targets = map[*crm.Field]report.SortTerm{}, &query.Evaluator{View: r.readable()}
			}
			o.titles[k.Field], spec = title, append(spec, title.Name...)
		}
	}
	o.checksum = checksum.Of(nil, spec)
	return o
}

// appendName appends everything on which appendKey depends, other than the value.
func (o *order) appendName(dst []byte, k query.Key) []byte {
	dst = fmt.Appendf(dst, " %d %v%s", k.Field.ID, k.Desc, collationOf(o.entity, k.Field))
	if choices, ok := o.choices[k.Field]; ok {
		dst = fmt.Appendf(dst, "%q", choices)
	}
	if k.Field.Money {
		dst = append(dst, o.rates.Fingerprint()...)
	}
	return dst
}

// titleTerm returns the term that orders the records of e by the title of the record that k links to, as r shows it. ok is
// false if k is not a link to one entity, or r shows no such title.
func titleTerm(r *Reader, e *crm.Entity, k query.Key) (term report.SortTerm, ok bool) {
	target := r.Schema().Entity(k.Field.Target)
	if k.Field.Kind != crm.Link || target == nil {
		return term, false
	}
	o := order{entity: r.base.Schema().EntityByID(target.ID)}
	asText := query.Key{Field: &crm.Field{Kind: crm.Text}, Desc: k.Desc}
	term.Name = string(o.appendName([]byte("title"), asText))
	term.Link = &query.Link{From: &query.Path{Entity: e, Field: k.Field}, To: target, Name: k.Field.Name}
	// A decimal is left out, because a column does not keep its trailing zeros.
	isSorted := func(f *crm.Field) bool { return f != nil && f.Kind != crm.Decimal }
	target.TitleFrom(func(name string) string { // with empty texts, it asks for every field that it can use
		if f := target.Field(name); isSorted(f) {
			term.Fields, term.Name = append(term.Fields, f), term.Name+" "+name
		}
		return ""
	})
	term.Append = func(dst []byte, value func(crm.FieldID) crm.Value) []byte {
		title := target.TitleFrom(func(name string) string {
			if f := target.Field(name); isSorted(f) {
				return f.Display(value(f.ID)).String()
			}
			return ""
		})
		return o.appendKey(dst, asText, crm.TextValue(title))
	}
	return term, term.Fields != nil
}

// terms returns the parts of the sort key before the ID.
func (o *order) terms() (terms []report.SortTerm) {
	for _, k := range o.keys {
		if title, ok := o.titles[k.Field]; ok {
			terms = append(terms, title)
		}
		appendKey := func(dst []byte, value func(crm.FieldID) crm.Value) []byte {
			return o.appendKey(dst, k, value(k.Field.ID))
		}
		terms = append(terms, report.SortTerm{Name: string(o.appendName(nil, k)), Fields: []*crm.Field{k.Field}, Append: appendKey})
	}
	return terms
}

// hasSingleDirection reports whether all keys sort in the same direction.
func (o *order) hasSingleDirection() bool {
	return !slices.ContainsFunc(o.keys, func(k query.Key) bool { return k.Desc != o.idDesc })
}

// appendSortKey appends a key whose byte order matches the sort order of the records. value returns the value of
// one field of the record. The error comes from reading a linked record.
func (o *order) appendSortKey(b []byte, id crm.RecordID, value func(crm.FieldID) crm.Value) ([]byte, error) {
	for _, k := range o.keys {
		if title, ok := o.titles[k.Field]; ok {
			linked := func(crm.FieldID) crm.Value { return crm.Value{} }
			if target := o.targets.Follow(title.Link, value); o.targets.Err != nil {
				return nil, o.targets.Err
			} else if target != nil {
				linked = target.Value
			}
			b = title.Append(b, linked)
		}
		b = o.appendKey(b, k, value(k.Field.ID))
	}
	at := len(b)
	b = append(b, id[:]...)
	if o.idDesc {
		invert(b[at:])
	}
	return b, nil
}

// appendKey appends the part of a sort key for one value. No index key is a prefix of another, so inverting the bits of
// the keys reverses their order.
func (o *order) appendKey(b []byte, k query.Key, v crm.Value) []byte {
	if choices, ok := o.choices[k.Field]; ok {
		b = appendPosition(b, choices, k.Desc, v)
	}
	if o.rates != nil && k.Field.Money {
		var hasRate bool
		if v, hasRate = o.rates.Value(v); !hasRate {
			b = append(b, noRateSortKey)
		}
	}
	at := len(b)
	b = appendSortKey(b, o.entity, k.Field, v)
	if k.Desc {
		invert(b[at:])
	} else if b[at] == nullIndexKey {
		b[at] = nullSortKey
	}
	return b
}

func invert(b []byte) {
	for i := range b {
		b[i] = ^b[i]
	}
}

func (o *order) cursor(sortKey []byte) string {
	return base64.RawURLEncoding.EncodeToString(append(binary.BigEndian.AppendUint32(nil, o.checksum), sortKey...))
}

// parseCursor returns the sort key in the cursor, or nil if s is empty.
func (o *order) parseCursor(s string) ([]byte, error) {
	if s == "" {
		return nil, nil
	}
	b, err := base64.RawURLEncoding.DecodeString(s)
	if err != nil || len(b) < 4+idSize || binary.BigEndian.Uint32(b) != o.checksum {
		return nil, &crm.Error{Code: crm.CodeInvalid, Op: "list", Item: "cursor", Message: "the cursor is not valid for this list; start from the first page"}
	}
	return b[4:], nil
}
