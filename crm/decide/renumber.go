package decide

import (
	"math"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// hasLostSchema reports whether a restore has lost the version of the schema that m was made under.
func hasLostSchema(m *crm.Mutation, l crm.Lineage) bool {
	return m.Timeline != 0 && l.Clamp(crm.Version{Rev: m.Schema}, m.Timeline).Rev != m.Schema
}

// withCurrentNumbers returns m with the numbers that its custom entities and fields have in s, if a restore has lost
// its schema. They are matched by name and kind. One that s lacks gets a number that s does not use. Only those
// remain in the Definitions of the result.
func withCurrentNumbers(s *crm.Schema, m *crm.Mutation, l crm.Lineage) *crm.Mutation {
	if len(m.Definitions) == 0 {
		return m
	}
	out := *m
	if out.Definitions = nil; !hasLostSchema(m, l) {
		return &out
	}
	r := renumbering{schema: s, entities: map[crm.EntityID]crm.EntityID{}, fields: map[fieldNumber]crm.FieldID{}, unused: math.MaxUint16}
	for _, def := range m.Definitions {
		if def.Field == 0 {
			r.addEntity(def)
		}
	}
	for _, def := range m.Definitions {
		if def.Field != 0 {
			r.addField(def)
		}
	}
	out.Ops, out.Guards, out.Definitions = slices.Clone(m.Ops), slices.Clone(m.Guards), r.lost
	for i, op := range m.Ops {
		out.Ops[i].Entity, out.Ops[i].Cells = r.entity(op.Entity), slices.Clone(op.Cells)
		for j, in := range op.Cells {
			out.Ops[i].Cells[j].Field = r.field(op.Entity, in.Field)
		}
	}
	for i, g := range m.Guards {
		out.Guards[i].Entity, out.Guards[i].Field = r.entity(g.Entity), r.field(g.Entity, g.Field)
	}
	return &out
}

type fieldNumber struct {
	entity crm.EntityID
	field  crm.FieldID
}

// A renumbering maps the numbers of a lost schema to those of the current one.
type renumbering struct {
	schema   *crm.Schema
	entities map[crm.EntityID]crm.EntityID
	fields   map[fieldNumber]crm.FieldID // by the old numbers
	lost     []crm.Definition            // with the new numbers
	unused   uint16                      // the next number to try for a lost definition
}

func (r *renumbering) entity(old crm.EntityID) crm.EntityID {
	if id, ok := r.entities[old]; ok {
		return id
	}
	return old
}

func (r *renumbering) field(e crm.EntityID, old crm.FieldID) crm.FieldID {
	if id, ok := r.fields[fieldNumber{e, old}]; ok {
		return id
	}
	return old
}

func (r *renumbering) addEntity(def crm.Definition) {
	e := r.schema.Entity(def.Name)
	if e != nil && crm.IsCustom(e.ID, 0) {
		r.entities[def.Entity] = e.ID
		return
	}
	for r.schema.EntityByID(crm.EntityID(r.unused)) != nil {
		r.unused--
	}
	r.entities[def.Entity], r.unused = crm.EntityID(r.unused), r.unused-1
	if e == nil { // a branch must not redirect an edit to a built-in entity
		r.lost = append(r.lost, crm.Definition{Entity: r.entity(def.Entity), Name: def.Name})
	}
}

func (r *renumbering) addField(def crm.Definition) {
	old := fieldNumber{def.Entity, def.Field}
	var f *crm.Field
	def.Entity = r.entity(def.Entity)
	e := r.schema.EntityByID(def.Entity)
	if e != nil {
		f = e.Field(def.Name)
	}
	isCustom := f == nil || crm.IsCustom(e.ID, f.ID)
	// A ciphertext is bound to its numbers. In another field it would be unreadable, so it does not keep its name either.
	if f != nil && isCustom && f.Kind == def.Kind && (f.Kind != crm.Encrypted || old == fieldNumber{e.ID, f.ID}) {
		r.fields[old] = f.ID
		return
	}
	for e != nil && e.FieldByID(crm.FieldID(r.unused)) != nil {
		r.unused--
	}
	def.Field, r.unused = crm.FieldID(r.unused), r.unused-1
	if r.fields[old] = def.Field; isCustom && def.Kind != crm.Encrypted {
		r.lost = append(r.lost, def)
	}
}
