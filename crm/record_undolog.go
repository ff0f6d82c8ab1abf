package crm

import (
	"fmt"
	"slices"
	"strings"
)

// An EditID identifies a mutation. The zero value identifies none.
type EditID struct {
	Node NodeID
	Seq  Seq
}

// Edit returns the mutation that made the stamp.
func (s Stamp) Edit() EditID { return EditID{s.Node, s.Seq} }

// FieldUndone is the system cell that lists the changes of a record that were undone, so that a second undo
// of the same change has no effect. Its value is an [UndoLog].
const FieldUndone FieldID = 8

// FieldRestored is the system cell that marks the last restore or unmerge of a record, which changes no
// other cell. Its value is the number of the node that made the edit.
const FieldRestored FieldID = 9

// maxUndoLog is the number of changes that an UndoLog keeps.
const maxUndoLog = 256

// An UndoLog lists undone changes, oldest first, as "node.seq.field" separated by spaces. Field 0 stands
// for a change of the whole record: its creation, deletion, restore or merge.
type UndoLog string

// UndoLog returns the changes of r that were undone.
func (r *Record) UndoLog() UndoLog { return UndoLog(r.Value(FieldUndone).Str()) }

// Has reports whether the edit's change of field f is in the log.
func (l UndoLog) Has(edit EditID, f FieldID) bool {
	return l != "" && slices.Contains(strings.Fields(string(l)), undoLogEntry(edit, f))
}

// IsFull reports whether the log may have dropped changes.
func (l UndoLog) IsFull() bool { return strings.Count(string(l), " ") >= maxUndoLog-1 }

// With returns the log with the edit's change of field f added. A full log drops its oldest change.
func (l UndoLog) With(edit EditID, f FieldID) UndoLog {
	if l.Has(edit, f) {
		return l
	}
	entries := append(strings.Fields(string(l)), undoLogEntry(edit, f))
	return UndoLog(strings.Join(entries[max(0, len(entries)-maxUndoLog):], " "))
}

func undoLogEntry(edit EditID, f FieldID) string {
	return fmt.Sprintf("%d.%d.%d", edit.Node, edit.Seq, f)
}
