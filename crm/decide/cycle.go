package decide

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// invariantCycle is the invariant that no record is its own ancestor.
const invariantCycle = "cycle"

// isHierarchy reports whether e's field f must be checked for cycles. That is true for a link from e to e that
// does not allow cycles, and for a parent link if the chain of parent entities leads back to e.
func isHierarchy(s *crm.Schema, e *crm.Entity, f *crm.Field) bool {
	if f.Kind != crm.Link || f.Name != e.Parent {
		return f.Kind == crm.Link && f.Target == e.Name && !f.AllowCycles
	}
	for range s.Entities {
		target := s.Entity(f.Target)
		if f = target.Field(target.Parent); target == e || f == nil {
			return target == e
		}
	}
	return false
}

// checkCycles checks the hierarchy links of r that the mutation changed or restored.
func (x *structureCheck) checkCycles(e *crm.Entity, before, r *crm.Record) error {
	for _, f := range e.Fields {
		if !isHierarchy(x.Schema(), e, f) {
			continue
		}
		c := r.Cell(f.ID)
		if c == nil || c.Stamp.Derived() || before != nil && !before.Deleted && before.Value(f.ID).Equal(c.Value) {
			continue
		}
		linkOf := func(*crm.Record) *crm.Field { return f }
		if f.Name == e.Parent {
			linkOf = x.parentField
		}
		cycle, err := x.cycleThrough(r, linkOf, before == nil)
		if err != nil {
			return err
		}
		isReported := func(c Collision) bool { return c.Invariant == invariantCycle && slices.Contains(cycle, c.Subject) }
		if cycle != nil && !slices.ContainsFunc(x.collisions, isReported) {
			x.collisions = append(x.collisions, x.newCycle(cycle, linkOf))
		}
	}
	return nil
}

// cycleThrough returns the live records on the path of links from r back to r, or nil if there is no such path.
// If r is new, the search stops at the first record that the mutation did not write. That is safe because only a
// written record can link to a new one, and every written record is checked too. It keeps the time to import a
// deep hierarchy linear.
func (x *structureCheck) cycleThrough(r *crm.Record, linkOf func(*crm.Record) *crm.Field, isNew bool) ([]*crm.Record, error) {
	visited := map[crm.RecordRef]bool{}
	for path := []*crm.Record{r}; ; {
		last := path[len(path)-1]
		if f := linkOf(last); isNew && x.working[x.Schema().Entity(f.Target).Ref(last.Value(f.ID).Link())] == nil {
			return nil, nil
		}
		next, err := x.target(last, linkOf(last))
		switch {
		case next == nil || err != nil || next.Deleted || visited[next.Ref()]:
			return nil, err
		case next.Ref() == r.Ref():
			return path, nil
		}
		visited[next.Ref()], path = true, append(path, next)
	}
}

func (x *structureCheck) newCycle(cycle []*crm.Record, linkOf func(*crm.Record) *crm.Field) Collision {
	r := cycle[0]
	e, f := x.Schema().EntityByID(r.Entity), linkOf(r)
	c := Collision{
		Invariant: invariantCycle,
		Subject:   r,
		Related:   cycle[1:min(len(cycle), maxRelated)],
		Refusal: fmt.Sprintf("the %s field would form a cycle, in which a record is its own ancestor; "+
			"choose another record, or first clear the link that leads back", f.Label),
		Message: fmt.Sprintf("Edits at different sites formed a cycle: the %s field of %s leads back to that record. "+
			"Clear one of the links", f.Label, e.TitleOf(r)),
	}
	if (e.ID >= crm.FirstCustomEntity || f.ID >= crm.FirstCustomField) && f.Name != e.Parent {
		c.Refusal += ". If the field is not a hierarchy, an administrator can set allow_cycles on it"
	}
	for _, member := range cycle[:min(len(cycle), maxRecordRemedies)] {
		if remedy, ok := x.unlinkRemedy(member, linkOf(member)); ok {
			c.Remedies = append(c.Remedies, remedy)
		}
	}
	return c
}
