package crm

import "fmt"

// What a Mutation may hold besides being at most MaxMutation long. A branch tells
// its author; a Mutation of a node that does not ask is rejected when it is
// decided, so that it takes its Seq like any other.
const (
	MaxName    = 255     // bytes of the actor, which every value that it sets keeps, and of the intent
	MaxOps     = 1000    // ops, and guards
	MaxMember  = 255     // bytes of an element of a set
	MaxMembers = 4096    // elements of a set that an edit adds to
	MaxNotes   = 4 << 20 // bytes that it adds to the attention list, give or take one op's
)

// named returns m with an actor and an intent that fit, as the notes about it and
// the values that it sets carry them.
func (m *Mutation) named() *Mutation {
	if len(m.Actor) <= MaxName && len(m.Intent) <= MaxName {
		return m
	}
	short := *m
	short.Actor, short.Intent = truncate(m.Actor, MaxName), truncate(m.Intent, MaxName)
	return &short
}

// checkBounds judges what does not depend on any record.
func (d *decider) checkBounds(m *Mutation) error {
	for _, b := range []struct {
		item      string
		size, max int
	}{{"actor", len(m.Actor), MaxName}, {"intent", len(m.Intent), MaxName}, {"ops", len(m.Ops), MaxOps}, {"guards", len(m.Guards), MaxOps}} {
		if b.size > b.max {
			return reject(CodeTooLarge, b.item, "%d is too much; at most %d fit", b.size, b.max)
		}
	}
	for i := range m.Ops {
		for _, c := range m.Ops[i].Cells {
			for _, e := range c.Value.set {
				if len(e) > MaxMember {
					return reject(CodeTooLarge, clip(e), "an element of a set takes %d bytes; at most %d fit", len(e), MaxMember)
				}
			}
		}
	}
	return nil
}

// checkMembers judges a set that grew from one size to another.
func (d *decider) checkMembers(f *Field, from, to int) error {
	if to <= max(from, MaxMembers) {
		return nil
	}
	return reject(CodeTooLarge, f.Name, "the set would have %d elements; at most %d fit", to, MaxMembers)
}

// checkNotes is asked before each value: an edit of a few bytes that meets one that
// its author had not seen leaves a note with both.
func (d *decider) checkNotes() error {
	if d.noted <= MaxNotes {
		return nil
	}
	return reject(CodeTooLarge, fmt.Sprintf("edit %d", d.m.Seq), "it meets too many edits that its author had not seen; look at the records again and make it in parts")
}
