package records

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
)

// intentApply is the intent of an edit that applies a review item.
const intentApply = "review.apply"

// A reapplication applies the edit of a review item and then, in their original order, the edits that were
// rejected because of it. Each edit is a separate mutation that also closes its review item, so the number of
// edits is not limited. If an edit fails, its item and the remaining items stay open. Applying the failed item
// later also applies the remaining ones.
type reapplication struct {
	id      crm.RecordID                                     // the review item in the request
	resolve func(*app.Reader, crm.RecordID, *app.Edit) error // builds the edit that applies and closes one item
	owners  ownerKeeper

	planned   bool
	items     []*crm.Record             // the items left to apply
	current   *crm.Record               // the item of the last edit
	closing   []crm.Op                  // ops left over from the last edit: they close current and assign owners
	startRevs map[crm.RecordRef]crm.Rev // each affected record's revision before the first edit; 0 if missing
}

// next is the [app.Filler] that builds the edits one at a time.
func (r *reapplication) next(rd *app.Reader, ed *app.Edit) error {
	_, named, err := app.LiveRecord(rd.Reader, "review", r.id)
	if err != nil {
		return err
	}
	if !r.planned {
		if err := r.plan(rd, named); err != nil {
			return err
		}
	}
	if n := min(len(r.closing), maxClosingOps); n > 0 {
		ed.Intent, ed.Ops, r.closing = intentApply, r.closing[:n:n], r.closing[n:]
	} else if err := r.nextItem(rd, ed); err != nil {
		return err
	}
	ed.Result.HasMoreEdits = len(r.items) > 0 || len(r.closing) > 0
	// The response is built from the last edit's result.
	if ed.Result.HasMoreEdits || r.current.ID != r.id || len(ed.Result.Records) == 0 {
		ed.Result.Records = nil
		if e, id := subjectOf(rd, named); e != nil {
			ed.AddToResult(e, id)
		}
		ed.AddToResult(rd.Schema().EntityByID(crm.EntityReview), r.id)
	}
	return nil
}

func (r *reapplication) plan(rd *app.Reader, named *crm.Record) (err error) {
	r.planned, r.startRevs = true, map[crm.RecordRef]crm.Rev{}
	if isOpen(named) || named.Value(crm.ReviewResolution).Str() == "apply" { // an earlier attempt may have stopped halfway
		r.items, err = dependentsOf(rd, named)
	}
	if isOpen(named) || len(r.items) == 0 {
		r.items = slices.Insert(r.items, 0, named)
	}
	return err
}

func (r *reapplication) nextItem(rd *app.Reader, ed *app.Edit) error {
	r.current, r.items = r.items[0], r.items[1:]
	if err := checkAccountHeld(rd, r.current); err != nil {
		return err
	}
	if err := r.resolve(rd, r.current.ID, ed); err != nil {
		return err
	}
	if err := r.keepConflicts(rd, ed.Ops); err != nil {
		return err
	}
	ops, closing := ed.Ops[:len(ed.Ops)-1], []crm.Op{ed.Ops[len(ed.Ops)-1]}
	unscoped, err := rd.As(app.ClusterActor, access.Read, rd.App.Now())
	if err != nil {
		return err
	}
	if err := checkDependencies(rd, unscoped, r.current, ops); err != nil {
		return err
	}
	if err := r.owners.keep(rd, unscoped.Schema().Rules, r.current, ops); err != nil {
		return err
	}
	if len(r.items) == 0 {
		assignments, err := r.owners.takeDeferred(rd)
		if err != nil {
			return err
		}
		closing = append(closing, assignments...)
	}
	ed.Ops = slices.Concat(ops, closing)
	switch {
	case len(ed.Ops) > crm.MaxOps, encodedSize(ed.Ops) > crm.MaxEdit-maxMutationOverhead, endsInMerge(ops) && len(closing) > 1:
		ed.Ops, r.closing = ops, closing
	case endsInMerge(ops):
		ed.Ops = slices.Concat(closing, ops)
	}
	return nil
}

// maxClosingOps limits the closing ops in one edit, so that they fit into a mutation.
const maxClosingOps = crm.MaxOps / 4

// maxMutationOverhead bounds the bytes of a mutation apart from its ops: the names, a guard, and an
// idempotency key with a result of crm.MaxOps records.
const maxMutationOverhead = 3 << 10

// keepConflicts applies to an edit that was rejected because its record had moved to another territory. If
// another site has since changed the same values as an op, the op gets its original base version back. The edit
// then conflicts with those changes, as it would have without the move, instead of overwriting them.
func (r *reapplication) keepConflicts(rd *app.Reader, ops []crm.Op) error {
	item := r.current
	if item.Value(crm.ReviewCode).Str() != string(crm.CodeTerritory) {
		return nil
	}
	for i, original := range parseReviewOps(item.Value(crm.ReviewOps).Str()) {
		if i >= len(ops) || ops[i].Record.String() != original.Record {
			break
		}
		op := &ops[i]
		rec, err := rd.Record(op.Entity, op.Record)
		if err != nil {
			return err
		}
		if _, ok := r.startRevs[op.Ref()]; !ok {
			r.startRevs[op.Ref()] = op.BaseVersion.Rev
		}
		seen, parseErr := crm.ParseVersion(original.ETag)
		if rec == nil || parseErr != nil {
			continue
		}
		if slices.ContainsFunc(rec.Cells, func(c crm.Cell) bool {
			s := c.Stamp
			isSet := op.Kind == crm.OpDelete || slices.ContainsFunc(op.Cells, func(in crm.Input) bool { return in.Field == c.Field })
			return isSet && !s.Derived() && s.Rev > seen.Rev && s.Rev <= r.startRevs[op.Ref()] && int64(s.Node) != item.Value(crm.ReviewNode).Int()
		}) {
			op.BaseVersion = seen
		}
	}
	return nil
}

// explain extends the error of a dependent edit to say which item failed and that the requested item was
// applied.
func (r *reapplication) explain(err error) error {
	e := app.ErrorOf(err)
	if err == nil || r.current == nil || r.current.ID == r.id || e.Code == crm.CodeInternal {
		return err
	}
	e.Message = "the review item was applied, but its dependent item " + r.current.ID.String() + " failed: " +
		e.Message + ". Resolve that item; applying it also applies the remaining ones"
	return &e
}

// checkAccountHeld refuses to apply an edit at a branch that no longer holds the edit's account. The branch
// would accept a new record without seeing the account, and the masters would reject it again.
func checkAccountHeld(rd *app.Reader, item *crm.Record) error {
	root := item.Value(crm.ReviewAccount).Link()
	wrongTerritory := item.Value(crm.ReviewCode).Str() == string(crm.CodeTerritory)
	if rd.App.Env().Master || root.IsZero() || root.String() == item.Value(crm.ReviewRecord).Str() || !wrongTerritory {
		return nil
	}
	for _, e := range rd.Schema().Entities {
		if rec, err := app.Survivor(rd.Reader, e, root); rec != nil || err != nil {
			return err
		}
	}
	const message = "the account of this edit is not in this site's territories; apply the review item at head office"
	return &crm.Error{Code: crm.CodeTerritory, Item: item.ID.String(), Message: message}
}

// dependentsOf returns the open review items that are applied together with item, oldest first. These are the
// items that depend on it, directly or not. If item itself depends on a closed item, the result also includes
// the later items that depend on the closed one. Items whose edits the caller has no permission for are omitted.
func dependentsOf(rd *app.Reader, item *crm.Record) (out []*crm.Record, err error) {
	e := rd.Schema().EntityByID(crm.EntityReview)
	queue, visited := []*crm.Record{item}, map[crm.RecordID]bool{item.ID: true}
	for last := item; ; {
		id := last.Value(crm.ReviewDependsOn).Link()
		if id.IsZero() || visited[id] {
			break
		}
		if last, err = rd.Record(e.ID, id); err != nil {
			return nil, err
		}
		if last == nil || isOpen(last) {
			break
		}
		queue, visited[id] = append(queue, last), true
	}
	for ; len(queue) > 0; queue = queue[1:] {
		for other, err := range rd.Children(crm.Child{Entity: e, Field: e.FieldByID(crm.ReviewDependsOn)}, queue[0].ID) {
			if err != nil {
				return nil, err
			}
			if isRetry(other) && !isRetry(queue[0]) { // skip a failed retry: the original item holds the same edit
				continue
			}
			applies := isOpen(other) && !other.Value(crm.ReviewOps).IsNull() && compareAge(item, other) < 0 &&
				!isForbidden(rd, parseReviewOps(other.Value(crm.ReviewOps).Str())...)
			if visited[other.ID] || !applies && other.Value(crm.ReviewResolution).Str() != "apply" {
				continue
			}
			queue, visited[other.ID] = append(queue, other), true
			if applies {
				out = append(out, other)
			}
		}
	}
	slices.SortFunc(out, compareAge)
	return out, nil
}

// countDependents sets the number of edits that applying the item also applies.
func countDependents(rd *app.Reader, rec *crm.Record, item *api.ReviewItem) error {
	if !slices.Contains(item.Actions, "apply") {
		return nil
	}
	dependents, err := dependentsOf(rd, rec)
	item.Dependents = len(dependents)
	return err
}

// compareAge orders review items by the revision at which they were created.
func compareAge(a, b *crm.Record) int {
	return cmp.Compare(a.Cell(crm.FieldCreatedAt).Stamp.Rev, b.Cell(crm.FieldCreatedAt).Stamp.Rev)
}

// isRetry reports whether the review item holds a rejected attempt to apply another review item.
func isRetry(item *crm.Record) bool { return item.Value(crm.ReviewIntent).Str() == intentApply }

func isOpen(item *crm.Record) bool { return item.Value(crm.ReviewStatus).Str() == "open" }

// subjectOf returns the record that a review item is about. The entity is nil if there is none.
func subjectOf(rd *app.Reader, item *crm.Record) (*crm.Entity, crm.RecordID) {
	id, err := crm.ParseRecordID(item.Value(crm.ReviewRecord).Str())
	if err != nil {
		return nil, id
	}
	return rd.Schema().Entity(item.Value(crm.ReviewEntity).Str()), id
}
