package app

import (
	"iter"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// LiveRecord is [AnyRecord], but fails with crm.CodeDeleted or crm.CodeErased for a deleted record.
func LiveRecord(rd *store.Reader, entity string, id crm.RecordID) (*crm.Entity, *crm.Record, error) {
	e, rec, err := AnyRecord(rd, entity, id)
	if err == nil && rec.Deleted && rec.Erased() {
		message := "the " + strings.ToLower(e.Label) +
			" was permanently erased at the person's request and cannot be restored"
		return e, rec, &crm.Error{Code: crm.CodeErased, Item: id.String(), Message: message}
	}
	if err == nil && rec.Deleted {
		err = &crm.Error{Code: crm.CodeDeleted, Item: id.String(), Message: "the " + strings.ToLower(e.Label) + " was deleted; restore it with POST …/restore"}
	}
	return e, rec, err
}

// AnyRecord returns a record even if it is deleted. For a merged record it returns the survivor. The error
// has crm.CodeNotFound if the record does not exist or is not visible to rd.
func AnyRecord(rd *store.Reader, entity string, id crm.RecordID) (*crm.Entity, *crm.Record, error) {
	e, err := EntityOf(rd.Schema(), entity)
	if err != nil {
		return nil, nil, err
	}
	rec, err := Survivor(rd, e, id)
	if err == nil && rec == nil {
		err = &crm.Error{Code: crm.CodeNotFound, Item: id.String(), Message: "no such " + strings.ToLower(e.Label) + " on this node"}
	}
	return e, rec, err
}

// Survivor returns the record with that ID, or the one that it was merged into. It returns nil if neither
// is visible to rd.
func Survivor(rd *store.Reader, e *crm.Entity, id crm.RecordID) (*crm.Record, error) {
	rec, err := rd.Record(e.ID, id)
	if err != nil || rec != nil && !rec.Deleted {
		return rec, err
	}
	if survivor, err := rd.Survivor(e.ID, id); survivor != nil || err != nil {
		return survivor, err
	}
	return rec, nil
}

// EntityOf returns the entity with that name, or a crm.CodeUnknownEntity error that suggests one.
func EntityOf(schema *crm.Schema, name string) (*crm.Entity, error) {
	if e := schema.Entity(name); e != nil {
		return e, nil
	}
	var known []string
	for _, e := range schema.Entities {
		known = append(known, e.Name)
	}
	return nil, &crm.Error{Code: crm.CodeUnknownEntity, Item: Truncate(name), Message: "no such entity" + query.Suggest(name, known)}
}

// UnknownField returns a crm.CodeUnknownField error that suggests a field of e.
func UnknownField(e *crm.Entity, name string) error {
	known := []string{"id"}
	for _, f := range e.ActiveFields() {
		known = append(known, f.Name)
	}
	return &crm.Error{Code: crm.CodeUnknownField, Item: Truncate(name), Message: e.Name + " has no such field" + query.Suggest(name, known)}
}

// EditedRecords yields the records of e that ops write, as each op would leave them. If fields are given, it
// skips ops that write none of them. If an op leaves one of these fields empty and the field is required,
// EditedRecords yields a crm.CodeRequired error, so that a validator does not report a misleading error about
// the empty value.
func EditedRecords(rd *store.Reader, e *crm.Entity, ops []crm.Op, fields ...string) iter.Seq2[*crm.Record, error] {
	isRelevantField := func(c crm.Input) bool {
		f := e.FieldByID(c.Field)
		return len(fields) == 0 || f != nil && slices.Contains(fields, f.Name)
	}
	return func(yield func(*crm.Record, error) bool) {
		for _, op := range ops {
			if op.Entity != e.ID || !slices.ContainsFunc(op.Cells, isRelevantField) {
				continue
			}
			old, err := rd.Record(e.ID, op.Record)
			r := op.Draft()
			if old != nil {
				r = old.WithMutation(&crm.Mutation{Ops: []crm.Op{op}})
			}
			for _, f := range e.Fields {
				setsField := func(c crm.Input) bool { return c.Field == f.ID }
				written := op.Kind == crm.OpCreate && f.Default == "" ||
					op.Kind == crm.OpPatch && slices.ContainsFunc(op.Cells, setsField)
				if err == nil && f.Required && !f.Retired && written && isRelevantField(crm.Input{Field: f.ID}) && r.Value(f.ID).IsNull() {
					err = &crm.Error{Code: crm.CodeRequired, Item: f.Name, Message: "the field must not be empty"}
				}
			}
			if !yield(r, err) {
				return
			}
		}
	}
}

// LinkedRecord returns the record that a link field of r points to, or nil if it is deleted or this node
// does not have it.
func LinkedRecord(rd *store.Reader, e *crm.Entity, r *crm.Record, field string) (*crm.Record, error) {
	f := e.Field(field)
	if f == nil || f.Kind != crm.Link || r.Value(f.ID).IsNull() {
		return nil, nil
	}
	target := rd.Schema().Entity(f.Target)
	if target == nil {
		return nil, nil
	}
	linked, err := rd.Record(target.ID, r.Value(f.ID).Link())
	if linked == nil || linked.Deleted {
		return nil, err
	}
	return linked, err
}

// May reports whether the reader's user may perform the action on a stored record.
func May(rd *store.Reader, action access.Action, e *crm.Entity, id crm.RecordID) (bool, error) {
	scoped, err := rd.ForAction(action)
	if err != nil || scoped.Schema().Entity(e.Name) == nil {
		return false, err
	}
	rec, err := scoped.Record(e.ID, id)
	return rec != nil, err
}

// ExportReader returns a reader of the records that the user may export. The error has crm.CodeForbidden
// if the user may export no record of e.
func ExportReader(rd *store.Reader, e *crm.Entity) (*store.Reader, error) {
	scoped, err := rd.ForAction(access.Export)
	if err == nil && scoped.Schema().Entity(e.Name) == nil {
		err = &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: "you do not have permission to export these records; contact an administrator"}
	}
	return scoped, err
}

// Matches reports whether a record, which may be deleted, satisfies a filter. A nil filter matches all.
func Matches(rd *store.Reader, where *query.Expr, rec *crm.Record) (ok bool, err error) {
	ev := query.Evaluator{View: rd, FollowDeleted: rec.Deleted}
	ok = ev.Match(where, rec.ID, rec.Value)
	return ok, ev.Err
}

// DeletedWithParent reports whether a record was deleted with its parent, so that restoring the
// parent restores it too.
func DeletedWithParent(rd *store.Reader, e *crm.Entity, rec *crm.Record) (bool, error) {
	f := e.Field(e.Parent)
	if !e.Owned || f == nil {
		return false, nil
	}
	parent, err := rd.Record(rd.Schema().Entity(f.Target).ID, rec.Value(f.ID).Link())
	return parent != nil && parent.Deleted && rec.DeletedWith(parent), err
}
