package decide

import (
	"fmt"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Matcher finds existing duplicates of a new record. Like a [Business], its results depend only on the
// Draft. Only the masters have one, because only they see records that different branches create
// concurrently.
type Matcher interface {
	// Match returns the duplicate candidates for the new record, most likely first. It considers only records
	// for which eligible returns true.
	Match(_ *Draft, created *crm.Record, eligible func(*crm.Record) bool) ([]Match, error)
}

// A Match is a duplicate candidate.
type Match struct {
	Record  *crm.Record
	Certain bool   // definitely a duplicate
	Reason  string // for display: "same email, same name"
}

// A suggestOnly wraps a Matcher so that no match is certain.
type suggestOnly struct{ Matcher }

func (s suggestOnly) Match(draft *Draft, r *crm.Record, eligible func(*crm.Record) bool) ([]Match, error) {
	found, err := s.Matcher.Match(draft, r, eligible)
	for i := range found {
		found[i].Certain = false
	}
	return found, err
}

// Having yields the live records of e whose field f had the value v before the mutation; see
// [crm.View]. The field must be indexed.
func (draft *Draft) Having(e *crm.Entity, f *crm.Field, v crm.Value) iter.Seq2[*crm.Record, error] {
	return draft.d.View.Having(e, f, v)
}

// matchDuplicates checks whether another node concurrently created a duplicate of a new record. A certain
// duplicate is merged immediately. Any other gets a review item.
func (d *decider) matchDuplicates() error {
	if d.env.Matcher == nil {
		return nil
	}
	if err := d.matchImportKeys(); err != nil {
		return err
	}
	firstCreate := make(map[crm.RecordRef]int, len(d.created))
	for i, op := range slices.Backward(d.m.Ops) {
		if op.Kind == crm.OpCreate {
			firstCreate[op.Ref()] = i
		}
	}
	for _, ref := range slices.Clone(d.created) {
		i, ok := firstCreate[ref]
		if !ok {
			continue // created by a fill, whose author already reviewed the duplicate candidates
		}
		knownRev := d.env.Lineage.Clamp(d.m.Ops[i].BaseVersion, d.m.Timeline).Rev
		if r := d.working[ref]; knownRev > 0 && !r.Deleted {
			if err := d.matchNewRecord(i, r, knownRev); err != nil {
				return err
			}
		}
	}
	return nil
}

// matchImportKeys finds duplicates of imported records, whose ids are derived from a unique key. If another
// record has taken the key in the meantime, or has inherited it through a merge, the two are duplicates, because
// an import treats equal keys as the same record.
func (d *decider) matchImportKeys() error {
	for i := range d.m.Ops {
		op := &d.m.Ops[i]
		r := d.working[op.Ref()]
		if op.Kind != crm.OpCreate || r == nil || r.Deleted {
			continue
		}
		e := d.Schema().EntityByID(op.Entity)
		for _, c := range op.Cells {
			f := e.FieldByID(c.Field)
			if f == nil || !f.Unique || c.Value.IsNull() || op.Record != crm.KeyedID(e, f, c.Value) {
				continue
			}
			if err := d.matchImportKey(i, e, r, f, c.Value); err != nil {
				return err
			}
			break
		}
	}
	return nil
}

func (d *decider) matchImportKey(i int, e *crm.Entity, r *crm.Record, f *crm.Field, v crm.Value) error {
	other, err := keyHolder(d, e, f, v)
	if other == nil || err != nil || other.ID == r.ID {
		return err
	}
	_, onlySuggest := d.env.Matcher.(suggestOnly)
	if err := d.handleMatch(i, r, Match{other, !onlySuggest, "same " + f.Label}); err != nil {
		return err
	}
	if !r.Deleted && !f.Required {
		d.put(r, f.ID, crm.Value{}) // the other record keeps the key
	}
	return nil
}

func (d *decider) matchNewRecord(i int, r *crm.Record, knownRev crm.Rev) error {
	found, err := d.env.Matcher.Match(&Draft{d}, r, func(other *crm.Record) bool {
		created := other.Cell(crm.FieldCreatedAt)
		return created != nil && created.Stamp.Node != d.m.Node && created.Stamp.Rev > knownRev && d.working[other.Ref()] == nil
	})
	if len(found) == 0 || err != nil {
		return err
	}
	return d.handleMatch(i, r, found[0])
}

// handleMatch merges r into its duplicate, or suggests the merge. Records in different territories are never
// merged automatically: head office decides which territory loses its record.
func (d *decider) handleMatch(i int, r *crm.Record, m Match) error {
	e := d.Schema().EntityByID(r.Entity)
	if r.Territory == m.Record.Territory && m.Certain {
		d.autoMerged = true
		if err := d.mergeRecords(e, r, m.Record.ID); err != nil {
			return err
		}
		d.newDuplicateReview(i, e, m.Record, crm.Op{Kind: crm.OpRestore, Entity: e.ID, Record: r.ID}, fmt.Sprintf(
			"%s was entered twice at different sites (%s). The records were merged; undo the merge if they are not duplicates", e.TitleOf(m.Record), m.Reason))
		d.raiseOutcome(crm.Merged, "", "")
		return nil
	}
	item := d.newDuplicateReview(i, e, m.Record, crm.MergeOp(e.ID, r.ID, m.Record.ID, crm.Version{}), fmt.Sprintf(
		"%s and %s may be the same (%s). Merge them if they are", e.TitleOf(r), e.TitleOf(m.Record), m.Reason))
	if r.Territory != m.Record.Territory {
		d.reviewSubjects[len(d.reviewSubjects)-1] = nil
		item.Root, item.Territory = crm.RecordID{}, crm.HeadOffice
	}
	return nil
}

// newDuplicateReview creates a review item for a duplicate, with the op that merges or unmerges it.
func (d *decider) newDuplicateReview(i int, e *crm.Entity, subject *crm.Record, op crm.Op, message string) *crm.Record {
	op.BaseVersion = crm.Version{Timeline: uint32(d.m.Timeline)}
	item := d.newReview("duplicate", i, subject)
	d.setSubject(item, &crm.Op{Entity: e.ID, Record: subject.ID})
	d.completeReview(item, crm.CodeConflict, message, crm.Value{}, crm.Value{})
	d.setField(item, crm.ReviewOps, opsValue(d.Schema(), []crm.Op{op}))
	return item
}

// parkMergeConflict parks an edit that conflicts with a concurrent merge.
func (d *decider) parkMergeConflict(i int, e *crm.Entity, subject *crm.Record, ops []crm.Op, message string) {
	item := d.newReview("parked", i, subject)
	d.setSubject(item, &crm.Op{Entity: e.ID, Record: subject.ID})
	d.completeReview(item, crm.CodeConflict, message, crm.Value{}, crm.Value{})
	d.setField(item, crm.ReviewOps, opsValue(d.Schema(), ops))
}
