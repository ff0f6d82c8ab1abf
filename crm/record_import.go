package crm

import (
	"fmt"
	"slices"
	"strings"
)

// The system cells that imports leave in a record. See design note 0022.
const (
	// FieldSourceTime holds the time at which another system last changed the record, or Null if that is unknown. Its
	// stamp is that of the last migration edit. An op of a migration or an undo gives the time as FieldUpdatedAt.
	FieldSourceTime FieldID = 12
	// FieldSourceEdits lists the earlier migration edits whose values the record still has, as "node.seq" separated
	// by spaces. The list ends with heldMark if the last migration edit was applied from a review item.
	FieldSourceEdits FieldID = 13
	// FieldImportUndone has the stamp of the undo that deleted the record.
	FieldImportUndone FieldID = 14
)

const heldMark = "held"

// IsImportCell reports whether f is one of the system cells that imports leave. They hold no field's value.
func IsImportCell(f FieldID) bool { return f >= FieldSourceTime && f <= FieldImportUndone }

// SourceTime returns the value of [FieldSourceTime].
func (r *Record) SourceTime() Value { return r.Value(FieldSourceTime) }

// IsMigrated reports whether a migration made the edit s, which is the stamp of r or of one of its cells.
func (r *Record) IsMigrated(s Stamp) bool {
	last := r.Cell(FieldSourceTime)
	if last == nil || s.Derived() {
		return false
	}
	return last.Stamp.Edit() == s.Edit() || slices.Contains(strings.Fields(r.Value(FieldSourceEdits).Str()), sourceEdit(s))
}

// MigrationWasHeld reports whether r's last migration edit was applied from a review item. Its actor is then the reviewer,
// and not the user who imported the file.
func (r *Record) MigrationWasHeld() bool {
	return strings.HasSuffix(r.Value(FieldSourceEdits).Str(), heldMark)
}

func sourceEdit(s Stamp) string { return fmt.Sprintf("%d.%d", s.Node, s.Seq) }

// ChangedAt returns the time of a cell's value: the source time if a migration set it, which may be Null, and otherwise
// the time of its edit.
func (r *Record) ChangedAt(c *Cell) Value {
	if r.IsMigrated(c.Stamp) {
		return r.SourceTime()
	}
	return InstantMillis(c.Stamp.HLC.Millis())
}

// MarkMigrated records that a migration made r's last edit, and sets the source time, which may be Null.
// wasHeld is the result of [Record.MigrationWasHeld].
func (r *Record) MarkMigrated(sourceTime Value, wasHeld bool) {
	var earlier []string
	for i := range r.Cells {
		if c := &r.Cells[i]; !IsImportCell(c.Field) && c.Stamp.Edit() != r.Stamp.Edit() && r.IsMigrated(c.Stamp) {
			earlier = append(earlier, sourceEdit(c.Stamp))
		}
	}
	slices.Sort(earlier)
	if wasHeld {
		earlier = append(earlier, heldMark)
	}
	if list := strings.Join(slices.Compact(earlier), " "); list != r.Value(FieldSourceEdits).Str() {
		r.SetCell(Cell{Field: FieldSourceEdits, Value: TextValue(list), Stamp: r.Stamp})
	}
	r.SetCell(Cell{Field: FieldSourceTime, Value: sourceTime, Stamp: r.Stamp})
}

// ImportUndone reports whether r is a tombstone that the undo of an import left. A create op replaces such a record as
// if it had never existed. r may be nil.
func (r *Record) ImportUndone() bool {
	if r == nil || !r.Deleted || r.Erased() {
		return false
	}
	c := r.Cell(FieldImportUndone)
	return c != nil && c.Stamp.Edit() == r.Stamp.Edit()
}

// Replaces reports whether r was created again after old, an earlier record with its ID; see [Record.ImportUndone].
func (r *Record) Replaces(old *Record) bool {
	was, now := old.Cell(FieldCreatedAt), r.Cell(FieldCreatedAt)
	return was != nil && now != nil && was.Stamp.Edit() != now.Stamp.Edit()
}
