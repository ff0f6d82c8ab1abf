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
func (dr *Draft) Having(e *crm.Entity, f *crm.Field, v crm.Value) iter.Seq2[*crm.Record, error] {
	return dr.d.View.Having(e, f, v)
}

// matchDuplicates checks whether another node concurrently created a duplicate of a new record. A certain
// duplicate is merged immediately. Any other gets a review item.
func (mg *merger) matchDuplicates() error {
	if mg.env.Matcher == nil {
		return nil
	}
	if err := mg.matchKeys(); err != nil {
		return err
	}
	firstCreate := make(map[crm.RecordRef]int, len(mg.created))
	for i, op := range slices.Backward(mg.m.Ops) {
		if op.Kind == crm.OpCreate {
			firstCreate[op.Ref()] = i
		}
	}
	for _, ref := range slices.Clone(mg.created) {
		i, ok := firstCreate[ref]
		if !ok {
			continue // created by a fill, whose author already reviewed the duplicate candidates
		}
		knownRev := mg.env.Lineage.Clamp(mg.m.Ops[i].BaseVersion, mg.m.Timeline).Rev
		if r := mg.working[ref]; knownRev > 0 && !r.Deleted {
			if err := mg.matchNewRecord(i, r, knownRev); err != nil {
				return err
			}
		}
	}
	return nil
}

// matchKeys finds the duplicates of new records by their unique values. For an imported record, whose id is derived
// from such a value, it also considers a record that has inherited the value through a merge. Other records count only
// if a branch has acknowledged them, because later edits may depend on them. At a master, the author gets an error.
func (mg *merger) matchKeys() error {
	for i := range mg.m.Ops {
		op := &mg.m.Ops[i]
		r := mg.working[op.Ref()]
		if op.Kind != crm.OpCreate || r == nil || r.Deleted {
			continue
		}
		e := mg.Schema().EntityByID(op.Entity)
		matches, err := mg.takenKeys(i, e, r, op)
		if err != nil {
			return err
		}
		for _, m := range slices.Backward(matches) { // only the first can be certain, and it deletes r
			if err := mg.handleMatch(i, r, m); err != nil {
				return err
			}
		}
	}
	return nil
}

// takenKeys returns the records that have the unique values of the new record r, and removes the optional ones from r.
func (mg *merger) takenKeys(i int, e *crm.Entity, r *crm.Record, op *crm.Op) (matches []Match, err error) {
	_, onlySuggest := mg.env.Matcher.(suggestOnly)
	for _, c := range op.Cells {
		f := e.FieldByID(c.Field)
		if f == nil || !f.Unique || c.Value.IsNull() {
			continue
		}
		isImportKey := op.Record == crm.KeyedID(e, f, c.Value)
		if !isImportKey && (mg.env.AtMaster || f.Series != "" || e.IsSettings() || e.System) {
			continue
		}
		other, err := mg.keyHolder(e, f, c.Value)
		if err != nil {
			return nil, err
		}
		if other == nil || other.ID == r.ID || !isImportKey && f.EqualityKey(other.Value(f.ID)) != f.EqualityKey(c.Value) {
			continue
		}
		if isNew, err := mg.isRedefined(e, f); err != nil {
			return nil, err
		} else if isNew && !isImportKey { // its author may not have meant the value to identify the record
			if err := mg.parkTakenKey(i, r, f, op, c, other); err != nil {
				return nil, err
			}
			continue
		}
		certain := !onlySuggest && len(matches) == 0 && (isImportKey || f.Required || standsAlone(e))
		// An import finds the survivor by the merged record's key. Any other key would only prevent an unmerge.
		if !f.Required && !(isImportKey && certain && other.Territory == r.Territory) {
			mg.put(r, f.ID, crm.Value{})
		}
		if !slices.ContainsFunc(matches, func(m Match) bool { return m.Record.ID == other.ID }) {
			matches = append(matches, Match{other, certain, "same " + f.Label})
		}
	}
	return matches, nil
}

// isRedefined reports whether the definition of f changed after the schema version that the author had.
func (mg *merger) isRedefined(e *crm.Entity, f *crm.Field) (bool, error) {
	if !mg.hasOutdatedSchema() {
		return false, nil
	}
	definition, err := mg.record(crm.EntityField, crm.MetadataID(e.ID, f.ID))
	authorSchema := mg.env.Lineage.Clamp(crm.Version{Rev: mg.m.Schema}, mg.m.Timeline).Rev
	return definition != nil && definition.Stamp.Rev > authorSchema, err
}

// parkTakenKey moves a value that holder already has from the new record r to the review queue. A required value stays,
// so that the uniqueness check sends the whole edit there.
func (mg *merger) parkTakenKey(i int, r *crm.Record, f *crm.Field, op *crm.Op, in crm.Input, holder *crm.Record) error {
	if f.Required {
		return nil
	}
	mg.put(r, f.ID, crm.Value{})
	return mg.handleInvalidValue(i, r, f, op, in, mg.rejectDuplicateKey(r.Entity, f, in.Value, holder.ID))
}

// standsAlone reports whether the records of e describe a customer, a person or shared data such as a product. Others,
// such as orders and payments, are not merged automatically, because that would change amounts.
func standsAlone(e *crm.Entity) bool {
	return e.Parent == "" || slices.ContainsFunc(e.Fields, e.IdentifiesPerson)
}

func (mg *merger) matchNewRecord(i int, r *crm.Record, knownRev crm.Rev) error {
	found, err := mg.env.Matcher.Match(&Draft{mg.decider}, r, func(other *crm.Record) bool {
		created := other.Cell(crm.FieldCreatedAt)
		return created != nil && created.Stamp.Node != mg.m.Node && created.Stamp.Rev > knownRev && mg.working[other.Ref()] == nil
	})
	if len(found) == 0 || err != nil {
		return err
	}
	return mg.handleMatch(i, r, found[0])
}

// handleMatch merges r into its duplicate, or suggests the merge. Records in different territories are never
// merged automatically: head office decides which territory loses its record.
func (mg *merger) handleMatch(i int, r *crm.Record, m Match) error {
	e := mg.Schema().EntityByID(r.Entity)
	if r.Territory == m.Record.Territory && m.Certain {
		mg.autoMerged = true
		if err := mg.mergeRecords(e, r, m.Record.ID); err != nil {
			return err
		}
		mg.newDuplicateReview(i, e, m.Record, crm.Op{Kind: crm.OpRestore, Entity: e.ID, Record: r.ID}, fmt.Sprintf(
			"%s was entered twice at different sites (%s). The records were merged; undo the merge if they are not duplicates", e.TitleOf(m.Record), m.Reason))
		mg.raiseOutcome(crm.Merged, "", "")
		return nil
	}
	item := mg.newDuplicateReview(i, e, m.Record, crm.MergeOp(e.ID, r.ID, m.Record.ID, crm.Version{}), fmt.Sprintf(
		"%s and %s may be the same (%s). Merge them if they are", e.TitleOf(r), e.TitleOf(m.Record), m.Reason))
	if r.Territory != m.Record.Territory {
		mg.reviewSubjects[len(mg.reviewSubjects)-1] = nil
		item.Root, item.Territory = crm.RecordID{}, crm.HeadOffice
	}
	return nil
}

// newDuplicateReview creates a review item for a duplicate, with the op that merges or unmerges it.
func (mg *merger) newDuplicateReview(i int, e *crm.Entity, subject *crm.Record, op crm.Op, message string) *crm.Record {
	op.BaseVersion = crm.Version{Timeline: uint32(mg.m.Timeline)}
	item := mg.newReview("duplicate", i, subject)
	mg.setSubject(item, &crm.Op{Entity: e.ID, Record: subject.ID})
	mg.completeReview(item, crm.CodeConflict, message, crm.Value{}, crm.Value{})
	mg.setField(item, crm.ReviewOps, opsValue(mg.Schema(), []crm.Op{op}))
	return item
}

// parkMergeConflict parks an edit that conflicts with a concurrent merge.
func (mg *merger) parkMergeConflict(i int, e *crm.Entity, subject *crm.Record, ops []crm.Op, message string) {
	item := mg.newReview("parked", i, subject)
	mg.setSubject(item, &crm.Op{Entity: e.ID, Record: subject.ID})
	mg.completeReview(item, crm.CodeConflict, message, crm.Value{}, crm.Value{})
	mg.setField(item, crm.ReviewOps, opsValue(mg.Schema(), ops))
}
