package store

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// sortsByPosition reports whether k orders records by the position of their value among the field's settings or
// options, which is not the order of any index.
func sortsByPosition(k query.Key) bool {
	return k.Field.Source != "" || k.Field.Kind == crm.Choice && len(k.Field.Options) > 0
}

// choicesOf returns the values of a field that sorts by position, in ascending order.
func choicesOf(f *crm.Field) (choices []string) {
	if f.Source != "" {
		for _, s := range f.Settings {
			choices = append(choices, s.Key)
		}
		return choices
	}
	for _, o := range f.Options {
		choices = append(choices, o.Value)
	}
	return choices
}

// appendPosition appends the position of v among the choices. Other values come last in both directions.
func appendPosition(dst []byte, choices []string, desc bool, v crm.Value) []byte {
	position := slices.Index(choices, v.Str())
	if position < 0 {
		position = len(choices)
	} else if desc {
		position = len(choices) - 1 - position
	}
	return binary.BigEndian.AppendUint32(dst, uint32(position))
}

// collectByChoice fills the page of a list that is sorted by the position of one field's value, by reading the field's
// index one choice at a time. It reports false, and collects nothing, if p is cheap or those records do not fill the page:
// the index lacks the records without a value.
func (l *lister) collectByChoice(p plan) (bool, error) {
	if p.ids != nil || len(l.order.keys) != 1 || !sortsByPosition(l.order.keys[0]) {
		return false, nil
	}
	if p.selective {
		if _, rows := l.mostSelective([]plan{p}); rows <= maxCountedRows {
			return false, nil
		}
	}
	f := l.order.keys[0].Field
	x := slices.IndexFunc(l.q.Entity.Indexes, func(x crm.Index) bool { return slices.Equal(x.Fields, []string{f.Name}) })
	choices := choicesOf(f)
	if x < 0 || f.AllowOther || slices.ContainsFunc(choices, func(c string) bool { return !f.HasExactKey(crm.ChoiceValue(c)) }) {
		return false, nil
	}
	if l.order.keys[0].Desc {
		slices.Reverse(choices)
	}
	part := *l
	part.order.keys, part.filter, part.matchesAll = nil, l.q.Where, l.showsAll && l.q.Where == nil
	for _, choice := range choices {
		value := crm.ChoiceValue(choice)
		prefix := l.order.appendKey(nil, l.order.keys[0], value)
		part.from = nil
		if id, resumes := bytes.CutPrefix(l.from, prefix); resumes && len(id) == idSize {
			part.from = id
		} else if bytes.Compare(prefix, l.from) < 0 {
			continue
		}
		bounds := []query.Bound{{Field: f, Op: query.Eq, Values: []crm.Value{value}}}
		if err := part.collectInOrder(part.indexPlan(&l.q.Entity.Indexes[x], bounds)); err != nil {
			return false, err
		}
		if l.scanned = part.scanned; len(part.hits) > l.pageSize {
			l.hits, l.evaluator = part.hits, part.evaluator
			return true, nil
		}
	}
	return false, nil
}
