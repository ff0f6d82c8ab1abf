package crm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// A Side is one of two conflicting values, with the actor, node and time of the edit that set it.
type Side struct {
	Value json.RawMessage `json:"value"`
	Actor string          `json:"actor,omitempty"`
	Node  NodeID          `json:"node,omitempty"`
	At    *time.Time      `json:"at,omitempty"`
}

// OpJSON is the JSON form of an op, used in the API and in review items.
type OpJSON struct {
	Op     string                     `json:"op"`
	Entity string                     `json:"entity"`
	Record string                     `json:"record"`
	ETag   string                     `json:"etag,omitempty"` // a record version
	Fields map[string]json.RawMessage `json:"fields,omitempty"`
	From   json.RawMessage            `json:"from,omitempty"` // for a transition: the old value
	Into   string                     `json:"into,omitempty"` // for a merge: the surviving record
}

// FormatOps converts ops to their JSON form. Entities and fields that the schema does not have are
// identified by their names in lost, or else by number.
func FormatOps(s *Schema, ops []Op, lost ...Definition) []OpJSON {
	out := make([]OpJSON, 0, len(ops))
	for _, op := range ops {
		e := s.EntityByID(op.Entity)
		opJSON := OpJSON{Op: op.Kind.String(), Entity: fmt.Sprint(op.Entity), Record: op.Record.String(), ETag: op.BaseVersion.String()}
		if e != nil {
			opJSON.Entity = e.Name
		} else if name := DefinitionName(lost, op.Entity, 0); name != "" {
			opJSON.Entity = name
		}
		if e != nil && e.Secret {
			op.Cells = nil // the result is shown to users, so omit secrets
		}
		if survivorID := op.MergeSurvivorID(); !survivorID.IsZero() {
			opJSON.Op, opJSON.Into, op.Cells = "merge", survivorID.String(), nil
		}
		for i, c := range op.Cells {
			if c.Field == FieldUpdatedAt {
				continue // only a migration may give a source time, so the ops could not be applied again
			}
			if e != nil && e.FieldByID(c.Field) != nil && e.FieldByID(c.Field).Internal {
				continue // see InternalValues
			}
			if e != nil {
				c.Value = e.FieldByID(c.Field).Display(c.Value)
			}
			raw, err := c.Value.MarshalJSON()
			if err != nil {
				panic("crm: cannot encode value: " + err.Error())
			}
			if op.Kind == OpTransition && i == 0 {
				opJSON.From = raw
				continue
			}
			if opJSON.Fields == nil {
				opJSON.Fields = map[string]json.RawMessage{}
			}
			name := fieldName(e, c.Field)
			if e == nil || e.FieldByID(c.Field) == nil {
				name = cmp.Or(DefinitionName(lost, op.Entity, c.Field), name)
			}
			opJSON.Fields[name] = raw
		}
		out = append(out, opJSON)
	}
	return out
}

func fieldName(e *Entity, id FieldID) string {
	if e != nil && e.FieldByID(id) != nil {
		return e.FieldByID(id).Name
	}
	if id == FieldCreatedAt { // every entity has it
		return "created_at"
	}
	return fmt.Sprint(id)
}

// ParseOps reads ops that FormatOps or an API client wrote.
func ParseOps(s *Schema, opsJSON []OpJSON) ([]Op, error) {
	out := make([]Op, 0, len(opsJSON))
	for i, opJSON := range opsJSON {
		op, err := parseOp(s, opJSON)
		if err != nil {
			return nil, fmt.Errorf("op %d: %w", i+1, err)
		}
		out = append(out, op)
	}
	return out, nil
}

func parseOp(s *Schema, opJSON OpJSON) (Op, error) {
	e := s.Entity(opJSON.Entity)
	if e == nil {
		return Op{}, &Error{Code: CodeUnknownEntity, Item: opJSON.Entity, Message: "no such entity"}
	}
	id, err := ParseRecordID(opJSON.Record)
	if err != nil {
		return Op{}, &Error{Code: CodeInvalid, Item: "record", Message: err.Error()}
	}
	op := Op{Entity: e.ID, Record: id}
	if opJSON.Op == "merge" {
		return parseMerge(op, opJSON)
	}
	for k, name := range opNames {
		if k > 0 && name == opJSON.Op {
			op.Kind = OpKind(k)
		}
	}
	if op.Kind == 0 {
		message := fmt.Sprintf("unknown op %q: "+
			"use one of create, patch, delete, restore, set-add, set-remove, counter-add, transition, fill, merge",
			Clip(opJSON.Op))
		return Op{}, &Error{Code: CodeInvalid, Item: "op", Message: message}
	}
	if opJSON.ETag != "" {
		if op.BaseVersion, err = ParseVersion(opJSON.ETag); err != nil {
			return Op{}, err
		}
	}
	if op.Kind == OpTransition && len(opJSON.Fields) != 1 {
		return Op{}, &Error{Code: CodeInvalid, Item: "fields", Message: "a transition must set exactly one field"}
	}
	op.Cells, err = e.parseFields(opJSON)
	return op, err
}

// parseMerge parses the fields that are specific to a merge op.
func parseMerge(op Op, opJSON OpJSON) (Op, error) {
	survivorID, err := ParseRecordID(opJSON.Into)
	if err != nil {
		return op, &Error{Code: CodeInvalid, Item: "into", Message: err.Error()}
	}
	if len(opJSON.Fields) > 0 {
		return op, &Error{Code: CodeInvalid, Item: "fields", Message: "a merge cannot set fields; edit the surviving record in an earlier op"}
	}
	if opJSON.ETag != "" {
		if op.BaseVersion, err = ParseVersion(opJSON.ETag); err != nil {
			return op, err
		}
	}
	return MergeOp(op.Entity, op.Record, survivorID, op.BaseVersion), nil
}

// parseFields parses the op's fields in id order, so that equal requests produce equal mutations.
func (e *Entity) parseFields(opJSON OpJSON) ([]Input, error) {
	for name := range opJSON.Fields {
		if e.Field(name) == nil {
			return nil, &Error{Code: CodeUnknownField, Item: e.Name + "." + Clip(name), Message: "no such field"}
		}
	}
	var out []Input
	for _, f := range slices.Concat([]*Field{e.FieldByID(FieldCreatedAt)}, e.Fields) {
		raw, ok := opJSON.Fields[f.Name]
		if !ok {
			continue
		}
		if opJSON.Op == "transition" {
			from, err := f.ParseJSON(opJSON.From)
			if err != nil {
				return nil, err
			}
			out = append(out, Input{f.ID, from})
		}
		v, err := f.ParseJSON(raw)
		if err != nil {
			return nil, err
		}
		out = append(out, Input{f.ID, v})
	}
	for name := range opJSON.Fields {
		if f := e.Field(name); f.ID < FirstField && !f.Historical {
			return nil, &Error{Code: CodeReadOnly, Item: name, Message: "the field is set by the system"}
		}
	}
	return out, nil
}

// InternalValues returns the texts that ops set in internal fields, as a JSON object by "record/field", or Null if there are none.
func InternalValues(s *Schema, ops []Op) Value {
	texts := map[string]string{}
	for _, op := range ops {
		for _, c := range op.Cells {
			if e := s.EntityByID(op.Entity); e != nil && e.FieldByID(c.Field) != nil && e.FieldByID(c.Field).Internal {
				texts[op.Record.String()+"/"+fieldName(e, c.Field)] = c.Value.Str()
			}
		}
	}
	b, _ := json.Marshal(texts) // a map of strings always encodes
	if len(texts) == 0 || len(b) > 2*MaxEdit {
		return Value{}
	}
	return TextValue(string(b))
}
