package records

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// ReviewsInput is the input of ListReviews.
type ReviewsInput struct {
	Status string       `query:"status" doc:"open (the default), resolved, dismissed or all"`
	Kind   string       `query:"kind" doc:"conflict, collision, parked, rejected, duplicate, alert or notice"`
	Entity string       `query:"entity" doc:"Only items about this entity or, with record, the entity of that record"`
	Record crm.RecordID `query:"record" doc:"Only items about the record with this ID, or that name it as related"`
	Paging
}

// ListReviews returns a page of the review queue, newest first.
func ListReviews(rd *app.Reader, in ReviewsInput) (api.ReviewItemList, error) {
	l, err := reviewQuery(rd, in)
	if err != nil {
		return api.ReviewItemList{}, err
	}
	page, err := rd.List(l)
	if err != nil {
		return api.ReviewItemList{}, err
	}
	rd.RecordsScanned += page.Scanned
	out := api.ReviewItemList{Items: make([]api.ReviewItem, len(page.Records)), Next: page.Next}
	for i, rec := range page.Records {
		if out.Items[i], err = redactedReview(rd, rec); err != nil {
			return out, err
		}
	}
	return out, nil
}

func reviewQuery(rd *app.Reader, in ReviewsInput) (l query.List, err error) {
	schema := rd.Schema()
	e := schema.EntityByID(crm.EntityReview)
	l = query.List{Entity: e, Cursor: in.Cursor, Limit: in.Limit}
	var conditions []string
	for _, c := range [][2]string{{field.Status, cmp.Or(in.Status, "open")}, {field.Kind, in.Kind}} {
		name, value := c[0], c[1]
		if value == "" || name == "status" && value == "all" {
			continue
		}
		if err := e.Field(name).Check(crm.ChoiceValue(value)); err != nil {
			return l, err
		}
		conditions = append(conditions, name+` == "`+value+`"`)
	}
	if in.Entity != "" || !in.Record.IsZero() {
		condition, err := subjectFilter(rd, in.Entity, in.Record)
		if err != nil {
			return l, err
		}
		conditions = append(conditions, condition)
	}
	if l.Where, err = query.Parse(schema, e, strings.Join(conditions, " && ")); err != nil {
		return l, err
	}
	l.Sort, err = query.ParseSort(e, "-created_at")
	return l, err
}

// subjectFilter returns the filter for the items that have a record as their subject or as a related record.
// Without an entity, it matches every record with the ID. Without an ID, it matches every subject of the entity.
// The filter avoids the OR operator where possible, because such a condition cannot use the index.
func subjectFilter(rd *app.Reader, entity string, id crm.RecordID) (string, error) {
	filter, entities := `record == "`+id.String()+`"`, rd.Schema().Entities
	if entity != "" {
		e, err := app.EntityOf(rd.Schema(), entity)
		if err != nil {
			return "", err
		}
		ofEntity := `entity == "` + e.Name + `"`
		if id.IsZero() {
			return ofEntity, nil
		}
		filter, entities = filter+" && "+ofEntity, []*crm.Entity{e}
	}
	reviews := rd.Schema().EntityByID(crm.EntityReview)
	for _, e := range entities {
		ref := crm.SubjectRef(e, id)
		for _, err := range rd.Having(reviews, reviews.FieldByID(crm.ReviewRelated), crm.ChoicesValue(ref)) {
			if err != nil {
				return "", err
			}
			filter = `((` + filter + `) || "` + ref + `" in related)`
			break
		}
	}
	return filter, nil
}

// GetReview returns one review item.
func GetReview(rd *app.Reader, in app.ByID) (api.ReviewItem, error) {
	rd.RecordsScanned++
	_, rec, err := app.LiveRecord(rd.Reader, "review", in.ID)
	if err != nil {
		return api.ReviewItem{}, err
	}
	rd.ETag = rd.Version(rec).String()
	return redactedReview(rd, rec)
}

// redactedReview returns a review item with its encrypted values redacted. The stored review record is
// unchanged, because Resolve needs the values.
func redactedReview(rd *app.Reader, rec *crm.Record) (api.ReviewItem, error) {
	rd.DiscloseRefs(rec.Ref())
	item, err := reviewOf(rd, rec)
	if err == nil {
		err = describeHeld(rd, []*crm.Record{rec}, &item)
	}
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
		CreatedAt: rec.Value(crm.FieldCreatedAt).Time(), Message: text(crm.ReviewMessage), Code: crm.Code(text(crm.ReviewCode)),
		Entity: text(crm.ReviewEntity), Record: text(crm.ReviewRecord), Field: text(crm.ReviewField),
		Kept: parseConflictSide(text(crm.ReviewKept)), Lost: parseConflictSide(text(crm.ReviewLost)), Base: parseConflictSide(text(crm.ReviewBase)),
		Intent: text(crm.ReviewIntent), Actor: text(crm.ReviewActor), Account: text(crm.ReviewAccount),
		Node: crm.NodeID(rec.Value(crm.ReviewNode).Int()), Seq: crm.Seq(rec.Value(crm.ReviewSeq).Int()),
		DependsOn: text(crm.ReviewDependsOn), Resolution: text(crm.ReviewResolution)}
	item.Ops = parseReviewOps(text(crm.ReviewOps))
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

// isForbidden reports whether the caller lacks a permission for the ops. An op with an invalid value is
// checked without its values, because the caller can correct them.
func isForbidden(rd *app.Reader, stored ...crm.OpJSON) bool {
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
	return crm.CodeOf(rd.PrecheckOps(ops)) == crm.CodeForbidden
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
	if in.Body.Fields != nil && in.Body.Action != "apply" {
		return app.Written{}, app.Invalid("fields", "fields can be set only with the apply action")
	}
	resolve := func(rd *app.Reader, id crm.RecordID, ed *app.Edit) error {
		body := in.Body
		if id != in.ID {
			body = api.ResolveRequest{Action: "apply"}
		}
		e, rec, err := app.LiveRecord(rd.Reader, "review", id)
		if err != nil {
			return err
		}
		return buildResolutionEdit(rd, e, rec, body, ed)
	}
	if in.Body.Action == "apply" {
		return reapply(ctx, c, in.ID, resolve)
	}
	return c.WriteMany(ctx, func(rd *app.Reader, ed *app.Edit) error { return resolve(rd, in.ID, ed) })
}

func buildResolutionEdit(rd *app.Reader, e *crm.Entity, rec *crm.Record, req api.ResolveRequest, ed *app.Edit) error {
	action, fields := req.Action, maps.Collect(req.Fields.JSON())
	item, err := reviewOf(rd, rec)
	if err != nil {
		return err
	}
	if item.Status != "open" {
		return &crm.Error{Code: crm.CodeGuard, Item: item.ID, Message: "the review item is already " + item.Status}
	}
	if len(item.Actions) == 0 {
		return rd.PrecheckOps([]crm.Op{closingOp(rd, rec, "dismiss")}) // the error explains why there are no actions
	}
	isRemedy := slices.ContainsFunc(item.Remedies, func(r api.Remedy) bool { return r.Action == action })
	if isRemedy {
		remedy, err := chooseRemedy(item, req)
		if err != nil {
			return err
		}
		item.Ops = remedy.Ops
	}
	switch {
	case action == "keep_current", action == "dismiss":
	case action == "use_other":
		err = restoreLosingValue(rd, item, ed)
	case action == "apply", isRemedy:
		if err = overrideRejectedFields(rd.Schema(), &item, fields); err == nil {
			err = reapplyRejectedOps(rd, item, ed)
		}
	default:
		err = app.Invalid("action", "%q is not one of: %s", app.Truncate(action), strings.Join(item.Actions, ", "))
	}
	if err != nil {
		return err
	}
	ed.Intent = "review." + action
	ed.Ops = append(ed.Ops, closingOp(rd, rec, action))
	ed.Guards = append(ed.Guards, crm.Guard{Kind: crm.GuardEquals, Entity: e.ID, Record: rec.ID, Field: crm.ReviewStatus, Value: crm.ChoiceValue("open")})
	ed.AddToResult(e, rec.ID)
	return nil
}

// restoreLosingValue writes the losing value of a conflict to the record.
func restoreLosingValue(rd *app.Reader, item api.ReviewItem, ed *app.Edit) error {
	id, err := crm.ParseRecordID(item.Record)
	if err != nil || item.Lost == nil || item.Field == "" {
		return app.Invalid("action", "this item has no losing value to restore; use one of: %s", strings.Join(item.Actions, ", "))
	}
	e, rec, err := app.LiveRecord(rd.Reader, item.Entity, id)
	if err != nil {
		return err
	}
	f, err := app.WritableField(e, item.Field)
	if err != nil {
		return err
	}
	v, err := f.ParseJSON(item.Lost.Value)
	if err != nil {
		return err
	}
	ed.Ops = []crm.Op{{Kind: crm.OpPatch, Entity: e.ID, Record: rec.ID, BaseVersion: rd.Version(rec), Cells: []crm.Input{{Field: f.ID, Value: v}}}}
	ed.AddToResult(e, rec.ID)
	return nil
}

// overrideRejectedFields sets the given fields in the rejected op that creates or patches the item's
// record.
func overrideRejectedFields(schema *crm.Schema, item *api.ReviewItem, fields map[string]json.RawMessage) error {
	if len(fields) == 0 {
		return nil
	}
	i := slices.IndexFunc(item.Ops, func(op crm.OpJSON) bool { return op.Record == item.Record && (op.Op == "create" || op.Op == "patch") })
	if i < 0 {
		return app.Invalid("fields", "the rejected edit sets no fields of %s %s; apply it without changes", item.Entity, item.Record)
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
	maps.Copy(item.Ops[i].Fields, fields)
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
