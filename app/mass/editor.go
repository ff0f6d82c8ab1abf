package mass

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// The names of the entities in which a mass update and its parts are stored.
const (
	massUpdateEntity = "mass_update"
	partEntity       = "mass_update_part"
)

// An editor builds the ops of one batch.
type editor interface {
	// ops returns the ops that change a target's record. If there are none, it sets the target's final status
	// instead.
	ops(rd *store.Reader, t *Target) ([]crm.Op, error)
}

func (p *Plan) newEditor(rd *store.Reader, batch []*Target) (editor, error) {
	if p.Request.By != "" {
		return newUserReverter(rd, p.Request), nil
	}
	parts, err := app.EntityOf(rd.Schema(), partEntity)
	if err != nil {
		return nil, err
	}
	if p.Request.Verb == api.MassUndo {
		part, err := rd.Record(parts.ID, batch[0].Part)
		return partReverter{part}, err
	}
	u := updater{id: p.ID, partDef: parts}
	if u.change, err = parseChange(rd.Schema(), p.Request, p.Zone, app.FilterOptions(rd, nil)); err != nil {
		return nil, err
	}
	massUpdate, err := rd.Record(catalog.MassUpdate, p.ID)
	u.undone = massUpdate != nil && rd.Row(massUpdate).Text(field.Status) == "undone"
	return u, err
}

// An updater patches, deletes or restores records.
type updater struct {
	change
	id      crm.RecordID
	partDef *crm.Entity
	undone  bool // the mass update was undone before it finished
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
		ops[i].Record, ops[i].BaseVersion = t.Record, t.Seen
	}
	return ops, nil
}

// partOps returns the ops that create the part of an edit.
func (u updater) partOps(targets []*Target, newID func() crm.RecordID) []crm.Op {
	words := []string{u.entity.Name}
	for _, t := range targets {
		words = append(words, t.Record.String())
	}
	return []crm.Op{{Kind: crm.OpCreate, Entity: u.partDef.ID, Record: newID(),
		Cells: toInputs(u.partDef, map[string]crm.Value{
			massUpdateEntity: crm.LinkValue(u.id),
			field.Records:    crm.TextValue(strings.Join(words, " ")),
		})}}
}

// A partReverter undoes the edit that created one part.
type partReverter struct {
	part *crm.Record // nil if the masters rejected the edit that created it
}

func (u partReverter) ops(rd *store.Reader, t *Target) ([]crm.Op, error) {
	if t.Problems = nil; u.part == nil {
		t.Status = Skipped
		return nil, nil
	}
	edit := u.part.Cell(crm.FieldCreatedAt).Stamp.Edit()
	return t.undoOps(rd, func(rec *crm.Record) (reversal, error) {
		return reversalOf(rd, rec, func(s crm.Stamp) bool { return s.Edit() == edit })
	})
}

// selectUndo returns the plan that undoes a mass update. Its targets are the records of all parts, so that
// another undo reverts what an earlier one skipped.
func selectUndo(rd *store.Reader, req api.MassUpdate) (*Plan, error) {
	if req.Name+req.Entity+req.Filter != "" || len(req.Records)+len(req.Set)+len(req.Add)+len(req.Remove) > 0 {
		return nil, app.Invalid("verb", "an undo takes only the id of a mass update")
	}
	id, err := crm.ParseRecordID(req.ID)
	if err != nil {
		return nil, app.Invalid("id", "%s", err.Error())
	}
	_, massUpdate, err := app.LiveRecord(rd, massUpdateEntity, id)
	if err != nil {
		return nil, err
	}
	p := &Plan{ID: id, Request: api.MassUpdate{Verb: api.MassUndo, Entity: rd.Row(massUpdate).Text(field.Entity)}}
	e, err := app.EntityOf(rd.Schema(), p.Request.Entity)
	if err != nil {
		return nil, err
	}
	return p, eachPart(rd, id, func(part *crm.Record, records []crm.RecordID) error {
		for _, id := range records {
			p.Targets = append(p.Targets, &Target{Entity: e.Name, Record: id, Part: part.ID})
		}
		return nil
	})
}

// addLateParts adds to an undo the records of the parts that have arrived since it was selected. They fail if they
// change privileges, because step-up authentication was checked without them.
func (p *Plan) addLateParts(rd *store.Reader) error {
	late, err := selectUndo(rd, api.MassUpdate{ID: p.ID.String()})
	if err != nil {
		return err
	}
	known := map[crm.RecordID]bool{}
	for _, t := range p.Targets {
		known[t.Part] = true
	}
	late.Targets = slices.DeleteFunc(late.Targets, func(t *Target) bool { return known[t.Part] })
	privileged, err := late.ChangesPrivileges(rd)
	if err != nil {
		return err
	}
	if privileged {
		const message = "the mass update changed this record after the undo was requested; undo it again"
		for _, t := range late.Targets {
			t.fail(&crm.Error{Code: crm.CodeConflict, Message: message})
		}
	}
	p.Targets = append(p.Targets, late.Targets...)
	return nil
}

// eachPart calls fn with each part of a mass update and the records that it lists.
func eachPart(rd *store.Reader, massUpdate crm.RecordID, fn func(part *crm.Record, records []crm.RecordID) error) error {
	e, err := app.EntityOf(rd.Schema(), partEntity)
	if err != nil {
		return err
	}
	for part, err := range rd.Children(crm.Child{Entity: e, Field: e.Field(massUpdateEntity)}, massUpdate) {
		if err != nil {
			return err
		}
		var records []crm.RecordID
		_, ids, _ := strings.Cut(rd.Row(part).Text(field.Records), " ") // the first word is the entity name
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

// toInputs converts the non-null values, keyed by field name, to the inputs of an op.
func toInputs(e *crm.Entity, values map[string]crm.Value) (out []crm.Input) {
	for _, f := range e.Fields {
		if v := values[f.Name]; !v.IsNull() {
			out = append(out, crm.Input{Field: f.ID, Value: v})
		}
	}
	return out
}
