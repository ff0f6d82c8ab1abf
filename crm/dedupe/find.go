package dedupe

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A Matcher identifies definite duplicates to merge and likely ones to suggest. Decisions depend on this
// whole package, including its word lists, so any change to its results needs a new protocol version.
type Matcher struct{}

// Match is like [Find], but considers only the records that eligible accepts.
func (Matcher) Match(d *decide.Draft, r *crm.Record, eligible func(*crm.Record) bool) ([]decide.Match, error) {
	found, err := find(d, r, eligible)
	out := make([]decide.Match, 0, len(found))
	for _, f := range found {
		out = append(out, decide.Match{Record: f.Record, Certain: f.Certain, Reason: strings.Join(f.Reasons, ", ")})
	}
	return out, err
}

// An Index looks up records by field value. [decide.Draft] and a store's Reader implement it.
type Index interface {
	Schema() *crm.Schema
	// Having yields the live records whose indexed field has the given value.
	Having(*crm.Entity, *crm.Field, crm.Value) iter.Seq2[*crm.Record, error]
}

// A Candidate is a possible duplicate of a record.
type Candidate struct {
	Record *crm.Record
	Similarity
}

// maxRecordsPerValue limits how many records with the same value are compared. A more common value, such
// as a switchboard number, is not useful evidence.
const maxRecordsPerValue = 20

// Find returns the possible duplicates of r, best match first and oldest first among equals. It does one
// index lookup, which takes a few microseconds, for each indexed name, email, phone or registration number
// field. r may be an unsaved record that is not in the index. Any records in extra are compared too.
func Find(index Index, r *crm.Record, extra ...*crm.Record) ([]Candidate, error) {
	return find(index, r, func(*crm.Record) bool { return true }, extra...)
}

func find(index Index, r *crm.Record, eligible func(*crm.Record) bool, extra ...*crm.Record) ([]Candidate, error) {
	e := index.Schema().EntityByID(r.Entity)
	if e == nil || !slices.Contains(Entities, e.Name) {
		return nil, nil
	}
	s := search{entity: e, record: r, eligible: eligible}
	for _, other := range extra {
		s.compare(other)
	}
	for _, f := range e.Fields {
		if !isLookupField(e, f) {
			continue
		}
		values := []crm.Value{r.Value(f.ID)}
		if f.Name == field.Email || f.Name == field.OtherEmails { // either can have an address of the other
			values = values[:0]
			for _, address := range e.Row(r).Emails() {
				values = append(values, f.Holding(crm.EmailValue(address)))
			}
		}
		for _, v := range values {
			if v.IsNull() {
				continue
			}
			if err := s.compareHaving(index, f, v); err != nil {
				return nil, err
			}
		}
	}
	slices.SortFunc(s.found, func(a, b Candidate) int {
		return cmp.Or(cmp.Compare(b.Rank(), a.Rank()), slices.Compare(a.Record.ID[:], b.Record.ID[:]))
	})
	return s.found, nil
}

// A search holds the state of one call to Find.
type search struct {
	entity         *crm.Entity
	record         *crm.Record
	eligible       func(*crm.Record) bool
	recordFeatures *features // computed lazily
	found          []Candidate
}

func (s *search) compareHaving(index Index, f *crm.Field, v crm.Value) error {
	n := 0
	for other, err := range index.Having(s.entity, f, v) {
		if n++; err != nil || n > maxRecordsPerValue {
			return err
		}
		s.compare(other)
	}
	return nil
}

func (s *search) compare(other *crm.Record) {
	if other.ID == s.record.ID || !s.eligible(other) || slices.ContainsFunc(s.found, func(f Candidate) bool { return f.Record.ID == other.ID }) {
		return
	}
	if s.recordFeatures == nil {
		recordFeatures := featuresOf(s.entity, s.record)
		s.recordFeatures = &recordFeatures
	}
	if sim := compare(s.entity, *s.recordFeatures, featuresOf(s.entity, other)); sim.Score >= MinLikelyScore {
		s.found = append(s.found, Candidate{other, sim})
	}
}

// isLookupField reports whether candidates are looked up by f. Encrypted fields have no index.
func isLookupField(e *crm.Entity, f *crm.Field) bool {
	if !f.Indexed && !f.Unique || f.Kind == crm.Encrypted {
		return false
	}
	isContactDetail := f.ElementKind() == crm.Email || f.Kind == crm.Phone && f.Name != field.Fax
	isTitle := len(e.Title) == 1 && e.Title[0] == f.Name
	return isContactDetail || slices.Contains(registrationNumberFields, f.Name) || isTitle
}
