package decide

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// invariantDeletedParent is the invariant that is broken when a deletion collides with a change to the deleted
// record's children or to records that link to it.
const invariantDeletedParent = "deleted_parent"

// mayBeConcurrent reports whether the masters have committed edits that the author's node had not received. It is
// always false at a replica: only the masters search for concurrent edits, which keeps rebasing cheap.
func (x *structureCheck) mayBeConcurrent() bool {
	return x.env.Rev != crm.Pending && x.knownRev() < x.env.Rev-1
}

// checkDeletions finds concurrent changes that collide with the mutation's deletions.
func (x *structureCheck) checkDeletions() error {
	if !x.mayBeConcurrent() {
		return nil
	}
	search := changeSearch{structureCheck: x, visited: map[crm.RecordRef]bool{}}
	for _, op := range x.m.Ops {
		r := x.working[op.Ref()]
		if op.Kind != crm.OpDelete || r == nil || !isRestorable(r) || x.Schema().EntityByID(r.Entity).System {
			continue
		}
		before, err := x.Record(r.Entity, r.ID)
		if err == nil && before != nil && !before.Deleted {
			search.deleted = r
			err = search.visit(before)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isRestorable reports whether r is a tombstone in the recycle bin, as opposed to that of a merged or erased
// record.
func isRestorable(r *crm.Record) bool { return r.Deleted && !r.Merged() && !r.Erased() }

// A changeSearch searches the descendants of a deleted record for changes that the author's node had not
// received.
type changeSearch struct {
	*structureCheck
	deleted *crm.Record
	visited map[crm.RecordRef]bool
}

// visit searches the descendants of r, a record as it was before the mutation. If the mutation deletes r, it
// also searches for new links to r and for merges into it.
func (s changeSearch) visit(r *crm.Record) error {
	if s.visited[r.Ref()] {
		return nil
	}
	s.visited[r.Ref()] = true
	e, isDeleted := s.Schema().EntityByID(r.Entity), s.working[r.Ref()] != nil && s.working[r.Ref()].Deleted
	for _, c := range s.Schema().Entities {
		for _, f := range c.Fields {
			if c.System || f.Kind != crm.Link || f.Target != e.Name || f.Name != c.Parent && !isDeleted {
				continue
			}
			if err := s.visitLinks(crm.Child{Entity: c, Field: f}, r); err != nil {
				return err
			}
		}
	}
	if isDeleted {
		return s.visitMerges(r)
	}
	return nil
}

func (s changeSearch) visitLinks(c crm.Child, r *crm.Record) error {
	isParent := c.Field.Name == c.Entity.Parent
	for child, err := range s.Children(c, r.ID) {
		if err != nil {
			return err
		}
		if w := s.working[child.Ref()]; w != nil && w.Value(c.Field.ID).Link() != r.ID {
			continue
		}
		// A restore changes no cells, so use Entered to detect it. Ignore a child that was only restored or moved
		// together with its parent.
		had := s.nodeHad(child.Stamp) || child.Entered != child.Stamp.Rev || child.Entered == r.Entered || !isParent
		had = had && (!isParent || s.nodeHadCombined(child))
		for _, cell := range child.Cells {
			if had && err == nil && (isParent || cell.Field == c.Field.ID) {
				had, err = s.nodeHadValue(child, cell.Stamp)
			}
		}
		if err == nil && !had {
			err = s.addDeletedParent(s.deleted, child)
		}
		if err == nil && isParent {
			err = s.visit(child)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s changeSearch) visitMerges(survivor *crm.Record) error {
	merges, err := s.mergesInto(survivor)
	for _, m := range merges {
		id, parseErr := crm.ParseRecordID(m.Value(crm.MergeRecord).Str())
		if err == nil && parseErr == nil && !s.nodeHad(m.Cell(crm.FieldCreatedAt).Stamp) {
			err = s.addDeletedParent(s.deleted, &crm.Record{Entity: survivor.Entity, ID: id, Deleted: true})
		}
	}
	return err
}

// checkDeletedTargets checks the links of a live record that the mutation wrote. The record must not be given a
// deleted parent. Other edits of a deleted record's descendants, and other links to a deleted record, collide
// only if the author's node had not received the deletion. For example, an order can still be invoiced after its
// contact or one of its products is deleted.
func (x *structureCheck) checkDeletedTargets(e *crm.Entity, before, r *crm.Record) error {
	restored := before != nil && before.Deleted
	for _, f := range e.Fields {
		isParent := f.Name == e.Parent
		if f.Kind != crm.Link || !isParent && !x.mayBeConcurrent() {
			continue
		}
		if c := r.Cell(f.ID); c == nil || c.Stamp != x.stamp && !(restored && isParent) {
			continue
		}
		t, err := x.target(r, f)
		if err == nil && t != nil && isRestorable(t) && (!x.nodeHad(t.Stamp) || isParent && (e.Owned || t.Stamp != x.stamp)) {
			err = x.addDeletedParent(t, r)
		}
		if err != nil {
			return err
		}
	}
	if x.mayBeConcurrent() && (restored || slices.ContainsFunc(r.Cells, func(c crm.Cell) bool { return c.Stamp == x.stamp })) {
		return x.checkAncestors(r)
	}
	return nil
}

// checkAncestors looks for a deleted ancestor of r whose deletion the author's node had not received.
func (x *structureCheck) checkAncestors(r *crm.Record) error {
	for path := []*crm.Record{r}; ; {
		last := path[len(path)-1]
		parent, err := x.target(last, x.parentField(last))
		switch {
		case parent == nil || err != nil || slices.Contains(path, parent):
			return err
		case isRestorable(parent) && !x.nodeHad(parent.Stamp):
			return x.addDeletedParent(parent, r)
		}
		path = append(path, parent)
	}
}

// addDeletedParent adds r to the collision about a deleted record. If that deletion cascaded from a parent
// record, the collision is about that parent.
func (x *structureCheck) addDeletedParent(deleted, r *crm.Record) error {
	chain, err := deletedChain(x.decider, deleted)
	if err != nil {
		return err
	}
	top := len(chain) - 1
	for top > 0 && x.Schema().EntityByID(chain[top].Entity).Owned && chain[top-1].DeletedWith(deleted) {
		top--
	}
	subject := chain[top]
	i := slices.IndexFunc(x.collisions, func(c Collision) bool {
		return c.Invariant == invariantDeletedParent && c.Subject.Ref() == subject.Ref()
	})
	if i < 0 {
		c, err := x.newDeletedParent(chain[:top+1])
		if err != nil {
			return err
		}
		i, x.collisions = len(x.collisions), append(x.collisions, c)
	}
	x.addRelated(&x.collisions[i], r)
	return nil
}

// newDeletedParent returns the collision about the last record of a deletedChain. If there is an open review item
// about the same deletion, the collision will replace its content, so it includes that item's records.
func (x *structureCheck) newDeletedParent(chain []*crm.Record) (Collision, error) {
	subject := chain[len(chain)-1]
	e := x.Schema().EntityByID(subject.Entity)
	label := strings.ToLower(e.Label)
	c := Collision{Invariant: invariantDeletedParent, Subject: subject,
		Refusal: fmt.Sprintf("the %s that this record belongs to is deleted; restore the %s first", label, label),
		Message: fmt.Sprintf("%s %s was deleted, and at the same time related records were added or changed "+
			"at another site. Restore the %s if they still need it",
			e.Label, e.TitleOf(subject), label),
		Remedies: []Remedy{{Action: "restore", Record: subject, Ops: restoreOps(x.decider, chain)}}}
	for item, err := range crm.RepairableReviews(x.View, subject.Ref()) {
		if err != nil {
			return c, err
		}
		if item.Value(crm.ReviewInvariant).Str() != c.Invariant || item.Value(crm.ReviewStatus).Str() != "open" {
			continue
		}
		for _, ref := range item.Value(crm.ReviewRelated).Set() {
			e, id, parseErr := x.Schema().ParseSubject(ref)
			if parseErr != nil {
				continue
			}
			r, err := x.record(e.ID, id)
			if err != nil {
				return c, err
			}
			if r != nil {
				x.addRelated(&c, r)
			}
		}
	}
	return c, nil
}

// addRelated adds r to a collision about a deleted record. If r is live and links directly to that record,
// it gets a remedy that clears the link or, if r is owned, deletes r.
func (x *structureCheck) addRelated(c *Collision, r *crm.Record) {
	if len(c.Related) == maxRelated || slices.ContainsFunc(c.Related, func(other *crm.Record) bool { return other.Ref() == r.Ref() }) {
		return
	}
	if w := x.working[r.Ref()]; w != nil {
		r = w
	}
	c.Related = append(c.Related, r)
	e := x.Schema().EntityByID(r.Entity)
	i := slices.IndexFunc(e.Fields, func(f *crm.Field) bool { return linksTo(x.Schema(), r, f, c.Subject) })
	if i < 0 || r.Deleted || len(c.Remedies) > maxRecordRemedies {
		return
	}
	if e.Owned && e.Fields[i].Name == e.Parent {
		op := crm.Op{Kind: crm.OpDelete, Entity: e.ID, Record: r.ID, BaseVersion: crm.Version{Timeline: uint32(x.m.Timeline)}}
		c.Remedies = append(c.Remedies, Remedy{Action: "delete", Record: r, Ops: []crm.Op{op}})
	} else if remedy, ok := x.unlinkRemedy(r, e.Fields[i]); ok {
		c.Remedies = append(c.Remedies, remedy)
	}
}

// deletedChain returns the tombstone r, preceded by the deleted ancestors that must be restored with it,
// outermost first.
func deletedChain(d *decider, r *crm.Record) ([]*crm.Record, error) {
	for chain := []*crm.Record{r}; ; {
		e := d.Schema().EntityByID(chain[0].Entity)
		f := e.Field(e.Parent)
		if f == nil {
			return chain, nil
		}
		target, id := d.Schema().Entity(f.Target), chain[0].Value(f.ID).Link()
		if id.IsZero() || slices.ContainsFunc(chain, func(other *crm.Record) bool { return other.Ref() == target.Ref(id) }) {
			return chain, nil
		}
		parent, err := d.record(target.ID, id)
		if parent == nil || err != nil || !isRestorable(parent) {
			return chain, err
		}
		chain = slices.Insert(chain, 0, parent)
	}
}

// restoreOps returns the ops that restore a deletedChain.
func restoreOps(d *decider, chain []*crm.Record) (ops []crm.Op) {
	for _, r := range chain {
		ops = append(ops, d.restoreOp(&crm.Op{Entity: r.Entity, Record: r.ID}))
	}
	return ops
}
