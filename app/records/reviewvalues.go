package records

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/history"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A dispute is a review item with the current state of its record.
type dispute struct {
	entries []*crm.Record // oldest first
	entity  *crm.Entity   // nil: the item is about no record
	record  *crm.Record   // nil: the caller cannot read it, or it does not exist
	field   *crm.Field    // nil: the item is about a whole edit

	current *api.ReviewValue  // nil unless there is a field and a live record
	others  []api.ReviewValue // the other values of the field, latest first
	edited  bool              // current is none of the disputed values, nor an earlier one that an undo restored
}

// holdsEdits reports whether dismissing the item discards edits.
func (d *dispute) holdsEdits() bool {
	kind := kindOfEntry(d.entries[0])
	return kind == "parked" || kind == "rejected"
}

// checkDiscard returns an error if the item holds an edit that the caller may not discard.
func (d *dispute) checkDiscard(rd *app.Reader) error {
	if !d.holdsEdits() {
		return nil
	}
	for _, entry := range d.entries {
		if err := rd.PrecheckOps([]crm.Op{closingOp(rd, entry, "dismiss")}); err != nil {
			return err
		}
	}
	return nil
}

// ReviewValuesInput is the input of ListReviewValues.
type ReviewValuesInput struct {
	app.ByID
	Paging
}

// ListReviewValues returns a page of an item's values other than the current one, latest first.
func ListReviewValues(rd *app.Reader, in ReviewValuesInput) (out api.ReviewValueList, err error) {
	d, err := (&reviewQueue{Reader: rd}).disputeByID(in.ID)
	if err != nil {
		return out, err
	}
	if d.record != nil {
		rd.DiscloseRefs(d.record.Ref())
	}
	rd.DiscloseRefs(newest(d.entries).Ref())
	start := slices.IndexFunc(d.others, func(v api.ReviewValue) bool { return v.ID == in.Cursor }) + 1
	if start == 0 && in.Cursor != "" {
		return out, invalidReviewCursor()
	}
	values := d.others[start:]
	if n := (query.List{Limit: in.Limit}).PageSize(); len(values) > n {
		values, out.Next = values[:n], values[n-1].ID
	}
	out.Items = make([]api.ReviewValue, len(values))
	for i := range values {
		out.Items[i] = *redactValue(&values[i])
	}
	return out, nil
}

// entriesUpTo returns the entry with the ID and the earlier entries of its item. Whoever names that entry has not seen
// the later ones.
func entriesUpTo(rd *app.Reader, id crm.RecordID) ([]*crm.Record, error) {
	_, named, err := app.LiveRecord(rd.Reader, "review", id)
	if err != nil {
		return nil, err
	}
	entries, err := crm.DisputeEntries(rd.Reader, named)
	rd.RecordsScanned += len(entries)
	return slices.DeleteFunc(entries, func(entry *crm.Record) bool { return crm.CompareEntries(entry, named) > 0 }), err
}

func (q *reviewQueue) disputeByID(id crm.RecordID) (*dispute, error) {
	entries, err := entriesUpTo(q.Reader, id)
	if err != nil {
		return nil, err
	}
	return q.dispute(entries)
}

func (q *reviewQueue) dispute(entries []*crm.Record) (d *dispute, err error) {
	e, id := subjectOf(q.Reader, shownEntry(entries))
	d = &dispute{entries: entries, entity: e}
	if err := q.loadSites(); e == nil || err != nil {
		return d, err
	}
	if d.record, err = app.Survivor(q.Reader.Reader, e, id); err != nil {
		return nil, err
	}
	if d.field = e.Field(newest(entries).Value(crm.ReviewField).Str()); d.field == nil {
		return d, nil
	}
	restored, err := d.restoredStamps(q.Reader)
	if err != nil {
		return nil, err
	}
	for _, entry := range slices.Backward(entries) {
		for _, f := range []crm.FieldID{crm.ReviewLost, crm.ReviewKept} {
			if side := parseConflictSide(entry.Value(f).Str()); side != nil {
				if s, ok := restored[digestOf(side.Actor, cmp.Or(side.At, new(time.Time)).UnixMilli())]; ok {
					side.Actor, side.Node, side.At = s.Actor, s.Node, new(s.HLC.Time())
				}
				d.others = append(d.others, q.value(*side))
			}
		}
	}
	slices.SortStableFunc(d.others, latestValueFirst)
	listed := map[string]bool{}
	if d.record != nil && !d.record.Deleted {
		if err := q.setCurrent(d); err != nil {
			return nil, err
		}
		listed[d.current.ID] = true
	}
	d.others = slices.DeleteFunc(d.others, func(v api.ReviewValue) bool {
		repeated := listed[v.ID]
		listed[v.ID] = true
		return repeated
	})
	return d, nil
}

// restoredStamps maps each undo of the field, by the digest of its actor and time, to the edit whose value it brought back.
func (d *dispute) restoredStamps(rd *app.Reader) (map[string]crm.Stamp, error) {
	if d.record == nil {
		return nil, nil
	}
	unscoped := rd.Unscoped()
	state, err := unscoped.Record(d.record.Entity, d.record.ID)
	if err != nil || state.UndoLog() == "" {
		return nil, err
	}
	past, err := unscoped.History(state)
	out, undos := map[string]crm.Stamp{}, map[crm.Stamp][]crm.Cell{} // the cells of the undos, by their original stamp
	for ; state.Cell(d.field.ID) != nil; state, past = state.BeforeLastChange(past[0]), past[1:] {
		cell := state.Cell(d.field.ID)
		for _, undo := range undos[cell.Stamp] {
			if undo.Value.Equal(cell.Value) { // otherwise it brought back the losing value of a conflict
				out[digestOf(undo.Stamp.Actor, undo.Stamp.HLC.Millis())] = cell.Stamp
			}
		}
		if len(past) == 0 {
			break
		}
		if log := state.Cell(crm.FieldUndone); log != nil && log.Stamp.Rev >= cell.Stamp.Rev && cell.Stamp == state.Stamp {
			original := history.WithOriginalStamps(state, past).Cell(d.field.ID).Stamp
			undos[original] = append(undos[original], *cell)
		}
	}
	return out, err
}

func latestValueFirst(a, b api.ReviewValue) int { return b.At.Compare(a.At) }

// setCurrent reads the field's value. It attributes the value to the edit that entered it, not to an undo that
// brought it back.
func (q *reviewQueue) setCurrent(d *dispute) error {
	rec, err := withOriginalStamps(q.Reader, d.record.Ref())
	if err != nil {
		return err
	}
	cell := cmp.Or(rec.Cell(d.field.ID), new(crm.Cell))
	raw, err := d.field.Display(cell.Value).MarshalJSON()
	if err != nil {
		return err
	}
	side := crm.Side{Value: raw, Actor: cell.Stamp.Actor, Node: cell.Stamp.Node}
	if cell.Stamp.HLC != 0 {
		side.At = new(cell.Stamp.HLC.Time())
	}
	current := q.value(side)
	i := slices.IndexFunc(d.others, func(v api.ReviewValue) bool { return v.ID == current.ID })
	if i < 0 { // the history may be incomplete
		i = slices.IndexFunc(d.others, func(v api.ReviewValue) bool { return slices.Equal(v.Value, current.Value) })
	}
	if i >= 0 {
		current = d.others[i]
	}
	wasRestored := cell.Stamp != cmp.Or(d.record.Cell(d.field.ID), cell).Stamp
	isOlder := wasRestored && cell.Stamp.Rev < d.entries[0].Cell(crm.FieldCreatedAt).Stamp.Rev
	d.current, d.edited = &current, i < 0 && !isOlder && !newest(d.entries).Value(crm.ReviewKept).IsNull()
	return nil
}

// value converts a side. Its ID omits the time, which the masters may correct.
func (q *reviewQueue) value(s crm.Side) api.ReviewValue {
	raw, _ := json.Marshal(s.Value) // the JSON is valid, and this gives equal values the same escapes
	v := api.ReviewValue{ID: digestOf(string(raw), s.Actor, s.Node), Value: raw, Actor: s.Actor, Site: q.sites[s.Node]}
	if s.At != nil {
		v.At = *s.At
	}
	return v
}

func digestOf(parts ...any) string {
	sum := sha256.Sum256(fmt.Appendln(nil, parts...))
	return hex.EncodeToString(sum[:8])
}

func redactValue(v *api.ReviewValue) *api.ReviewValue {
	if v == nil {
		return nil
	}
	out := *v
	out.Value = app.Redact(v.Value)
	return &out
}

// maxItemValues limits the values in [api.ReviewItem.Others].
const maxItemValues = 5

// addValues fills in the item's current value, and the latest other value of each author.
func (d *dispute) addValues(item *api.ReviewItem) {
	item.Current, item.Edited, item.OtherCount = redactValue(d.current), d.edited, len(d.others)
	for _, v := range d.others {
		sameAuthor := func(o api.ReviewValue) bool { return o.Actor == v.Actor && o.Site == v.Site }
		if len(item.Others) < maxItemValues && !slices.ContainsFunc(item.Others, sameAuthor) {
			item.Others = append(item.Others, *redactValue(&v))
		}
	}
}

// valueOps returns the ops that write a value to the disputed field.
func (d *dispute) valueOps(rd *app.Reader, raw json.RawMessage) ([]crm.Op, error) {
	_, id := subjectOf(rd, newest(d.entries))
	e, rec, err := app.LiveRecord(rd.Reader, d.entity.Name, id)
	if err != nil {
		return nil, err
	}
	cells, err := app.ParseFields(e, api.Fields{d.field.Name: raw})
	return []crm.Op{{Kind: crm.OpPatch, Entity: e.ID, Record: rec.ID, BaseVersion: rd.Version(rec), Cells: cells}}, err
}

// closingEdits returns the edits that apply ops and close the entries that the caller may close. Held edits are
// discarded together or not at all. The first edit has the ops and the newest entries, so nothing closes if the ops are
// refused. decision is "" if there is no undo.
func (d *dispute) closingEdits(rd *app.Reader, action, decision string, ops []crm.Op) ([]crm.Request, error) {
	if action == "dismiss" {
		if err := d.checkDiscard(rd); err != nil {
			return nil, err
		}
	}
	var closing []crm.Op
	for _, entry := range slices.Backward(d.entries) {
		op := closingOp(rd, entry, action)
		if decision != "" {
			op.Cells = append(op.Cells, crm.Input{Field: crm.ReviewDecision, Value: crm.TextValue(decision)})
		}
		if err := rd.PrecheckOps(append(slices.Clip(ops), op)); err == nil {
			closing = append(closing, op)
		} else if closing == nil || crm.CodeOf(err) != crm.CodeForbidden {
			return nil, err
		}
	}
	edits := splitEdit("review."+action, ops, closing)
	for i, op := range closing {
		ed := &edits[i/maxClosingOps]
		ed.Guards = append(ed.Guards, openGuard(op.Record))
	}
	return edits, nil
}

// splitEdit spreads entryOps over as many edits as they need. The first edit starts with ops.
func splitEdit(intent string, ops, entryOps []crm.Op) (edits []crm.Request) {
	for chunk := range slices.Chunk(entryOps, maxClosingOps) {
		edits, ops = append(edits, crm.Request{Intent: intent, Ops: slices.Concat(ops, chunk)}), nil
	}
	return edits
}

func openGuard(entry crm.RecordID) crm.Guard {
	return crm.Guard{Kind: crm.GuardEquals, Entity: crm.EntityReview, Record: entry, Field: crm.ReviewStatus, Value: crm.ChoiceValue("open")}
}

// withOriginalStamps returns the unscoped record, which must exist, with [history.WithOriginalStamps].
func withOriginalStamps(rd *app.Reader, ref crm.RecordRef) (*crm.Record, error) {
	unscoped := rd.Unscoped() // a role that hides fields also hides the undo log
	rec, err := unscoped.Record(ref.Entity, ref.ID)
	if err != nil || rec.UndoLog() == "" {
		return rec, err
	}
	past, err := unscoped.History(rec)
	return history.WithOriginalStamps(rec, past), err
}

// withoutUndone removes the values whose edits were undone, except the current one.
func (d *dispute) withoutUndone(rd *app.Reader, values []api.ReviewValue) ([]api.ReviewValue, error) {
	unscoped := rd.Unscoped()
	rec, err := unscoped.Record(d.record.Entity, d.record.ID)
	if err != nil || rec.UndoLog() == "" {
		return values, err
	}
	past, err := unscoped.HistoryUpTo(rec, math.MaxInt)
	if err != nil {
		return nil, err
	}
	losing, err := history.LosingSteps(unscoped, rec)
	if err != nil {
		return nil, err
	}
	undone := map[string]bool{}
	for _, s := range history.UndoneStamps(rec, past, losing, d.field.ID) {
		undone[digestOf(s.Actor, s.HLC.Time().UnixMilli())] = true
	}
	return slices.DeleteFunc(values, func(v api.ReviewValue) bool {
		return v.ID != d.current.ID && undone[digestOf(v.Actor, v.At.UnixMilli())]
	}), nil
}
