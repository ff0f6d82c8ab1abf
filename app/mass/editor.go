package mass

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// The entities that record a mass update.
const (
	headEntity = "mass_update"
	partEntity = "mass_update_part"
)

// An editor builds the ops of one batch.
type editor interface {
	// ops returns the ops on a target. If it returns none, it has set the target's status.
	ops(rd *store.Reader, t *Target) ([]crm.Op, error)
	// partOps returns the ops on parts that go into one edit with the ops of the targets. last says
	// that no target of the batch comes after them.
	partOps(targets []*Target, last bool, newID func() crm.RecordID) []crm.Op
}

func (p *Plan) editor(rd *store.Reader, batch []*Target) (editor, error) {
	parts, err := app.EntityOf(rd.Schema(), partEntity)
	if err != nil {
		return nil, err
	}
	if p.Request.Verb == api.MassUndo {
		u := reverter{parts: parts}
		if u.entity, err = app.EntityOf(rd.Schema(), p.Request.Entity); err != nil {
			return nil, err
		}
		if u.part, err = rd.Record(parts.ID, batch[0].Part); u.part != nil {
			u.seen = rd.Token(u.part)
		}
		return u, err
	}
	u := updater{id: p.ID, parts: parts}
	if u.change, err = parse(rd.Schema(), p.Request); err != nil {
		return nil, err
	}
	head, err := rd.Record(catalog.MassUpdate, p.ID)
	u.undone = head != nil && value(rd, head, "status").Str() == "undone"
	return u, err
}

// An updater patches, deletes or restores records.
type updater struct {
	change
	id     crm.RecordID
	parts  *crm.Entity
	undone bool // the mass update was undone before it finished
}

func (u updater) ops(rd *store.Reader, t *Target) ([]crm.Op, error) {
	rec, err := rd.Record(u.entity.ID, t.Record)
	ok := false
	if rec != nil && !u.undone {
		ok, err = u.matches(rd, rec)
	}
	if err != nil {
		return nil, err
	}
	if !ok {
		t.Status = Skipped
		return nil, nil
	}
	ops := slices.Clone(u.change.ops)
	for i := range ops {
		ops[i].Record, ops[i].Seen = t.Record, t.Seen
	}
	return ops, nil
}

func (u updater) partOps(targets []*Target, _ bool, newID func() crm.RecordID) []crm.Op {
	if len(targets) == 0 {
		return nil
	}
	words := []string{u.entity.Name}
	for _, t := range targets {
		words = append(words, t.Record.String())
	}
	return []crm.Op{{Kind: crm.OpCreate, Entity: u.parts.ID, Record: newID(),
		Cells: cells(u.parts, map[string]crm.Value{headEntity: crm.LinkValue(u.id), "records": crm.TextValue(strings.Join(words, " "))})}}
}

// A reverter undoes the edit that created one part.
type reverter struct {
	entity, parts *crm.Entity
	part          *crm.Record // nil: the masters rejected that edit
	seen          crm.Token   // of part
}

func (u reverter) undone() bool { return u.part.Value(u.parts.Field("undone").ID).Bool() }

func (u reverter) ops(rd *store.Reader, t *Target) ([]crm.Op, error) {
	if t.Problems = nil; u.part == nil {
		t.Status = Skipped
		return nil, nil
	}
	rec, err := rd.Record(u.entity.ID, t.Record)
	if err != nil {
		return nil, err
	}
	if rec == nil {
		t.fail(notFound(t.Record))
		return nil, nil
	}
	past, err := rd.Past(rec)
	if err != nil {
		return nil, err
	}
	merge, err := rd.Record(crm.EntityMerge, crm.MergeID(rec.Entity, rec.ID))
	if err != nil {
		return nil, err
	}
	edit := u.part.Cell(crm.FieldCreatedAt).Stamp
	ops, left := rec.Undo(u.entity, past, merge, edit.Node, edit.Seq)
	for _, l := range left {
		problem := Problem{Code: crm.CodeConflict, Message: cmp.Or(l.Why, "changed since by "+l.By.Actor)}
		if f := u.entity.FieldByID(l.Field); f != nil {
			problem.Field = f.Name
		}
		t.Problems = append(t.Problems, problem)
	}
	switch {
	case u.undone() && t.Status == Queued: // by a run that crashed; a counter must not count back twice
		t.Status = Changed
		return nil, nil
	case len(ops) == 0:
		t.Status = Unchanged
		return nil, nil
	}
	for i := range ops {
		ops[i].Seen = rd.Token(rec)
	}
	return ops, nil
}

func (u reverter) partOps(_ []*Target, last bool, _ func() crm.RecordID) []crm.Op {
	if !last || u.part == nil || u.undone() {
		return nil
	}
	return []crm.Op{{Kind: crm.OpPatch, Entity: u.parts.ID, Record: u.part.ID, Seen: u.seen, Cells: cells(u.parts, map[string]crm.Value{"undone": crm.BoolValue(true)})}}
}

// selectUndo selects the records of the parts that are not undone yet.
func selectUndo(rd *store.Reader, req api.MassUpdate) (*Plan, error) {
	if req.Name+req.Entity+req.Filter != "" || len(req.Records)+len(req.Set)+len(req.Add)+len(req.Remove) > 0 {
		return nil, app.Invalid("verb", "an undo takes only the id of a mass update")
	}
	id, err := crm.ParseRecordID(req.ID)
	if err != nil {
		return nil, app.Invalid("id", "%s", err.Error())
	}
	_, head, err := app.LiveRecord(rd, headEntity, id)
	if err != nil {
		return nil, err
	}
	p := &Plan{ID: id, Request: api.MassUpdate{Verb: api.MassUndo, Entity: value(rd, head, "entity").Str()}}
	return p, eachPart(rd, id, func(part *crm.Record, records []crm.RecordID) error {
		if !value(rd, part, "undone").Bool() {
			for _, id := range records {
				p.Targets = append(p.Targets, &Target{Record: id, Part: part.ID})
			}
		}
		return nil
	})
}

// eachPart calls fn with each part of a mass update and the records that it lists.
func eachPart(rd *store.Reader, head crm.RecordID, fn func(part *crm.Record, records []crm.RecordID) error) error {
	e, err := app.EntityOf(rd.Schema(), partEntity)
	if err != nil {
		return err
	}
	for part, err := range rd.Children(crm.Child{Entity: e, Field: e.Field(headEntity)}, head) {
		if err != nil {
			return err
		}
		var records []crm.RecordID
		_, ids, _ := strings.Cut(value(rd, part, "records").Str(), " ") // the entity comes first
		for word := range strings.FieldsSeq(ids) {
			id, err := crm.ParseRecordID(word)
			if err != nil {
				return app.Invalid(part.ID.String(), "this part of the mass update is malformed: %s", err.Error())
			}
			records = append(records, id)
		}
		if err := fn(part, records); err != nil {
			return err
		}
	}
	return nil
}

// value returns a field of a record that rd has returned, null if rd does not show the field.
func value(rd *store.Reader, rec *crm.Record, field string) crm.Value {
	if f := rd.Schema().EntityByID(rec.Entity).Field(field); f != nil {
		return rec.Value(f.ID)
	}
	return crm.Value{}
}

// cells returns the values that are not null, by field id.
func cells(e *crm.Entity, values map[string]crm.Value) (out []crm.Input) {
	for _, f := range e.Fields {
		if v := values[f.Name]; !v.IsNull() {
			out = append(out, crm.Input{Field: f.ID, Value: v})
		}
	}
	return out
}
