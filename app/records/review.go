package records

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// GetReview returns one review item.
func GetReview(rd *app.Reader, in app.ByID) (api.ReviewItem, error) {
	entries, err := entriesUpTo(rd, in.ID)
	if err != nil {
		return api.ReviewItem{}, err
	}
	return (&reviewQueue{Reader: rd}).describe(entries)
}

// describe returns the item that consists of the entries, with its encrypted values redacted.
func (q *reviewQueue) describe(entries []*crm.Record) (api.ReviewItem, error) {
	rd, rec := q.Reader, newest(entries)
	rd.DiscloseRefs(rec.Ref())
	d, err := q.dispute(entries)
	if err != nil {
		return api.ReviewItem{}, err
	}
	item, err := reviewOf(rd, shownEntry(entries))
	item.ID, item.ETag = rec.ID.String(), rd.Version(rec).String()
	if err == nil {
		err = describeHeld(rd, entries, &item)
	}
	if err == nil {
		err = q.describeMissing(rec, &item)
	}
	if i := slices.Index(item.Actions, "dismiss"); i >= 0 && len(entries) > 1 && d.checkDiscard(rd) != nil {
		item.Actions = slices.Delete(item.Actions, i, i+1)
	}
	item.Site, item.Money = q.sites[item.Node], slices.ContainsFunc(entries, q.isAboutMoney)
	d.addValues(&item)
	for _, side := range []*crm.Side{item.Kept, item.Lost, item.Base} {
		if side != nil {
			side.Value = app.Redact(side.Value)
		}
	}
	app.RedactOps(item.Ops)
	rd.DiscloseIDString(item.Entity, item.Record)
	for _, op := range item.Ops {
		rd.DiscloseIDString(op.Entity, op.Record)
	}
	for _, related := range item.Related {
		rd.DiscloseIDString(related.Entity, related.Record)
	}
	for _, remedy := range item.Remedies {
		app.RedactOps(remedy.Ops)
	}
	return item, err
}

func reviewOf(rd *app.Reader, rec *crm.Record) (api.ReviewItem, error) {
	text := func(f crm.FieldID) string { return rec.Value(f).String() }
	item := api.ReviewItem{ID: rec.ID.String(), ETag: rd.Version(rec).String(), Kind: text(crm.ReviewKind), Status: text(crm.ReviewStatus),
		CreatedAt: rec.Value(crm.FieldCreatedAt).Time(), Message: plainMessage(rec), Code: crm.Code(text(crm.ReviewCode)),
		Entity: text(crm.ReviewEntity), Record: text(crm.ReviewRecord), Field: text(crm.ReviewField),
		Kept: parseConflictSide(text(crm.ReviewKept)), Lost: parseConflictSide(text(crm.ReviewLost)), Base: parseConflictSide(text(crm.ReviewBase)),
		Intent: text(crm.ReviewIntent), Actor: text(crm.ReviewActor), Account: text(crm.ReviewAccount),
		Node: crm.NodeID(rec.Value(crm.ReviewNode).Int()), Seq: crm.Seq(rec.Value(crm.ReviewSeq).Int()),
		DependsOn: text(crm.ReviewDependsOn), Resolution: text(crm.ReviewResolution)}
	var err error
	if item.Ops, err = heldOps(rd, rec); err != nil {
		return item, err
	}
	if name := text(crm.ReviewRule); name != "" {
		item.Rule = &api.RuleViolation{
			Name:         name,
			Version:      crm.Rev(rec.Value(crm.ReviewRuleVersion).Int()),
			KnownVersion: crm.Rev(rec.Value(crm.ReviewAuthorSchema).Int()),
		}
	}
	if err := addCollision(&item, rd, rec); err != nil {
		return item, err
	}
	if item.Status == "open" {
		item.Actions = actionsFor(rd, rec, item)
	}
	return item, labelReview(&item, rd)
}

// plainMessage returns the message of an entry. It rewords that of a failed guard, which is meant for an API client.
func plainMessage(entry *crm.Record) string {
	switch {
	case entry.Value(crm.ReviewCode).Str() != string(crm.CodeGuard), entry.ErasureRev() != 0:
		return entry.Value(crm.ReviewMessage).Str()
	case strings.HasPrefix(entry.Value(crm.ReviewIntent).Str(), "review."):
		return "someone else had already decided this item differently"
	}
	return "the record had changed by the time this edit reached head office"
}

// labelReview fills in the title of the item's record and the label of its field.
func labelReview(item *api.ReviewItem, rd *app.Reader) error {
	e := rd.Schema().Entity(item.Entity)
	id, parseErr := crm.ParseRecordID(item.Record)
	if e == nil || parseErr != nil {
		return nil
	}
	if f := e.Field(item.Field); f != nil {
		item.Label = f.Label
	}
	var err error
	item.Title, err = rd.Title(e.ID, id)
	return err
}

// parseConflictSide parses one side of a conflict as written by package crm. It returns nil if the text is
// empty or was manually changed to something invalid.
func parseConflictSide(text string) *crm.Side {
	var side crm.Side
	if json.Unmarshal([]byte(text), &side) != nil {
		return nil
	}
	return &side
}

func parseReviewOps(text string) []crm.OpJSON {
	var ops []crm.OpJSON
	if json.Unmarshal([]byte(text), &ops) != nil {
		return nil
	}
	return ops
}

// actionsFor lists the actions with which the caller may resolve an open item.
func actionsFor(rd *app.Reader, rec *crm.Record, item api.ReviewItem) []string {
	var out []string
	mayClose := rd.PrecheckOps([]crm.Op{closingOp(rd, rec, "dismiss")}) == nil
	if mayClose && item.Lost != nil && item.Field != "" {
		lostFields := map[string]json.RawMessage{item.Field: item.Lost.Value}
		if !isForbidden(rd, crm.OpJSON{Op: "patch", Entity: item.Entity, Record: item.Record, Fields: lostFields}) {
			out = append(out, "use_other")
		}
		out = append(out, "keep_current")
	}
	if mayClose && len(item.Ops) > 0 && item.Code != crm.CodeIssued && !isForbidden(rd, item.Ops...) { // an issued document never accepts the edit
		out = append(out, "apply")
	}
	for _, remedy := range item.Remedies {
		if !slices.Contains(out, remedy.Action) {
			out = append(out, remedy.Action)
		}
	}
	if mayClose {
		out = append(out, "dismiss")
	}
	return out
}

// isForbidden reports whether the caller lacks a permission for the ops.
func isForbidden(rd *app.Reader, stored ...crm.OpJSON) bool {
	return crm.CodeOf(precheck(rd, stored)) == crm.CodeForbidden
}

// precheck checks the caller's permissions for the ops. An op with an invalid value is checked without its values,
// because the caller can correct them.
func precheck(rd *app.Reader, stored []crm.OpJSON) error {
	var ops []crm.Op
	for _, op := range stored {
		op.ETag = ""
		parsed, err := crm.ParseOps(rd.Schema(), []crm.OpJSON{op})
		if err != nil {
			op.Fields = nil
			if parsed, err = crm.ParseOps(rd.Schema(), []crm.OpJSON{op}); err != nil {
				continue
			}
		}
		ops = append(ops, parsed...)
	}
	return rd.PrecheckOps(ops)
}

// closingOp returns the op that closes a review item with the action.
func closingOp(rd *app.Reader, item *crm.Record, action string) crm.Op {
	status := "resolved"
	if action == "dismiss" {
		status = "dismissed"
	}
	return crm.Op{Kind: crm.OpPatch, Entity: item.Entity, Record: item.ID, BaseVersion: rd.Version(item), Cells: []crm.Input{
		{Field: crm.ReviewStatus, Value: crm.ChoiceValue(status)}, {Field: crm.ReviewResolution, Value: crm.TextValue(action)}}}
}

// ResolveInput is the input of Resolve.
type ResolveInput struct {
	app.ByID
	Body api.ResolveRequest
}

// Resolve closes a review item. It is an ordinary edit based on this node's current record versions, and
// the item closes only if the edit is accepted. Applying an item also applies the items that depend on it.
func Resolve(ctx context.Context, c *app.Call, in ResolveInput) (app.Written, error) {
	if (in.Body.Fields != nil || in.Body.Rows != nil) && in.Body.Action != "apply" {
		return app.Written{}, app.Invalid("fields", "fields can be set only with the apply action")
	}
	if in.Body.Value != "" && in.Body.Action != "use_other" {
		return app.Written{}, app.Invalid("value", "a value can be chosen only with the use_other action")
	}
	if in.Body.Action != "apply" {
		return closeItem(ctx, c, in)
	}
	return applyItem(ctx, c, &reapplication{id: in.ID}, in.Body)
}

// corrections are the values that a reviewer enters in place of those of a held edit, by record ID.
type corrections map[string]api.Fields

// applyItem runs r with the edits of its entries, and the corrections in req.
func applyItem(ctx context.Context, c *app.Call, r *reapplication, req api.ResolveRequest) (app.Written, error) {
	var corrected string // the record that gets the fields
	var shown *crm.Record
	var shownEdit crm.Request
	r.fields = req.Fields
	r.resolve = func(rd *app.Reader, id crm.RecordID, ed *app.Edit) error {
		_, entry, err := app.LiveRecord(rd.Reader, "review", id)
		if err != nil {
			return err
		}
		if shown == nil && len(req.Rows) > 0 {
			if err := checkRows(rd, r.id, req.Rows); err != nil {
				return err
			}
		}
		isBlocked, subject := crm.DisputeKindOf(entry) == crm.DisputeBlocked, entry.Value(crm.ReviewRecord).Str()
		isShown := isBlocked && corrected == "" || !isBlocked && id == r.id
		ops := parseReviewOps(entry.Value(crm.ReviewOps).Str())
		r.corrections = corrections{}
		if isShown {
			corrected = subject
		}
		if isShown && entry.Value(crm.ReviewCode).Str() == string(crm.CodeNotFound) {
			r.link = findLinkCorrection(ops, entry.Value(crm.ReviewMessage).Str(), req.Fields)
		}
		fields := maps.Clone(req.Fields)
		if r.link.field != "" {
			delete(fields, r.link.field)
		}
		if len(req.Rows) > 0 && (isShown || isBlocked) {
			r.corrections = rowsOf(ops, req.Rows)
		}
		savesAgain := isBlocked && subject == corrected && indexOfSave(ops, subject) >= 0
		if (isShown || savesAgain) && len(fields) > 0 {
			if req.Rows[subject] != nil {
				return app.Invalid("rows", "set either fields or rows for a record, not both")
			}
			r.corrections[subject] = fields
		}
		r.link.addTo(r.corrections, ops)
		if err = buildApplyEdit(rd, entry, r.corrections, ed); isShown {
			shown, shownEdit = entry, ed.Request
		}
		return err
	}
	out, err := r.run(ctx, c)
	return out, nameRefusedRow(ctx, c, shown, shownEdit, err)
}

// buildApplyEdit builds the edit that applies and closes an entry.
func buildApplyEdit(rd *app.Reader, entry *crm.Record, corrected corrections, ed *app.Edit) error {
	item, err := reviewOf(rd, entry)
	switch {
	case err != nil:
		return err
	case item.Status != "open":
		return closedError(item)
	case len(item.Actions) == 0:
		return rd.PrecheckOps([]crm.Op{closingOp(rd, entry, "dismiss")}) // the error explains why there are no actions
	}
	for _, record := range slices.Sorted(maps.Keys(corrected)) {
		if err := overrideRejectedFields(rd.Schema(), &item, record, corrected[record]); err != nil {
			return err
		}
	}
	if err := reapplyRejectedOps(rd, item, ed); err != nil {
		return err
	}
	ed.Intent = crm.ApplyIntent(item.Intent)
	ed.Ops = append(ed.Ops, closingOp(rd, entry, "apply"))
	ed.Guards = append(ed.Guards, openGuard(entry.ID))
	ed.Result.Records = append(ed.Result.Records, entry.Ref())
	return nil
}

func closedError(item api.ReviewItem) error {
	return &crm.Error{Code: crm.CodeGuard, Item: item.ID, Message: "the review item is already " + item.Status}
}

// closeItem resolves an item without applying any held ops.
func closeItem(ctx context.Context, c *app.Call, in ResolveInput) (app.Written, error) {
	var edits []crm.Request
	var records []crm.RecordRef
	return c.WriteMany(ctx, func(rd *app.Reader, ed *app.Edit) (err error) {
		if len(edits) == 0 {
			if edits, err = planClosing(rd, in); err != nil {
				return err
			}
			for _, op := range edits[0].Ops {
				if op.Entity != crm.EntityReview || op.Record == in.ID {
					records = append(records, op.Ref())
				}
			}
		}
		ed.Intent, ed.Ops, ed.Guards, edits = edits[0].Intent, edits[0].Ops, edits[0].Guards, edits[1:]
		ed.Result = crm.Result{Records: records, HasMoreEdits: len(edits) > 0}
		return nil
	})
}

func planClosing(rd *app.Reader, in ResolveInput) ([]crm.Request, error) {
	d, err := (&reviewQueue{Reader: rd}).disputeByID(in.ID)
	if err != nil {
		return nil, err
	}
	if !slices.Contains([]string{"use_other", "keep_current", "dismiss"}, in.Body.Action) {
		return planRemedy(rd, d, in.Body)
	}
	item, err := reviewOf(rd, newest(d.entries))
	chosen := slices.IndexFunc(d.others, func(v api.ReviewValue) bool { return v.ID == in.Body.Value })
	var ops []crm.Op
	switch {
	case err != nil:
	case item.Status != "open":
		err = closedError(item)
	case in.Body.Current != "" && (d.current == nil || d.current.ID != in.Body.Current):
		err = &crm.Error{Code: crm.CodeConflict, Message: skipStale}
	case in.Body.Action != "use_other", len(item.Actions) == 0: // closingEdits explains why there are no actions
	case item.Lost == nil || d.field == nil:
		err = app.Invalid("action", "this item has no losing value to restore; use one of: %s", strings.Join(item.Actions, ", "))
	case in.Body.Value == "":
		ops, err = d.valueOps(rd, item.Lost.Value)
	case chosen < 0:
		err = app.Invalid("value", "%q is not the ID of one of the item's other values", app.Truncate(in.Body.Value))
	default:
		ops, err = d.valueOps(rd, d.others[chosen].Value)
	}
	if err != nil {
		return nil, err
	}
	decision := ""
	if in.Body.Action == "dismiss" && d.holdsEdits() && !holdsFile(rd.Schema(), d.entries) { // it can be undone
		decision = rd.App.NewID().String()
	}
	return d.closingEdits(rd, in.Body.Action, decision, ops)
}

// overrideRejectedFields makes the rejected edit set the given fields of the record.
func overrideRejectedFields(schema *crm.Schema, item *api.ReviewItem, record string, fields api.Fields) error {
	var i int
	if item.Ops, i = opToCorrect(item.Ops, record, fields); i < 0 {
		return app.Invalid("fields", "the rejected edit sets no fields of %s %s; apply it without changes", item.Entity, app.Truncate(record))
	}
	e, err := app.EntityOf(schema, item.Ops[i].Entity)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if _, err := app.WritableField(e, name); err != nil {
			return err
		}
	}
	if item.Ops[i].Fields == nil {
		item.Ops[i].Fields = map[string]json.RawMessage{}
	}
	maps.Insert(item.Ops[i].Fields, fields.JSON())
	return nil
}

// reapplyRejectedOps adds the rejected ops to the edit, based on this node's current record versions. The
// original base versions are discarded: they no longer apply and may be in an old format.
func reapplyRejectedOps(rd *app.Reader, item api.ReviewItem, ed *app.Edit) error {
	for i := range item.Ops {
		item.Ops[i].ETag = ""
	}
	ops, err := crm.ParseOps(rd.Schema(), item.Ops)
	if err != nil {
		return err
	}
	if len(ops) == 0 {
		return app.Invalid("action", "this item has no edit to apply; use one of: %s", strings.Join(item.Actions, ", "))
	}
	for i := range ops {
		e := rd.Schema().EntityByID(ops[i].Entity)
		if ops[i].BaseVersion, err = app.CurrentVersion(rd, e, ops[i].Record); err != nil {
			return err
		}
		ed.AddToResult(e, ops[i].Record)
	}
	ed.Ops = ops
	return nil
}
