package lostdata

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// An Edit is a branch's edit that the restored masters rejected because it needs a lost record.
type Edit struct {
	Review *crm.Record // the review item that holds the edit
	Branch Branch      // where the edit was made

	ops  []crm.Op
	plan *planner
}

// CompareEdits orders edits by the revision at which they were rejected.
func CompareEdits(a, b *Edit) int { return cmp.Compare(a.rejected().Stamp.Rev, b.rejected().Stamp.Rev) }

// rejected returns the cell whose value is the time of the edit, and whose stamp is that of the rejection.
func (e *Edit) rejected() *crm.Cell { return e.Review.Cell(crm.FieldCreatedAt) }

// attachEdits gives each item the edits that need its records, directly or through an earlier edit.
func (p *planner) attachEdits(items []*Item) error {
	edits, err := p.rejectedEdits()
	if err != nil {
		return err
	}
	needs := map[crm.RecordRef][]*Item{}
	for _, item := range items {
		for _, c := range item.Changes {
			if c.Action == Create {
				needs[c.source.Ref()] = []*Item{item}
			}
		}
	}
	for _, edit := range edits {
		var needed []*Item
		for _, ref := range edit.records() {
			for _, item := range needs[ref] {
				if !slices.Contains(needed, item) {
					needed, item.Edits = append(needed, item), append(item.Edits, edit)
				}
			}
		}
		for _, op := range edit.ops {
			if op.Kind.MayCreate() && needs[op.Ref()] == nil {
				needs[op.Ref()] = needed
			}
		}
	}
	return nil
}

// records returns the records that the edit changes or refers to.
func (e *Edit) records() (out []crm.RecordRef) {
	for _, op := range e.ops {
		out = append(append(out, op.Ref()), references(e.plan.v.Schema(), op.Draft())...)
	}
	return out
}

// rejectedEdits returns the edits that were rejected since the restore because a record was missing, oldest
// first. It omits those that are not limited to their branch's data: the decision stopped at the missing record,
// so it may not have checked the other ops.
func (p *planner) rejectedEdits() (out []*Edit, err error) {
	reviews := p.v.Schema().EntityByID(crm.EntityReview)
	for item, err := range p.v.Having(reviews, reviews.FieldByID(crm.ReviewStatus), crm.ChoiceValue("open")) {
		if err != nil {
			return nil, err
		}
		branch, ok := p.branches[crm.NodeID(item.Value(crm.ReviewNode).Int())]
		edit := &Edit{Review: item, Branch: branch, plan: p}
		missing := slices.Contains([]crm.Code{crm.CodeNotFound, crm.CodeDeleted, crm.CodeDependsOn}, crm.Code(item.Value(crm.ReviewCode).Str()))
		var stored []crm.OpJSON
		if !ok || !missing || item.Value(crm.ReviewKind).Str() != "rejected" || edit.rejected().Stamp.Rev <= p.fork ||
			json.Unmarshal([]byte(item.Value(crm.ReviewOps).Str()), &stored) != nil {
			continue
		}
		if edit.ops, err = crm.ParseOps(p.v.Schema(), stored); err != nil {
			continue // it stays in the review queue, where its values can be corrected
		}
		if ok, err := edit.isPermitted(); err != nil {
			return nil, err
		} else if ok {
			out = append(out, edit)
		}
	}
	slices.SortFunc(out, CompareEdits)
	return out, nil
}

func (e *Edit) isPermitted() (bool, error) {
	v := e.plan.v
	if slices.ContainsFunc(e.ops, func(op crm.Op) bool {
		return !Recoverable(v.Schema().EntityByID(op.Entity)) || !op.MergeSurvivorID().IsZero()
	}) {
		return false, nil
	}
	for _, ref := range e.records() {
		rec, err := v.Record(ref.Entity, ref.ID)
		if c := e.plan.changes[ref]; rec != nil {
			e.plan.revs[ref] = rec.Stamp.Rev
		} else if c != nil {
			rec = c.source.Record
		}
		if err != nil || rec != nil && !e.Branch.Holds(rec.Territory) {
			return false, err
		}
	}
	return true, nil
}

// Ops returns what is left of the edit once the items in recovered are written. A copy includes the edits that
// were committed in the abandoned timeline, and repeating those would add to a counter twice or replace a later
// value. An op that sets a value which its author had not seen gets no base version, so that the decision reports
// the conflict. v is the current view.
func (e *Edit) Ops(v Records, recovered map[crm.RecordRef]bool) (out []crm.Op, err error) {
	for _, op := range e.ops {
		current, err := v.Record(op.Entity, op.Record)
		if err != nil {
			return nil, err
		}
		var c *Change
		if recovered[op.Ref()] {
			c = e.plan.changes[op.Ref()]
		}
		if c != nil {
			hadCells := len(op.Cells) > 0
			op.Cells = slices.DeleteFunc(slices.Clone(op.Cells), func(in crm.Input) bool {
				return c.wrote(in.Field) && e.precedes(c.source, c.source.Cell(in.Field))
			})
			coveredByCreate := c.Action == Create &&
				(op.Kind == crm.OpCreate || !hadCells && e.precedes(c.source, &crm.Cell{Stamp: c.Stamp}))
			if coveredByCreate || hadCells && len(op.Cells) == 0 {
				continue
			}
		}
		creates := op.Kind.MayCreate() && current == nil
		if creates && op.Draft().Cell(crm.FieldCreatedAt) == nil {
			op.Cells = slices.Concat([]crm.Input{{Field: crm.FieldCreatedAt, Value: e.rejected().Value}}, op.Cells)
		}
		if order := v.Schema().Entity("order"); order != nil && op.Entity == order.ID && creates {
			if site := order.Field(field.Site); site != nil && op.Draft().Value(site.ID).IsNull() { // the default is the site that decides the edit
				op.Cells = append(slices.Clone(op.Cells), crm.Input{Field: site.ID, Value: crm.TextValue(e.Branch.Site)})
			}
		}
		unseen := current != nil && slices.ContainsFunc(current.Cells, func(cur crm.Cell) bool {
			isSet := op.Kind == crm.OpDelete || slices.ContainsFunc(op.Cells, func(in crm.Input) bool { return in.Field == cur.Field })
			return isSet && e.hadNotSeen(op, c, cur)
		})
		if op.BaseVersion = (crm.Version{}); current != nil && !unseen {
			op.BaseVersion = v.Version(current)
		}
		out = append(out, op)
	}
	return out, nil
}

// wrote reports whether the recovered record has the copy's value in the field.
func (c *Change) wrote(f crm.FieldID) bool {
	return c.Action == Create || slices.ContainsFunc(c.Fields, func(v Value) bool { return v.Field.ID == f && !v.Conflict })
}

// precedes reports whether a cell of the copy s, which may be nil, was set by the edit or after it.
func (e *Edit) precedes(s *saved, cell *crm.Cell) bool {
	seq := crm.Seq(e.Review.Value(crm.ReviewSeq).Int())
	return cell != nil && (cell.Stamp.Node == e.Branch.Node && cell.Stamp.Seq >= seq ||
		seq <= e.plan.decided[nodeTimeline{e.Branch.Node, s.Timeline}] && cell.Stamp.HLC.Millis() >= e.rejected().Value.Int())
}

// hadNotSeen reports whether another node set the value of cur without the edit's author knowing. c is the change
// that recovered the record, or nil.
func (e *Edit) hadNotSeen(op crm.Op, c *Change, cur crm.Cell) bool {
	if c != nil && c.wrote(cur.Field) {
		saved := c.source.Cell(cur.Field)
		return saved != nil && !saved.Stamp.Derived() && saved.Stamp.Node != e.Branch.Node && saved.Stamp.Rev > op.BaseVersion.Rev
	}
	// Later revisions are those of the recovery, which applies the edits in their original order.
	return !cur.Stamp.Derived() && cur.Stamp.Node != e.Branch.Node && cur.Stamp.Rev > e.plan.fork && cur.Stamp.Rev <= e.plan.revs[op.Ref()]
}
