package crm

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"iter"
	"slices"
	"strings"
)

// A DisputeKind says what the entries of a dispute have in common. An entry is a review record, which holds one losing
// value or one edit. Users see the entries that have the same [ReviewDispute] and status as one review item.
type DisputeKind string

// The kinds of dispute.
const (
	DisputeField   DisputeKind = "field"   // losing and parked values of one field of a record
	DisputeDeleted DisputeKind = "deleted" // edits of a deleted record
	DisputeMoved   DisputeKind = "moved"   // a node's edits of an account that its site no longer holds
	DisputeWork    DisputeKind = "work"    // a node's edits by a user who lost access, and those that depend on them
	DisputeBlocked DisputeKind = "blocked" // a node's edits of a record that one rule, field definition or issued document blocks
	DisputeNotice  DisputeKind = "notice"  // notices to one author about another dispute
)

// Key returns the [ReviewDispute] of the dispute that the parts identify. They are hashed, so that the key is short and
// contains no names.
func (k DisputeKind) Key(parts ...any) Value {
	return TextValue(fmt.Sprintf("%s-%.16x", k, sha256.Sum256(fmt.Appendln(nil, parts...))))
}

// WorkKey returns the key of the [DisputeWork] about an actor's edits at a node.
func WorkKey(node NodeID, actor string) Value { return DisputeWork.Key(uint64(node), FoldCase(actor)) }

// DisputeKindOf returns the kind of an entry's dispute, or "" if the entry is an item by itself.
func DisputeKindOf(entry *Record) DisputeKind {
	kind, _, _ := strings.Cut(entry.Value(ReviewDispute).Str(), "-")
	return DisputeKind(kind)
}

// DisputeOf returns the key of an entry's dispute, or the entry's ID if it is an item by itself.
func DisputeOf(entry *Record) string {
	if key := entry.Value(ReviewDispute); !key.IsNull() {
		return key.Str()
	}
	return entry.ID.String()
}

// CompareEntries orders entries by their arrival at the masters. Those of pending edits come last.
func CompareEntries(a, b *Record) int {
	x, y := a.Cell(FieldCreatedAt).Stamp, b.Cell(FieldCreatedAt).Stamp
	return cmp.Or(cmp.Compare(x.Rev, y.Rev), cmp.Compare(x.Seq, y.Seq), slices.Compare(a.ID[:], b.ID[:]))
}

// EntriesWithKey yields the open and closed entries of a dispute, in ID order.
func EntriesWithKey(v View, key Value) iter.Seq2[*Record, error] {
	e := v.Schema().EntityByID(EntityReview)
	return v.Having(e, e.FieldByID(ReviewDispute), key)
}

// DisputeEntries returns the entries of the review item that entry belongs to, oldest first.
func DisputeEntries(v View, entry *Record) (out []*Record, err error) {
	if DisputeKindOf(entry) == "" {
		return []*Record{entry}, nil
	}
	for other, err := range EntriesWithKey(v, entry.Value(ReviewDispute)) {
		if err != nil {
			return nil, err
		}
		if other.Value(ReviewStatus).Equal(entry.Value(ReviewStatus)) {
			out = append(out, other)
		}
	}
	slices.SortFunc(out, CompareEntries)
	return out, nil
}

// GroupDisputes groups entries into review items, in order of first appearance. Each lists its oldest entry first.
func GroupDisputes(entries []*Record) (items [][]*Record) {
	index := map[[2]string]int{}
	for _, entry := range entries {
		key := [2]string{DisputeOf(entry), entry.Value(ReviewStatus).Str()}
		if _, ok := index[key]; !ok {
			index[key], items = len(items), append(items, nil)
		}
		items[index[key]] = append(items[index[key]], entry)
	}
	for _, item := range items {
		slices.SortFunc(item, CompareEntries)
	}
	return items
}
