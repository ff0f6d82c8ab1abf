package records

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/lostdata"
	"github.com/tradepost-crm/tradepost/store"
)

// A Recovery lists and recovers the data that a restore of the masters lost. It runs at a master, for callers who
// have all permissions, and is safe for concurrent use.
type Recovery struct {
	Offers    func() map[crm.NodeID][]lostdata.Copy // the copies that each branch offers now
	HasCopies func(crm.NodeID) bool                 // whether the branch's last health report says that it may have lost data
	Refused   func() map[crm.NodeID]string          // the sites of the replicas that this master has refused as unknown
	Erased    func() ([]string, error)              // the persons who were ever erased, as "entity:id"

	// Copies may mention erased persons. Mask returns a function that hides those in the list, and RecordImport makes
	// the masters remove them from what was recovered.
	Mask         func(*app.Reader) (func(string) string, error)
	RecordImport func(context.Context, *app.App, crm.NodeID) error

	confirming sync.Mutex
}

func (r *Recovery) plan(rd *app.Reader) ([]*lostdata.Item, error) {
	return r.planFrom(rd.App, rd.Reader)
}

func (r *Recovery) planFrom(a *app.App, rd *store.Reader) ([]*lostdata.Item, error) {
	erased, err := r.Erased()
	if err != nil {
		return nil, err
	}
	encryptor := a.Env().Keys.Encryptor(rd, "")
	canDecrypt := func(rec *crm.Record, f crm.FieldID, v crm.Value) bool {
		_, err := encryptor.Decrypt(rec, f, v)
		return err == nil
	}
	in := lostdata.Input{Offers: r.Offers(), Erased: erased, CanDecrypt: canDecrypt, IsDerived: derive.IsOutput}
	return lostdata.Plan(rd, in)
}

// List returns what the branches offer and the masters lack.
func (r *Recovery) List(rd *app.Reader, _ app.None) (api.RecoveryList, error) {
	mask, err := r.Mask(rd)
	if err != nil {
		return api.RecoveryList{}, err
	}
	unknown, err := r.Unknown(rd.Unscoped())
	if err != nil {
		return api.RecoveryList{}, err
	}
	lostNumber, err := r.refusedWith(rd.Unscoped(), displaced)
	if err != nil {
		return api.RecoveryList{}, err
	}
	_, unreported, err := r.Pending(rd.Unscoped()) // read first, so that a branch whose offer arrives now is not missed
	if err != nil {
		return api.RecoveryList{}, err
	}
	items, err := r.plan(rd)
	out := api.RecoveryList{ID: lostdata.ListID(items), Items: make([]api.RecoveryItem, len(items)),
		Unreported: unreported, Unknown: unknown, Displaced: lostNumber}
	for i, item := range items {
		listed := api.RecoveryItem{ID: item.ID, Node: item.Branch.Node, Site: item.Branch.Site, Conflict: item.HasConflict(), Refusal: item.Refusal}
		for _, c := range item.Changes {
			change, err := describeChange(rd, c, mask)
			if err != nil {
				return out, err
			}
			listed.Changes = append(listed.Changes, change)
		}
		for _, edit := range item.Edits {
			listed.Edits = append(listed.Edits, edit.Review.ID.String())
		}
		out.Items[i] = listed
	}
	return out, err
}

func describeChange(rd *app.Reader, c *lostdata.Change, mask func(string) string) (api.RecoveryChange, error) {
	out := api.RecoveryChange{
		Action:  string(c.Action),
		Entity:  c.Entity,
		Record:  c.Record.String(),
		Title:   mask(c.Title),
		Actor:   crm.Clip(c.Stamp.Actor),
		Skipped: c.Skipped,
	}
	if c.Action == "" {
		return out, nil
	}
	rd.Disclose(c.Entity, c.Record)
	if at := c.Stamp.HLC.Time().UTC(); at.Before(rd.App.Now()) { // a branch can claim any time, and JSON cannot encode every year
		out.At = at
	}
	for _, v := range c.Fields {
		shown := v.Field.Display(v.Saved)
		if masked := mask(shown.String()); masked != shown.String() {
			shown = crm.TextValue(masked)
		}
		saved, err := shown.MarshalJSON()
		if err != nil {
			return out, err
		}
		current, err := v.Field.Display(v.Current).MarshalJSON()
		if err != nil {
			return out, err
		}
		out.Fields = append(out.Fields, api.RecoveryField{Name: v.Field.Name, Saved: app.Redact(saved), Current: app.Redact(current), Conflict: v.Conflict})
	}
	return out, nil
}

// Confirm recovers the requested items, and then applies the rejected edits that needed them. Each item and edit is
// an ordinary edit by the caller. One that is rejected is reported in the result, and does not stop the others.
//
// If the request names a list that has changed, the error has crm.CodeGuard and nothing is recovered.
func (r *Recovery) Confirm(ctx context.Context, c *app.Call, in api.RecoveryRequest) (api.RecoveryResult, error) {
	switch {
	case (in.List == "") == (len(in.Items) == 0):
		return api.RecoveryResult{}, app.Invalid("list", "specify either the ID of the list or the IDs of items, as the recovery list shows them")
	case in.Overwrite && in.List != "":
		return api.RecoveryResult{}, app.Invalid("overwrite", "specify the items whose newer values to overwrite, instead of the whole list")
	}
	r.confirming.Lock()
	defer r.confirming.Unlock()
	items, err := app.Query(ctx, c, r.plan)
	if err != nil {
		return api.RecoveryResult{}, err
	}
	if id := lostdata.ListID(items); in.List != "" && id != "" && id != in.List {
		const message = "the list was already confirmed, or has changed since it was shown, " +
			"so this request changed nothing; review the current list"
		return api.RecoveryResult{}, &crm.Error{Code: crm.CodeGuard, Item: "list", Message: message}
	}
	x := &confirmation{call: c, overwrite: in.Overwrite, recovered: map[crm.RecordRef]bool{}}
	requested := map[string]bool{}
	for _, id := range in.Items {
		requested[id] = true
	}
	items = slices.DeleteFunc(items, func(item *lostdata.Item) bool { return !requested[item.ID] && (in.List == "" || item.Refusal != "") })
	for _, item := range items {
		if delete(requested, item.ID); item.Refusal != "" {
			return api.RecoveryResult{}, &crm.Error{Code: crm.CodeForbidden, Item: item.ID, Message: item.Refusal}
		}
	}
	x.result.NotListed = slices.DeleteFunc(slices.Clone(in.Items), func(id string) bool { return !requested[id] })
	ctx = context.WithoutCancel(ctx) // a client that disconnects must not leave records without their edits
	if err = x.recoverItems(ctx, items); err == nil {
		err = x.applyEdits(ctx)
	}
	recorded := map[crm.NodeID]bool{}
	for _, item := range items { // also after an error, because some may be written
		if node := item.Branch.Node; !recorded[node] {
			recorded[node], err = true, cmp.Or(err, r.RecordImport(ctx, c.App, node))
		}
	}
	return x.result, err
}

// A confirmation holds the state of one call of Confirm.
type confirmation struct {
	call      *app.Call
	overwrite bool
	recovered map[crm.RecordRef]bool
	edits     []*lostdata.Edit // those of the recovered items
	result    api.RecoveryResult
}

// recoverItems retries the failed items as long as others succeed, because an item may also depend on a value, such
// as the status of an order or a unique key that another record releases.
func (x *confirmation) recoverItems(ctx context.Context, items []*lostdata.Item) error {
	for len(items) > 0 {
		var failed []*lostdata.Item
		x.result.Failures = nil
		for _, item := range items {
			if err := x.recoverItem(ctx, item); err != nil {
				if err := x.report(item.Changes[0].Entity, item.Changes[0].Record, err); err != nil {
					return err
				}
				failed = append(failed, item)
			}
		}
		if len(failed) == len(items) {
			break
		}
		items = failed
	}
	return nil
}

// report adds the rejection of one edit to the result. It returns any other error, which affects all edits.
func (x *confirmation) report(entity string, id crm.RecordID, err error) error {
	e := app.ErrorOf(err)
	if slices.Contains([]crm.Code{crm.CodeInternal, crm.CodeTimeout, crm.CodeUnavailable, crm.CodeUnsynced, crm.CodeDiskFull, crm.CodeCorrupt}, e.Code) {
		return err
	}
	x.result.Failures = append(x.result.Failures, api.RecoveryFailure{Entity: entity, Record: id.String(), Code: e.Code, Message: e.Error()})
	return nil
}

func (x *confirmation) recoverItem(ctx context.Context, item *lostdata.Item) error {
	ops := item.Ops(x.overwrite)
	var batches [][]crm.Op
	err := x.call.Read(ctx, func(rd *app.Reader) error {
		if len(ops) > 0 {
			batches = lostdata.Split(rd.Schema(), ops, crm.MaxOps/2, crm.MaxEdit-2*maxMutationOverhead)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, batch := range batches {
		fill := func(rd *app.Reader, ed *app.Edit) error { return buildRecoveryEdit(rd, item, batch, ed) }
		if err := x.write(ctx, item.Branch, func() app.Filler { return fill }); err != nil {
			return err
		}
	}
	for _, op := range ops {
		x.recovered[op.Ref()] = true
	}
	x.result.Records, x.edits = len(x.recovered), append(x.edits, item.Edits...)
	if item.HasConflict() && !x.overwrite {
		x.result.Conflicts = append(x.result.Conflicts, item.ID)
	}
	return nil
}

func buildRecoveryEdit(rd *app.Reader, item *lostdata.Item, ops []crm.Op, ed *app.Edit) (err error) {
	ed.Intent, ed.Ops = item.Intent(), slices.Clone(ops)
	for i, op := range ops {
		if op.Kind != crm.OpCreate && op.BaseVersion == (crm.Version{}) { // an earlier edit of this recovery created the record
			if ed.Ops[i].BaseVersion, err = app.CurrentVersion(rd, rd.Schema().EntityByID(op.Entity), op.Record); err != nil {
				return err
			}
		}
	}
	if ops[0].Kind == crm.OpCreate { // another master may be recovering it too
		ed.Guards = []crm.Guard{{Kind: crm.GuardAbsent, Entity: ops[0].Entity, Record: ops[0].Record}}
	}
	return nil
}

func (x *confirmation) applyEdits(ctx context.Context) error {
	slices.SortFunc(x.edits, lostdata.CompareEdits)
	for _, edit := range slices.Compact(x.edits) {
		resolve := func(rd *app.Reader, id crm.RecordID, ed *app.Edit) error {
			_, item, err := app.LiveRecord(rd.Reader, "review", id)
			if err != nil {
				return err
			}
			ops, err := edit.Ops(rd.Reader, x.recovered)
			ed.Intent, ed.Ops = crm.IntentApply, append(ops, closingOp(rd, item, "apply"))
			ed.Guards = []crm.Guard{{Kind: crm.GuardEquals, Entity: item.Entity, Record: id, Field: crm.ReviewStatus, Value: crm.ChoiceValue("open")}}
			return err
		}
		err := x.write(ctx, edit.Branch, func() app.Filler {
			return (&reapplication{id: edit.Review.ID, resolve: resolve, planned: true, items: []*crm.Record{edit.Review}}).next
		})
		if err == nil {
			x.result.Edits++
		} else if err := x.report("review", edit.Review.ID, err); err != nil {
			return err
		}
	}
	return nil
}

// write commits an edit whose content comes from a branch. The edit has a master's authority, so a dry run first
// verifies that it changes nothing outside the branch's territories. The dry run also keeps failed attempts out
// of the review queue. newFiller is called for each run, because a Filler may have state.
func (x *confirmation) write(ctx context.Context, branch lostdata.Branch, newFiller func() app.Filler) error {
	decision, err := x.call.Try(ctx, newFiller())
	if err != nil {
		return err
	}
	if o := decision.Outcome; o.Kind >= crm.Parked {
		return &crm.Error{Code: o.Code, Message: o.Message}
	}
	if slices.ContainsFunc(decision.Writes, func(r *crm.Record) bool { return r.Entity != crm.EntityReview && !branch.Holds(r.Territory) }) {
		message := "the edit would write a record outside the territories of " + branch.Site +
			"; enter it again, or apply its review item at that branch"
		return &crm.Error{Code: crm.CodeTerritory, Message: message}
	}
	_, err = x.call.WriteMany(ctx, newFiller())
	return err
}
