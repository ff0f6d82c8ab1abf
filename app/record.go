package app

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// LiveRecord is [AnyRecord], but fails with crm.CodeDeleted or crm.CodeErased for a deleted record.
func LiveRecord(rd *store.Reader, entity string, id crm.RecordID) (*crm.Entity, *crm.Record, error) {
	e, rec, err := AnyRecord(rd, entity, id)
	if err == nil && rec.Deleted && rec.Erased() {
		return e, rec, &crm.Error{Code: crm.CodeErased, Item: id.String(), Message: "the " + strings.ToLower(e.Label) + " was erased, because the person asked for that; nothing brings it back"}
	}
	if err == nil && rec.Deleted {
		err = &crm.Error{Code: crm.CodeDeleted, Item: id.String(), Message: "the " + strings.ToLower(e.Label) + " was deleted; restore it with POST …/restore"}
	}
	return e, rec, err
}

// AnyRecord returns a record even if it is deleted. For a merged record it returns the survivor.
// The error has crm.CodeNotFound if the reader does not show it.
func AnyRecord(rd *store.Reader, entity string, id crm.RecordID) (*crm.Entity, *crm.Record, error) {
	e, err := EntityOf(rd.Schema(), entity)
	if err != nil {
		return nil, nil, err
	}
	rec, err := Survivor(rd, e, id)
	if err == nil && rec == nil {
		err = &crm.Error{Code: crm.CodeNotFound, Item: id.String(), Message: "this node holds no such " + strings.ToLower(e.Label)}
	}
	return e, rec, err
}

// Survivor returns the record with that id, or the one that it was merged into. It returns nil if
// the reader shows neither.
func Survivor(rd *store.Reader, e *crm.Entity, id crm.RecordID) (*crm.Record, error) {
	rec, err := rd.Record(e.ID, id)
	if err != nil || rec != nil && !rec.Deleted {
		return rec, err
	}
	if kept, err := crm.Survivor(rd.Record, e.ID, id); kept != nil || err != nil {
		return kept, err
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
	for _, f := range e.Shown() {
		known = append(known, f.Name)
	}
	return &crm.Error{Code: crm.CodeUnknownField, Item: Truncate(name), Message: e.Name + " has no such field" + query.Suggest(name, known)}
}

// Edited yields the records of e that ops write, as each op would leave them. If fields are named,
// it skips ops that write none of them. It yields crm.CodeRequired if an op leaves one of these
// fields empty that must have a value, so that a validator does not report that as something else.
func Edited(rd *store.Reader, e *crm.Entity, ops []crm.Op, fields ...string) iter.Seq2[*crm.Record, error] {
	relevant := func(c crm.Input) bool {
		f := e.FieldByID(c.Field)
		return len(fields) == 0 || f != nil && slices.Contains(fields, f.Name)
	}
	return func(yield func(*crm.Record, error) bool) {
		for _, op := range ops {
			if op.Entity != e.ID || !slices.ContainsFunc(op.Cells, relevant) {
				continue
			}
			old, err := rd.Record(e.ID, op.Record)
			r := op.Draft()
			if old != nil {
				r = old.With(&crm.Mutation{Ops: []crm.Op{op}})
			}
			for _, f := range e.Fields {
				written := op.Kind == crm.OpCreate && f.Default == "" || op.Kind == crm.OpPatch && slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return c.Field == f.ID })
				if err == nil && f.Required && !f.Retired && written && relevant(crm.Input{Field: f.ID}) && r.Value(f.ID).IsNull() {
					err = &crm.Error{Code: crm.CodeRequired, Item: f.Name, Message: "the field must not be empty"}
				}
			}
			if !yield(r, err) {
				return
			}
		}
	}
}

// TimeZone returns the zone with an IANA name, UTC for "". It refuses "Local", which means
// something different at each node. The error has crm.CodeInvalid.
func TimeZone(name string) (*time.Location, error) {
	zone, err := time.LoadLocation(name)
	if err != nil || name == "Local" {
		return nil, Invalid("time_zone", "unknown time zone %q; use an IANA name such as Europe/Oslo", Truncate(name))
	}
	return zone, nil
}

// Linked returns the live record that a link of r leads to, nil if there is none here.
func Linked(rd *store.Reader, e *crm.Entity, r *crm.Record, field string) (*crm.Record, error) {
	f := e.Field(field)
	if f == nil || f.Kind != crm.Link || r.Value(f.ID).IsNull() {
		return nil, nil
	}
	to := rd.Schema().Entity(f.Target)
	if to == nil {
		return nil, nil
	}
	found, err := rd.Record(to.ID, r.Value(f.ID).Link())
	if found == nil || found.Deleted {
		return nil, err
	}
	return found, err
}

// May reports whether the reader's user may do the action with a stored record.
func May(rd *store.Reader, action access.Action, e *crm.Entity, id crm.RecordID) (bool, error) {
	may, err := rd.To(action)
	if err != nil || may.Schema().Entity(e.Name) == nil {
		return false, err
	}
	rec, err := may.Record(e.ID, id)
	return rec != nil, err
}

// Exportable returns a reader of the records that the user may export. The error has
// crm.CodeForbidden if the user may export no record of e.
func Exportable(rd *store.Reader, e *crm.Entity) (*store.Reader, error) {
	may, err := rd.To(access.Export)
	if err == nil && may.Schema().Entity(e.Name) == nil {
		err = &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: "your role does not let you write these records into a file; ask who may, or an administrator"}
	}
	return may, err
}

// Matches reports whether a record, which may be deleted, satisfies a filter. A nil filter matches all.
func Matches(rd *store.Reader, where *query.Expr, rec *crm.Record) (ok bool, err error) {
	ok = where.Match(func(p *query.Path) crm.Value {
		if p.Link == nil {
			return p.Of(rec.Value(p.Field.ID))
		}
		linked, linkErr := rd.Record(p.Entity.ID, rec.Value(p.Link.ID).Link())
		err = cmp.Or(err, linkErr)
		return p.Value(linked)
	})
	return ok && err == nil, err
}

// DeletedWithParent reports whether a record was deleted with its parent, so that restoring the
// parent restores it too.
func DeletedWithParent(rd *store.Reader, e *crm.Entity, rec *crm.Record) (bool, error) {
	f := e.Field(e.Parent)
	if !e.Owned || f == nil {
		return false, nil
	}
	parent, err := rd.Record(rd.Schema().Entity(f.Target).ID, rec.Value(f.ID).Link())
	return parent != nil && parent.Deleted && parent.Stamp == rec.Stamp, err
}
