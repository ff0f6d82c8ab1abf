package crm

import (
	"encoding/binary"
	"slices"
)

// A Definition says what the number of a custom entity or field meant to the author of a mutation. Restored masters
// can give the numbers that they lost to other definitions.
type Definition struct {
	Entity EntityID
	Field  FieldID // 0: the entity itself
	Kind   Kind    // of the field
	Name   string
}

// IsCustom reports whether an admin or a plug-in defined the field or, if f is 0, the entity.
func IsCustom(e EntityID, f FieldID) bool {
	return f >= FirstCustomField || e >= FirstCustomEntity && (f == 0 || f >= FirstField)
}

// DefinitionsOf returns the custom entities and fields of s that m uses, in order of first use. They include the
// fields in which a new record gets a document number.
func DefinitionsOf(s *Schema, m *Mutation) (out []Definition) {
	add := func(e *Entity, id FieldID) {
		if e == nil || !IsCustom(e.ID, id) || DefinitionName(out, e.ID, id) != "" {
			return
		}
		if id == 0 {
			out = append(out, Definition{Entity: e.ID, Name: e.Name})
		} else if f := e.FieldByID(id); f != nil {
			out = append(out, Definition{e.ID, id, f.Kind, f.Name})
		}
	}
	for _, op := range m.Ops {
		e := s.EntityByID(op.Entity)
		add(e, 0)
		for _, in := range op.Cells {
			add(e, in.Field)
		}
		if e == nil || !op.Kind.MayCreate() {
			continue
		}
		for _, f := range e.Fields {
			if f.Series != "" {
				add(e, f.ID)
			}
		}
	}
	for _, g := range m.Guards {
		add(s.EntityByID(g.Entity), 0)
		add(s.EntityByID(g.Entity), g.Field)
	}
	return out
}

// DefinitionName returns the name that list has for the field or, if f is 0, the entity. It is empty if there is none.
func DefinitionName(list []Definition, e EntityID, f FieldID) string {
	if i := slices.IndexFunc(list, func(d Definition) bool { return d.Entity == e && d.Field == f }); i >= 0 {
		return list[i].Name
	}
	return ""
}

// maxDefinitions is the most definitions that a mutation can have.
const maxDefinitions = 4096

// AppendDefinitions appends the encoding of list in a mutation, which is nothing if it is empty.
func AppendDefinitions(dst []byte, list []Definition) []byte {
	if len(list) > 0 {
		dst = binary.AppendUvarint(dst, uint64(len(list)))
	}
	for _, d := range list {
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(d.Entity)), uint64(d.Field))
		dst = appendString(append(dst, byte(d.Kind)), d.Name)
	}
	return dst
}

func (d *decoder) definitions() (out []Definition) {
	n := d.count(4)
	if n == 0 || n > maxDefinitions {
		d.fail("%d definitions", n)
		return nil
	}
	for range n {
		next := Definition{EntityID(d.uint16()), FieldID(d.uint16()), Kind(d.byte()), d.string()}
		if !IsCustom(next.Entity, next.Field) || next.Name == "" || len(next.Name) > MaxName {
			d.fail("definition %d.%d", next.Entity, next.Field)
		}
		out = append(out, next)
	}
	return out
}
