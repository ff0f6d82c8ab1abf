package decide

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// Limits on the size of a collision that a structureCheck reports.
const (
	maxRelated        = 1000 // related records that its review item lists
	maxRecordRemedies = 10   // related records that get a remedy of their own
)

// A structureCheck checks the invariants of the links between records, for every entity:
//
//   - deleted_parent: no record is put under a deleted parent, and no deletion is concurrent with a change
//     to the records that belong or link to the deleted one;
//   - cycle: no record is its own ancestor.
type structureCheck struct {
	*decider
	targets    map[crm.RecordRef]*crm.Record // link targets read so far; nil if missing
	collisions []Collision                   // at most one per invariant and subject
}

// checkStructure runs a structureCheck on the records that the mutation wrote.
func checkStructure(d *decider) error {
	x := &structureCheck{decider: d, targets: map[crm.RecordRef]*crm.Record{}}
	if err := x.checkDeletions(); err != nil {
		return err
	}
	for before, r := range (&Draft{d}).Changes() {
		e := d.Schema().EntityByID(r.Entity)
		if e == nil || e.System || r.Deleted {
			continue
		}
		if err := x.checkDeletedTargets(e, before, r); err != nil {
			return err
		}
		if err := x.checkCycles(e, before, r); err != nil {
			return err
		}
	}
	for _, c := range x.collisions {
		if err := x.report(c); err != nil {
			return err
		}
	}
	return nil
}

// target returns the record or tombstone that r's link f points to, or nil if there is none.
func (x *structureCheck) target(r *crm.Record, f *crm.Field) (*crm.Record, error) {
	if f == nil || f.Kind != crm.Link {
		return nil, nil
	}
	id, e := r.Value(f.ID).Link(), x.Schema().Entity(f.Target)
	if id.IsZero() || e == nil {
		return nil, nil
	}
	t, ok := x.targets[e.Ref(id)]
	if ok {
		return t, nil
	}
	t, err := x.record(e.ID, id)
	x.targets[e.Ref(id)] = t
	return t, err
}

// parentField returns the link to r's parent, or nil if its entity has none.
func (x *structureCheck) parentField(r *crm.Record) *crm.Field {
	e := x.Schema().EntityByID(r.Entity)
	return e.Field(e.Parent)
}

// report reports the collision. If the decision already has a review item about the same problem, it adds
// the records to that item instead, so that the user gets one item.
func (x *structureCheck) report(c Collision) error {
	var refs []string
	for _, r := range slices.Concat([]*crm.Record{c.Subject}, c.Related) {
		refs = append(refs, crm.SubjectRef(x.Schema().EntityByID(r.Entity), r.ID))
	}
	item := x.itemAbout(refs, c.Invariant)
	if item == nil || x.env.AtMaster {
		return x.collide(c)
	}
	if x.violation == nil {
		x.violation = &crm.Error{Code: crm.CodeInvariant, Item: x.Schema().EntityByID(c.Subject.Entity).Name, Message: c.Refusal}
	}
	refs = slices.DeleteFunc(refs, func(ref string) bool { return ref == subjectRefOf(item) })
	if related := slices.Concat(item.Value(crm.ReviewRelated).Set(), refs); len(related) > 0 {
		x.put(item, crm.ReviewRelated, crm.ChoicesValue(related[:min(len(related), maxRelated)]...))
	}
	return nil
}

// itemAbout returns an open review item, written by this decision, that already covers a collision of the given
// records. refs[0] is the collision's subject. It returns nil if there is no such item.
//
// An item about a delete conflict covers the collision if it lists any of the records. An item about another
// invariant must list the subject. Otherwise the two are different problems, and repairing one would close the
// item for both.
func (x *structureCheck) itemAbout(refs []string, invariant string) *crm.Record {
	items := slices.Clone(x.reviews)
	for _, r := range x.written {
		if r.Entity == crm.EntityReview && r.Cell(crm.ReviewMessage) != nil && r.Cell(crm.ReviewMessage).Stamp == x.stamp {
			items = append(items, r)
		}
	}
	for _, item := range items {
		other := item.Value(crm.ReviewInvariant).Str()
		isNamed := func(ref string) bool {
			return ref == subjectRefOf(item) || slices.Contains(item.Value(crm.ReviewRelated).Set(), ref)
		}
		covers := other != "" && other != invariant && isNamed(refs[0]) ||
			item.Value(crm.ReviewCode).Str() == string(crm.CodeDeleted) && slices.ContainsFunc(refs, isNamed)
		if covers && item.Value(crm.ReviewStatus).Str() == "open" {
			return item
		}
	}
	return nil
}

// subjectRefOf returns the record that a review item is about, as "entity:id".
func subjectRefOf(item *crm.Record) string {
	return item.Value(crm.ReviewEntity).Str() + ":" + item.Value(crm.ReviewRecord).Str()
}

// unlinkRemedy returns the remedy that clears r's link f, and whether the field allows that.
func (x *structureCheck) unlinkRemedy(r *crm.Record, f *crm.Field) (Remedy, bool) {
	op := crm.Op{Kind: crm.OpPatch, Entity: r.Entity, Record: r.ID, BaseVersion: crm.Version{Timeline: uint32(x.m.Timeline)}, Cells: []crm.Input{{Field: f.ID}}}
	return Remedy{Action: "unlink", Record: r, Ops: []crm.Op{op}}, !f.Required && !f.Immutable && !f.ReadOnly
}
