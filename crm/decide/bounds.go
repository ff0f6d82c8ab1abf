package decide

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// withShortNames returns m with an actor and an intent that fit, as the notes about it and
// the values that it sets carry them.
func withShortNames(m *crm.Mutation) *crm.Mutation {
	if len(m.Actor) <= crm.MaxName && len(m.Intent) <= crm.MaxName {
		return m
	}
	short := *m
	short.Actor, short.Intent = crm.Truncate(m.Actor, crm.MaxName), crm.Truncate(m.Intent, crm.MaxName)
	return &short
}

// checkBounds judges what does not depend on any record.
func (d *decider) checkBounds(m *crm.Mutation) error {
	for _, b := range []struct {
		item      string
		size, max int
	}{{"actor", len(m.Actor), crm.MaxName}, {"intent", len(m.Intent), crm.MaxName}, {"ops", len(m.Ops), crm.MaxOps}, {"guards", len(m.Guards), crm.MaxOps}} {
		if b.size > b.max {
			return reject(crm.CodeTooLarge, b.item, "%d is too much; at most %d fit", b.size, b.max)
		}
	}
	for i := range m.Ops {
		for _, c := range m.Ops[i].Cells {
			for _, e := range c.Value.Set() {
				if len(e) > crm.MaxMember {
					return reject(crm.CodeTooLarge, crm.Clip(e), "an element of a set takes %d bytes; at most %d fit", len(e), crm.MaxMember)
				}
			}
		}
	}
	return nil
}

// checkMembers judges a set that grew from one size to another.
func (d *decider) checkMembers(f *crm.Field, from, to int) error {
	if to <= max(from, crm.MaxMembers) {
		return nil
	}
	return reject(crm.CodeTooLarge, f.Name, "the set would have %d elements; at most %d fit", to, crm.MaxMembers)
}

// checkNotes is asked before each value: an edit of a few bytes that meets one that
// its author had not seen leaves a note with both.
func (d *decider) checkNotes() error {
	if d.noted <= crm.MaxNotes {
		return nil
	}
	return reject(crm.CodeTooLarge, fmt.Sprintf("edit %d", d.m.Seq), "it meets too many edits that its author had not seen; look at the records again and make it in parts")
}
