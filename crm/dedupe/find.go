package dedupe

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// A Matcher merges what is beyond doubt one, and suggests what is likely. Masters decide by all
// of this package, its word lists included: a change of its answers needs a new protocol version.
type Matcher struct{}

// Match is [Find] among those that may be meant.
func (Matcher) Match(d *decide.Draft, r *crm.Record, may func(*crm.Record) bool) ([]decide.Match, error) {
	found, err := find(d, r, may)
	out := make([]decide.Match, 0, len(found))
	for _, f := range found {
		out = append(out, decide.Match{Record: f.Record, Sure: f.Sure, Why: strings.Join(f.Reasons, ", ")})
	}
	return out, err
}

// A Book is where records are looked up: a [decide.Draft] or a store's Reader.
type Book interface {
	Schema() *crm.Schema
	// Having yields the live records whose indexed field has the value.
	Having(*crm.Entity, *crm.Field, crm.Value) iter.Seq2[*crm.Record, error]
}

// A Found is a record that another one resembles.
type Found struct {
	Record *crm.Record
	Likeness
}

// maxSame bounds how many records with one value are looked at: of more the value, such as
// the telephone number of an exchange, says nothing.
const maxSame = 20

// Find returns the records that r may stand for again, the likeliest first and of those
// the oldest. It looks them up by each indexed field that r is compared by, a few µs each.
// r may be a draft that is not in the book. Whom else it may resemble is compared too.
func Find(b Book, r *crm.Record, whom ...*crm.Record) ([]Found, error) {
	return find(b, r, func(*crm.Record) bool { return true }, whom...)
}

func find(b Book, r *crm.Record, may func(*crm.Record) bool, whom ...*crm.Record) ([]Found, error) {
	e := b.Schema().EntityByID(r.Entity)
	if e == nil || !slices.Contains(Entities, e.Name) {
		return nil, nil
	}
	s := search{entity: e, record: r, may: may}
	for _, other := range whom {
		s.compare(other)
	}
	for _, f := range e.Fields {
		if !tells(e, f) || r.Value(f.ID).IsNull() {
			continue
		}
		n := 0
		for other, err := range b.Having(e, f, r.Value(f.ID)) {
			if err != nil {
				return nil, err
			}
			if n++; n > maxSame {
				break
			}
			s.compare(other)
		}
	}
	slices.SortFunc(s.found, func(a, b Found) int {
		return cmp.Or(cmp.Compare(b.Rank(), a.Rank()), slices.Compare(a.Record.ID[:], b.Record.ID[:]))
	})
	return s.found, nil
}

// A search is a Find that runs.
type search struct {
	entity *crm.Entity
	record *crm.Record
	may    func(*crm.Record) bool
	own    *features // nil: not needed yet
	found  []Found
}

func (s *search) compare(other *crm.Record) {
	if other.ID == s.record.ID || !s.may(other) || slices.ContainsFunc(s.found, func(f Found) bool { return f.Record.ID == other.ID }) {
		return
	}
	if s.own == nil {
		own := featuresOf(s.entity, s.record)
		s.own = &own
	}
	if l := compare(s.entity, *s.own, featuresOf(s.entity, other)); l.Score >= Likely {
		s.found = append(s.found, Found{other, l})
	}
}

// tells reports whether records are looked up by the field. What is sealed has no index.
func tells(e *crm.Entity, f *crm.Field) bool {
	if !f.Indexed && !f.Unique || f.Kind == crm.Sealed {
		return false
	}
	return f.Kind == crm.Email || f.Kind == crm.Phone && f.Name != "fax" || slices.Contains(numberFields, f.Name) || len(e.Title) == 1 && e.Title[0] == f.Name
}
