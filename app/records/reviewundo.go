package records

import (
	"cmp"
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/history"
)

// maxDecisions is the number of bulk decisions that ListDecisions returns.
const maxDecisions = 20

// ListDecisions returns the latest bulk decisions about items that the caller can read, newest first.
func ListDecisions(rd *app.Reader, _ app.None) (api.Items[api.ReviewDecision], error) {
	out := []api.ReviewDecision{}
	disputes := map[string]bool{}
	// Every ID starts with a hex digit, and a range uses the index.
	err := scanEntries(rd, `decision >= "0"`, "-decision", func(entry *crm.Record) bool {
		cell := entry.Cell(crm.ReviewDecision)
		b, err := parseDecision(cell.Value.Str())
		if err != nil || !canReopen(entry) {
			return true
		}
		if len(out) == 0 || out[len(out)-1].ID != b.id {
			if len(out) == maxDecisions {
				return false
			}
			out = append(out, api.ReviewDecision{ID: b.id, Use: b.site, By: cell.Stamp.Actor, At: cell.Stamp.HLC.Time()})
			clear(disputes)
		}
		disputes[crm.DisputeOf(entry)] = true
		out[len(out)-1].Items = len(disputes)
		return true
	})
	return api.Items[api.ReviewDecision]{Items: out}, err
}

// canReopen reports whether an entry is closed and not erased.
func canReopen(entry *crm.Record) bool {
	return !isOpen(entry) && !entry.Value(crm.ReviewResolution).IsNull()
}

// UndoDecisionInput is the input of UndoDecision.
type UndoDecisionInput struct {
	Decision string `path:"decision" doc:"ID of the bulk decision"`
	Cursor   string `query:"cursor" doc:"The next field of the previous response"`
}

// UndoDecision reverts the changes of a bulk decision and reopens its items, up to api.MaxDecisionItems at a time. An item
// whose change cannot be reverted stays closed. It is safe to repeat.
func UndoDecision(ctx context.Context, c *app.Call, in UndoDecisionInput) (api.ReviewDecisionResult, error) {
	out := api.ReviewDecisionResult{Skipped: []api.ReviewEffect{}}
	if _, err := parseDecision(in.Decision); err != nil {
		return out, err
	}
	ids, err := app.Query(ctx, c, func(rd *app.Reader) ([]crm.RecordID, error) { return decidedItems(rd, in.Decision) })
	if err != nil {
		return out, err
	}
	if len(ids) == 0 && in.Cursor == "" {
		const message = "this decision is already undone, or has not reached this site"
		return out, &crm.Error{Code: crm.CodeNotFound, Message: message}
	}
	ids = slices.DeleteFunc(ids, func(id crm.RecordID) bool { return id.String() <= in.Cursor })
	if n := api.MaxDecisionItems; len(ids) > n {
		ids, out.Next = ids[:n], ids[n-1].String()
	}
	q := new(reviewQueue)
	for _, id := range ids {
		err := runPlan(ctx, c, q, id, &out, func(d *dispute, p *itemPlan) error { return planReopening(q.Reader, in.Decision, d, p) })
		if err != nil {
			return out, err
		}
	}
	return out, nil
}

// decidedItems returns the sorted IDs of the items that a bulk decision closed.
func decidedItems(rd *app.Reader, decision string) (ids []crm.RecordID, err error) {
	e, err := app.EntityOf(rd.Schema(), "review")
	if err != nil {
		return nil, err
	}
	var entries []*crm.Record
	for entry, err := range rd.Having(e, e.FieldByID(crm.ReviewDecision), crm.TextValue(decision)) {
		if err != nil {
			return nil, err
		}
		if canReopen(entry) {
			entries = append(entries, entry)
		}
	}
	for _, group := range crm.GroupDisputes(entries) {
		ids = append(ids, newest(group).ID)
	}
	slices.SortFunc(ids, func(a, b crm.RecordID) int { return slices.Compare(a[:], b[:]) })
	return ids, nil
}

// planReopening undoes the edit that closed the item's newest entry, which is the edit that changed its record.
func planReopening(rd *app.Reader, decision string, d *dispute, p *itemPlan) error {
	last := newest(d.entries)
	if last.Value(crm.ReviewDecision).Str() != decision { // a concurrent request has undone it
		return nil
	}
	entries := slices.DeleteFunc(d.entries, func(entry *crm.Record) bool { return entry.Value(crm.ReviewDecision).Str() != decision })
	if action := last.Value(crm.ReviewResolution).Str(); d.record != nil && (action == "use_other" || action == "apply") {
		past, err := rd.History(d.record)
		if err != nil {
			return err
		}
		edit := last.Cell(crm.ReviewDecision).Stamp
		ops, skipped := history.Undo(d.entity, d.record, past, nil, edit.Node, edit.Seq)
		if len(skipped) > 0 {
			p.Reason = cmp.Or(skipped[0].Reason, "the record was edited again after the decision")
			return nil
		}
		for i := range ops {
			ops[i].BaseVersion = rd.Version(d.record)
		}
		p.ops = ops
		for entry, err := range crm.ReviewsAbout(rd.Reader, d.record.Ref()) { // the collisions that the edit repaired return
			if err != nil {
				return err
			}
			if c := entry.Cell(crm.ReviewResolution); c != nil && c.Value.Str() == crm.ResolutionRepaired && c.Stamp.Edit() == edit.Edit() {
				entries = append(entries, entry)
			}
		}
	}
	cells := []crm.Input{{Field: crm.ReviewStatus, Value: crm.ChoiceValue("open")}, {Field: crm.ReviewResolution}, {Field: crm.ReviewDecision}}
	var reopening []crm.Op
	for _, entry := range slices.Backward(entries) {
		op := crm.Op{Kind: crm.OpPatch, Entity: entry.Entity, Record: entry.ID, BaseVersion: rd.Version(entry), Cells: cells}
		reopening = append(reopening, op)
	}
	p.edits = splitEdit("review.undo", p.ops, reopening)
	return nil
}
