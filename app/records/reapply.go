package records

import (
	"cmp"
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/history"
)

// run commits the edits.
func (r *reapplication) run(ctx context.Context, c *app.Call) (app.Written, error) {
	var firstRefusal error
	for refused := 0; ; refused++ {
		previous := r.current
		out, err := c.WriteMany(ctx, r.next)
		if !r.isDispute && !r.hasOthers {
			return out, r.explain(err)
		}
		if err == nil {
			return out, r.explainPartial(firstRefusal, refused)
		}
		if r.current == previous || !slices.Contains(editRefusals, app.ErrorOf(err).Code) {
			return out, err
		}
		firstRefusal = cmp.Or(firstRefusal, err)
		if r.skipCurrent(); len(r.items) == 0 {
			return out, r.explainPartial(firstRefusal, refused+1)
		}
	}
}

// explainPartial extends the first refusal in a dispute, if there is one, to say that other edits were saved.
func (r *reapplication) explainPartial(err error, refused int) error {
	if err == nil || r.attempted == refused {
		return err
	}
	e := app.ErrorOf(err)
	if r.hasOthers {
		e.Message += "; the other edits were saved"
	} else {
		e.Message += "; the other edits were saved, and this item lists what is left"
	}
	return &e
}

// editRefusals are the errors that concern one edit, so that the others of a dispute can still be applied.
var editRefusals = []crm.Code{
	crm.CodeInvalid, crm.CodeRequired, crm.CodeForbidden, crm.CodeNotFound, crm.CodeDeleted, crm.CodeErased, crm.CodeExists,
	crm.CodeDuplicateKey, crm.CodeDependsOn, crm.CodeRule, crm.CodeInvariant, crm.CodeIssued, crm.CodeTransition,
	crm.CodeRetired, crm.CodeReadOnly, crm.CodeConflict,
}

// A reapplication applies held edits in their original order. Each is a separate mutation that also closes its entry,
// so their number is not limited, and a repeated request continues where the last one stopped.
//
// For a dispute, these are the entries up to the requested one. Those that are refused stay open. For any other item,
// they are its own edit and those that were rejected because of it, up to the first that is refused. If the reviewer
// replaces a missing record, they include all edits that need it, and those that are refused stay open.
type reapplication struct {
	id      crm.RecordID                                     // the review item in the request
	resolve func(*app.Reader, crm.RecordID, *app.Edit) error // builds the edit that applies and closes one item
	inBulk  bool                                             // the reviewer has not compared the edits with the current values
	fields  api.Fields                                       // the reviewer's corrections of the requested item
	owners  ownerKeeper

	planned   bool
	items     []*crm.Record // the items left to apply
	current   *crm.Record   // the item of the last edit
	closing   []crm.Op      // ops left over from the last edit: they close current and assign owners
	attempted int           // the number of items that have been current
	isDispute bool
	hasOthers bool                          // see planReplacement
	link      linkCorrection                // applies to all items
	before    map[crm.RecordRef]*crm.Record // each affected record before the first edit; nil if it was missing
	applied   map[crm.EditID]bool           // the edits with which earlier requests applied entries of the dispute
	checked   map[crm.RecordRef]bool        // the records that have passed checkTerritories

	entered     map[crm.RecordRef]*crm.Record // the records in before, as returned by withEnteredStamps
	corrections corrections                   // those of the current item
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
		ed.Intent, ed.Ops, r.closing = crm.IntentApply, r.closing[:n:n], r.closing[n:]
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
	r.planned, r.isDispute, r.before = true, crm.DisputeKindOf(named) != "", map[crm.RecordRef]*crm.Record{}
	r.entered = map[crm.RecordRef]*crm.Record{}
	if r.isDispute {
		return r.planDispute(rd, named)
	}
	if isOpen(named) || named.Value(crm.ReviewResolution).Str() == "apply" { // an earlier attempt may have stopped halfway
		r.items, err = dependentsOf(rd, named)
	}
	if isOpen(named) || len(r.items) == 0 {
		r.items = slices.Insert(r.items, 0, named)
	}
	if err != nil || len(r.fields) == 0 {
		return err
	}
	return r.planReplacement(rd, named)
}

func (r *reapplication) planDispute(rd *app.Reader, named *crm.Record) error {
	r.applied = map[crm.EditID]bool{}
	for entry, err := range crm.EntriesWithKey(rd.Reader, named.Value(crm.ReviewDispute)) {
		switch {
		case err != nil:
			return err
		case !isOpen(entry):
			r.applied[editOf(entry.Cell(crm.ReviewStatus).Stamp)] = true
		case crm.CompareEntries(entry, named) <= 0 && !entry.Value(crm.ReviewOps).IsNull():
			r.items = append(r.items, entry)
		}
	}
	if slices.SortFunc(r.items, crm.CompareEntries); len(r.items) == 0 {
		r.items = append(r.items, named) // resolve explains why it cannot be applied
	}
	if len(r.items) == 1 { // it is checked with the reviewer's corrections
		return nil
	}
	return checkWholeWork(rd, r.items)
}

func editOf(s crm.Stamp) crm.EditID { return crm.EditID{Node: s.Node, Seq: s.Seq} }

// skipCurrent leaves open the entry that was refused, and those that depend on it.
func (r *reapplication) skipCurrent() {
	skipped := map[crm.RecordID]bool{r.current.ID: true}
	r.closing, r.items = nil, slices.DeleteFunc(r.items, func(entry *crm.Record) bool {
		if skipped[entry.Value(crm.ReviewDependsOn).Link()] {
			skipped[entry.ID] = true
		}
		return skipped[entry.ID]
	})
}

func (r *reapplication) nextItem(rd *app.Reader, ed *app.Edit) error {
	r.current, r.items = r.items[0], r.items[1:]
	r.attempted++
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
	ops, err := r.withoutRecovered(rd, ops)
	if err != nil {
		return err
	}
	if !r.isRead() {
		keepAsDrafts(ops)
	}
	unscoped, err := rd.As(app.ClusterActor, access.Read, rd.App.Now())
	if err != nil {
		return err
	}
	if err := checkDependencies(rd, unscoped, r.current, ops); err != nil {
		return err
	}
	if err := r.checkTerritories(unscoped, ops); err != nil {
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

// withoutRecovered omits the ops that create a record which was recovered from a branch's copy since the current edit was
// held. The copy includes their values. A recovered record is recognized by its creation time, which precedes its edit.
func (r *reapplication) withoutRecovered(rd *app.Reader, ops []crm.Op) (out []crm.Op, _ error) {
	heldAt := r.current.Cell(crm.FieldCreatedAt).Stamp.Rev
	for _, op := range ops {
		if op.Kind == crm.OpCreate && len(r.corrections[op.Record.String()]) == 0 {
			rec, err := rd.Record(op.Entity, op.Record)
			if err != nil {
				return nil, err
			}
			if rec != nil && !rec.Deleted {
				if c := rec.Cell(crm.FieldCreatedAt); c != nil && c.Stamp.Rev > heldAt && c.Value.Int() < c.Stamp.HLC.Millis() {
					continue
				}
			}
		}
		out = append(out, op)
	}
	return out, nil
}

// maxClosingOps limits the closing ops in one edit, so that they fit into a mutation.
const maxClosingOps = crm.MaxOps / 4

// maxMutationOverhead bounds the bytes of a mutation apart from its ops: the names, a guard, and an
// idempotency key with a result of crm.MaxOps records.
const maxMutationOverhead = 3 << 10

// keepAsDrafts keeps held email from being sent, unread, in the reviewer's name.
func keepAsDrafts(ops []crm.Op) {
	for _, op := range ops {
		for i, in := range op.Cells {
			if op.Entity == catalog.Activity && in.Field == catalog.ActivityDelivery && in.Value.Str() == catalog.DeliveryQueued {
				op.Cells[i].Value = crm.ChoiceValue(catalog.DeliveryDraft)
			}
		}
	}
}

// keepConflicts keeps a held edit from overwriting newer values, except those that the reviewer corrected. One that
// was entered later at the same branch stays. If another site changed it, the op gets its original base version back,
// and conflicts as it would have if it had not been held.
func (r *reapplication) keepConflicts(rd *app.Reader, ops []crm.Op) error {
	item, kind := r.current, crm.DisputeKindOf(r.current)
	isMoved := kind == crm.DisputeMoved || item.Value(crm.ReviewCode).Str() == string(crm.CodeTerritory)
	isBlocked := kind == crm.DisputeBlocked || kindOfEntry(item) == "parked" && !item.Value(crm.ReviewRule).IsNull()
	if kind != crm.DisputeWork && !isBlocked && !isMoved && !holdsImport(item) {
		return nil
	}
	originals, err := heldOps(rd, item)
	if err != nil {
		return err
	}
	node, seq := crm.NodeID(item.Value(crm.ReviewNode).Int()), crm.Seq(item.Value(crm.ReviewSeq).Int())
	for i, original := range originals {
		if i >= len(ops) || ops[i].Record.String() != original.Record {
			break
		}
		op := &ops[i]
		cells, err := r.otherCells(rd, op)
		if err != nil {
			return err
		}
		seen, parseErr := crm.ParseVersion(original.ETag)
		for _, c := range cells {
			j := slices.IndexFunc(op.Cells, func(in crm.Input) bool { return in.Field == c.Field })
			f := cmp.Or(rd.Schema().EntityByID(op.Entity).FieldByID(c.Field), new(crm.Field))
			_, isCorrected := r.corrections[original.Record][f.Name]
			switch isLocal := c.Stamp.Node == node; {
			case isCorrected:
			case parseErr != nil, j < 0 && op.Kind != crm.OpDelete, c.Stamp.Rev <= seen.Rev, isLocal && c.Stamp.Seq < seq:
			case isLocal && op.Kind == crm.OpPatch:
				op.Cells[j].Value = c.Value
			case isLocal && op.Kind == crm.OpTransition:
				op.Cells[len(op.Cells)-1].Value = c.Value
			default:
				op.BaseVersion = seen
			}
		}
	}
	return nil
}

// otherCells returns the entered values of op's record, except those that come from applying this item.
func (r *reapplication) otherCells(rd *app.Reader, op *crm.Op) ([]crm.Cell, error) {
	rec, err := rd.Record(op.Entity, op.Record)
	before, known := r.before[op.Ref()]
	if !known {
		before, r.before[op.Ref()] = rec, rec
	}
	if rec == nil || before == nil {
		return nil, err
	}
	cells := slices.DeleteFunc(slices.Clone(rec.Cells), func(c crm.Cell) bool {
		old := before.Cell(c.Field)
		return old == nil || editOf(old.Stamp) != editOf(c.Stamp) || c.Stamp.Derived() || r.applied[editOf(c.Stamp)]
	})
	if !known {
		if r.entered[op.Ref()], err = withEnteredStamps(rd, rec); err != nil {
			return nil, err
		}
	}
	for i, c := range cells {
		cells[i].Stamp = cmp.Or(r.entered[op.Ref()].Cell(c.Field), &c).Stamp
	}
	return cells, nil
}

// withEnteredStamps returns a copy of rec whose cells name the edits that first had their values, and not an undo that
// brought a value back or a reviewer's edit that applied it.
func withEnteredStamps(rd *app.Reader, rec *crm.Record) (*crm.Record, error) {
	original, err := withOriginalStamps(rd, rec.Ref())
	if err != nil {
		return nil, err
	}
	out := original.Clone()
	losing, err := history.LosingSteps(rd.Unscoped(), out)
	if err != nil {
		return nil, err
	}
	for _, s := range losing { // an undo of the winning edit brings back the losing value
		if c := out.Cell(s.Field); c != nil && c.Value.Equal(s.To) {
			c.Stamp = s.Stamp
		}
	}
	for entry, err := range crm.ReviewsAbout(rd.Unscoped(), rec.Ref()) {
		if err != nil {
			return nil, err
		}
		if entry.Value(crm.ReviewResolution).Str() != "apply" {
			continue
		}
		for i := range out.Cells {
			if s := &out.Cells[i].Stamp; s.Edit() == entry.Cell(crm.ReviewResolution).Stamp.Edit() {
				s.Node, s.Seq = nodeOfEntry(entry), crm.Seq(entry.Value(crm.ReviewSeq).Int())
			}
		}
	}
	return out, nil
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
// the later items that depend on the closed one. Items whose edits the caller has no permission for are omitted,
// and so are those that change more than business data.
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
			applies := isOpen(other) && crm.CompareEntries(item, other) < 0 && appliesUnread(rd, other)
			if visited[other.ID] || !applies && other.Value(crm.ReviewResolution).Str() != "apply" {
				continue
			}
			queue, visited[other.ID] = append(queue, other), true
			if applies {
				out = append(out, other)
			}
		}
	}
	slices.SortFunc(out, crm.CompareEntries)
	return out, nil
}

// appliesUnread reports whether the caller may apply an entry's edit together with another.
func appliesUnread(rd *app.Reader, entry *crm.Record) bool {
	ops := parseReviewOps(entry.Value(crm.ReviewOps).Str())
	needsOwnReview := func(op crm.OpJSON) bool { // a branch must not hide a change of access behind a harmless item
		return !rd.Schema().Entity(op.Entity).IsBusinessData()
	}
	return len(ops) > 0 && !slices.ContainsFunc(ops, needsOwnReview) && !isForbidden(rd, ops...)
}

// isRetry reports whether the review item holds a rejected attempt to apply another review item.
func isRetry(item *crm.Record) bool { return crm.IsApplyIntent(item.Value(crm.ReviewIntent).Str()) }

func isOpen(item *crm.Record) bool { return item.Value(crm.ReviewStatus).Str() == "open" }

// subjectOf returns the record that a review item is about. The entity is nil if there is none.
func subjectOf(rd *app.Reader, item *crm.Record) (*crm.Entity, crm.RecordID) {
	id, err := crm.ParseRecordID(item.Value(crm.ReviewRecord).Str())
	if err != nil {
		return nil, id
	}
	return rd.Schema().Entity(item.Value(crm.ReviewEntity).Str()), id
}
