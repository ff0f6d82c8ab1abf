package store

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A VisibilityChange describes how a change to a record affects what a Reader's user can see.
type VisibilityChange uint8

// The visibility changes.
const (
	NotVisible        VisibilityChange = iota // not visible before or after the change
	Visible                                   // visible now
	NoLongerVisible                           // visible before the change, but not now
	VisibilityUnknown                         // no longer on this node, and may have been visible before
	ScopeChanged                              // the change affects the visibility of other records
)

// VisibilityChange reports how a change, and those that have followed it, affect what r's user can see. The record may
// no longer be on this node.
func (r *Reader) VisibilityChange(c crm.Change) (VisibilityChange, error) {
	e, id := c.Entity, c.Record
	if r.scope == nil {
		return Visible, nil
	}
	current, err := r.unrestrictedReader.SharedRecord(e, id)
	switch {
	case err != nil:
		return NotVisible, err
	case current != nil && r.scope.DependsOn(current):
		return ScopeChanged, nil
	case r.Schema().EntityByID(e) == nil:
		return NotVisible, nil
	case current == nil && r.ShowsAll(e):
		return NoLongerVisible, nil
	case current == nil:
		return VisibilityUnknown, nil
	}
	canSee := func(rec *crm.Record) (bool, error) {
		return r.scope.CanRead(access.Row{Entity: e, ID: id, Territory: rec.Territory, Value: rec.Value})
	}
	if ok, err := canSee(current); ok || err != nil {
		return Visible, err
	}
	history, err := r.unrestrictedReader.HistoryUpTo(current, maxUnreportedChanges)
	if err != nil {
		return NotVisible, err
	}
	version := current
	for _, replaced := range history {
		if version, err = r.unrestrictedReader.previousVersion(version, replaced, map[crm.RecordRef]bool{}); err != nil {
			return NotVisible, err
		}
		if ok, err := canSee(version); ok || err != nil {
			return NoLongerVisible, err
		}
		if version.Stamp.Rev < c.Rev {
			break
		}
	}
	return NotVisible, nil
}

// maxUnreportedChanges is how often a record may change before VisibilityChange is called for the first of the changes.
const maxUnreportedChanges = 16

// previousVersion returns the record as it was before its last change, given the parts that this replaced.
// visited holds the descendants that led to it, because parent links may form a cycle.
func (r *Reader) previousVersion(current, replaced *crm.Record, visited map[crm.RecordRef]bool) (*crm.Record, error) {
	visited[current.Ref()] = true
	previous := current.BeforeLastChange(replaced)
	if current.Entered != current.Stamp.Rev {
		return previous, nil
	}
	e := r.Schema().EntityByID(current.Entity) // the last change moved the record here, so find its previous territory
	if f := e.Field(field.Territory); f != nil && !previous.Value(f.ID).IsNull() {
		t, ok, err := r.TerritoryByCode(previous.Value(f.ID).Str())
		if ok {
			previous.Territory = t
		}
		return previous, err
	}
	if f := e.Field(e.Parent); f != nil && !previous.Value(f.ID).IsNull() {
		parent, err := r.Record(r.Schema().Entity(f.Target).ID, previous.Value(f.ID).Link())
		if parent == nil || err != nil {
			return previous, err
		}
		if parent.Stamp.Rev == current.Stamp.Rev && !visited[parent.Ref()] {
			history, err := r.HistoryUpTo(parent, 1)
			if len(history) > 0 && err == nil {
				parent, err = r.previousVersion(parent, history[0], visited)
			}
			if err != nil {
				return nil, err
			}
		}
		previous.Territory = parent.Territory
	}
	return previous, nil
}
