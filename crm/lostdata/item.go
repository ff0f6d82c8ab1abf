package lostdata

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// An Item is what an administrator confirms as a whole: a record, or a document with its lines.
type Item struct {
	ID      string // a hash of everything that confirming the item does
	Branch  Branch // the branch with the latest copy
	Changes []*Change
	Edits   []*Edit // rejected edits that need the item's records, oldest first
	Refusal string  // why the item cannot be recovered; "" if it can
}

// An Action says what a change does to its record.
type Action string

// The actions.
const (
	Create  Action = "create"
	Update  Action = "update"
	Delete  Action = "delete"
	Restore Action = "restore" // restores a deleted record, and updates it
)

// A Change recovers one record.
type Change struct {
	Action   Action // "" if the copy was refused before it was compared
	Entity   string
	Record   crm.RecordID
	Title    string
	Stamp    crm.Stamp // the last change of the copy, as the branch reports it
	Fields   []Value
	Conflict bool     // for a deletion: the record was edited since the restore
	Skipped  []string // values that cannot be recovered, as "field: reason"

	source     *saved
	base       crm.Version // of the current record
	incomplete bool        // the record cannot be created without a skipped value
}

// A Value is the change of one field.
type Value struct {
	Field          *crm.Field
	Saved, Current crm.Value
	Conflict       bool // Current was entered since the restore
}

// rev returns the revision at which the change happened in the abandoned timeline.
func (c *Change) rev() crm.Rev {
	if c.Action == Create {
		return c.source.created().Rev
	}
	return c.Stamp.Rev
}

func (item *Item) hash() string {
	h := sha256.New()
	fmt.Fprintf(h, "%q", item.Refusal)
	for _, c := range item.Changes {
		fmt.Fprintf(h, "\n%s %q %s %t %q", c.Action, c.Entity, c.Record, c.Conflict, c.Skipped)
		for _, v := range c.Fields {
			fmt.Fprintf(h, " %d %x %x %t", v.Field.ID, crm.AppendValue(nil, v.Saved), crm.AppendValue(nil, v.Current), v.Conflict)
		}
	}
	for _, e := range item.Edits {
		fmt.Fprintf(h, "\n%s", e.Review.ID)
	}
	return fmt.Sprintf("%.12x", h.Sum(nil))
}

// ListID returns a hash of the items that can be recovered, or "" if there are none.
func ListID(items []*Item) string {
	var ids []string
	for _, item := range items {
		if item.Refusal == "" {
			ids = append(ids, item.ID)
		}
	}
	if len(ids) == 0 {
		return ""
	}
	slices.Sort(ids)
	return fmt.Sprintf("%.12x", sha256.Sum256(fmt.Append(nil, ids)))
}

// HasConflict reports whether a part of the item would overwrite an edit made since the restore.
func (item *Item) HasConflict() bool {
	return slices.ContainsFunc(item.Changes, func(c *Change) bool {
		return c.Conflict || slices.ContainsFunc(c.Fields, func(v Value) bool { return v.Conflict })
	})
}

// Intent returns the intent for the item's ops. An imported document is imported again, so that it keeps its mark and its
// total, and gets no taxes or prices that it did not have.
func (item *Item) Intent() string {
	if c := item.Changes[0]; c.Action == Create && c.source.e.Row(c.source.Record).Value(field.Imported).Bool() &&
		c.source.e.Field(field.ImportedTotal) != nil {
		return crm.IntentRecoverImport
	}
	return crm.IntentRecover
}

// Ops returns the ops that recover the item. They omit the conflicts unless overwrite is set. An op for a record
// that did not exist has no base version.
func (item *Item) Ops(overwrite bool) (out []crm.Op) {
	for _, c := range item.Changes {
		add := func(kind crm.OpKind, cells ...crm.Input) {
			out = append(out, crm.Op{Kind: kind, Entity: c.source.Entity, Record: c.Record, BaseVersion: c.base, Cells: cells})
		}
		switch {
		case c.Action == Delete && (overwrite || !c.Conflict):
			add(crm.OpDelete)
		case c.Action == Restore:
			add(crm.OpRestore)
		}
		var cells []crm.Input
		for _, v := range c.Fields {
			if v.Conflict && !overwrite {
				continue
			}
			for _, state := range statesBetween(v.Field, v.Current.Str(), v.Saved.Str()) {
				add(crm.OpPatch, crm.Input{Field: v.Field.ID, Value: crm.ChoiceValue(state)})
			}
			cells = append(cells, crm.Input{Field: v.Field.ID, Value: v.Saved})
		}
		if c.Action == Create {
			add(crm.OpCreate, cells...)
		} else if len(cells) > 0 {
			add(crm.OpPatch, cells...)
		}
	}
	return out
}

// statesBetween returns the fewest states through which a field with transitions can move from one value to
// another, without both. It returns none if there is no such path.
func statesBetween(f *crm.Field, from, to string) []string {
	if f.ConflictPolicy() != crm.Transition {
		return nil
	}
	visited := map[string]bool{from: true}
	for paths := [][]string{{from}}; len(paths) > 0; paths = paths[1:] {
		path := paths[0]
		last := path[len(path)-1]
		if f.AllowsTransition(last, to) {
			return path[1:]
		}
		for _, move := range f.Moves {
			if move[0] == last && !visited[move[1]] {
				visited[move[1]], paths = true, append(paths, append(slices.Clone(path), move[1]))
			}
		}
	}
	return nil
}

// Split divides the ops of an item into batches of at most maxOps ops and maxBytes encoded bytes. If there are
// several, a document is issued or voided by the last one, after its lines are written.
func Split(schema *crm.Schema, ops []crm.Op, maxOps, maxBytes int) (out [][]crm.Op) {
	size := func(ops ...crm.Op) int { return len(crm.AppendMutation(nil, &crm.Mutation{Ops: ops})) }
	if len(ops) <= maxOps && size(ops...) <= maxBytes {
		return [][]crm.Op{ops}
	}
	ops = slices.Clone(ops)
	status := schema.EntityByID(ops[0].Entity).Field(field.Status)
	locks := func(in crm.Input) bool {
		return status != nil && in.Field == status.ID && (in.Value.Str() == "issued" || in.Value.Str() == "void")
	}
	for i, op := range slices.Clone(ops) {
		if j := slices.IndexFunc(op.Cells, locks); j >= 0 && op.Ref() == ops[0].Ref() {
			ops[i].Cells = slices.Delete(slices.Clone(op.Cells), j, j+1)
			op.Kind, op.Cells = crm.OpPatch, op.Cells[j:j+1]
			ops = append(ops, op)
		}
	}
	room := 0
	for _, op := range ops {
		if len(out) == 0 || size(op) > room || len(out[len(out)-1]) == maxOps {
			out, room = append(out, nil), maxBytes
		}
		out[len(out)-1], room = append(out[len(out)-1], op), room-size(op)
	}
	return out
}
