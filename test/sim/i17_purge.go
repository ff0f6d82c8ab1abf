package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// purgedGone is I17: once a replica's proof that it has purged a territory is
// decided, none of its files, free pages and all, holds a text that an edit put
// only into records that the node may not hold. It is the files that are
// searched, byte by byte. What is found may be left of an earlier purge than the
// last one; what is not may have been there until something else took its page.
func purgedGone(h *History) error {
	return each(h.Purges, func(p Purge) error { return p.clean(h) })
}

func purgedGoneLast(h *History) error {
	return last(h.Purges, func(p Purge) error { return p.clean(h) })
}

func (p Purge) clean(h *History) error {
	for _, e := range p.Found {
		if !p.May[e] {
			return fmt.Errorf("%s has proven its purges, and %s %q is in its %s: edit %d wrote it into %s, and it may hold nothing that has it",
				h.name(p.Disk), when(p.At), e.Canary(), strings.Join(p.In[e], " and "), e, h.targets(e))
		}
	}
	return nil
}

// reaches reports whether an op of an edit concerns one of the records that a node holds at
// rev. That is the record that the op names, or any record of the entity into which a merge
// has put the edit's text: the text stays in that record's history when the merge is undone.
// A record that is merged counts as held if its survivor is.
func (t *Timeline) reaches(e EditID, op crm.Op, rev crm.Rev, held map[store.RecordKey]*crm.Record) bool {
	holder := func(k store.RecordKey) *crm.Record {
		if kept := t.standsFor(crm.Op{Entity: k.Entity, Record: k.ID}, rev); !kept.IsZero() {
			k.ID = kept
		}
		return held[k]
	}
	if holder(recordOf(op)) != nil {
		return true
	}
	for line, upto := t, rev; line != nil; line, upto = line.parent, line.Begin {
		for _, k := range line.keys[op.Entity] {
			if r := holder(k); r != nil && !r.Merged() && slices.ContainsFunc(line.States[k], func(r *crm.Record) bool { return r.Stamp.Rev <= upto && hasText(r, e.Canary()) }) {
				return true
			}
		}
	}
	return false
}

func hasText(r *crm.Record, text string) bool {
	return slices.ContainsFunc(r.Cells, func(c crm.Cell) bool { return c.Value.Str() == text })
}

// targets names the records that an edit was to change.
func (h *History) targets(e EditID) string {
	var out []string
	for _, op := range h.Edit(e).Ops {
		out = append(out, recordOf(op).String())
	}
	return strings.Join(out, " and ")
}
