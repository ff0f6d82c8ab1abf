package importer

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// DismissRetried dismisses the review item of each rejected mutation of the first pass whose rows have since been stored
// or have items of their own. Call it after the second pass at the node self. isOwn reports whether the import made an
// edit. An item stays open if the actor may not close it.
func (r *Retry) DismissRetried(ctx context.Context, run Run, self crm.NodeID, isOwn func(crm.Stamp) bool) error {
	var ops []crm.Op
	_, err := run.Node.Read(ctx, app.Local, func(rd *store.Reader) error {
		batches, reported, err := r.reviewItems(rd, self, isOwn)
		if err != nil {
			return err
		}
		for _, item := range batches {
			seq := crm.Seq(item.Value(crm.ReviewSeq).Int())
			storedLater := func(c crm.Cell) bool { return isOwn(c.Stamp) && c.Stamp.Seq > seq }
			obsolete := true
			for _, row := range r.rowsBySeq[seq] {
				if row.ID.IsZero() || reported[row.ID.String()] { // a row that repeats another has no record
					continue
				}
				rec, err := rd.Record(row.Entity, row.ID)
				if err != nil {
					return err
				}
				obsolete = obsolete && rec != nil && slices.ContainsFunc(rec.Cells, storedLater)
			}
			if obsolete {
				ops = append(ops, dismissOp(rd, item))
			}
		}
		return nil
	})
	if err != nil || ops == nil {
		return err
	}
	dismiss := func(ops []crm.Op) error {
		_, err := submit(ctx, run.Node, crm.Request{Actor: run.Actor, Intent: "review.dismiss", Ops: ops})
		return err
	}
	return Bisect(ops, dismiss, func(crm.Op, error) error { return nil })
}

// reviewItems returns the open items of the mutations that were rejected in the first pass, and the IDs of the records
// that were rejected in the second.
func (r *Retry) reviewItems(
	rd *store.Reader, self crm.NodeID, isOwn func(crm.Stamp) bool,
) (batches []*crm.Record, reported map[string]bool, err error) {
	reviews := rd.Schema().EntityByID(crm.EntityReview)
	if reviews == nil { // the actor may not read them
		return nil, nil, nil
	}
	reported = map[string]bool{}
	for item, err := range rd.Having(reviews, reviews.FieldByID(crm.ReviewNode), crm.IntegerValue(int64(self))) {
		if err != nil {
			return nil, nil, err
		}
		if item.Value(crm.ReviewKind).Str() != "rejected" || !crm.IsImportIntent(item.Value(crm.ReviewIntent).Str()) {
			continue
		}
		switch stamp := item.Cell(crm.ReviewKind).Stamp; {
		case !isOwn(stamp):
		case r.rowsBySeq[stamp.Seq] == nil:
			reported[item.Value(crm.ReviewRecord).Str()] = true
		case item.Value(crm.ReviewStatus).Str() == "open":
			batches = append(batches, item)
		}
	}
	return batches, reported, nil
}

func dismissOp(rd *store.Reader, item *crm.Record) crm.Op {
	return crm.Op{Kind: crm.OpPatch, Entity: item.Entity, Record: item.ID, BaseVersion: rd.Version(item), Cells: []crm.Input{
		{Field: crm.ReviewStatus, Value: crm.ChoiceValue("dismissed")},
		{Field: crm.ReviewResolution, Value: crm.TextValue("dismiss")},
	}}
}
