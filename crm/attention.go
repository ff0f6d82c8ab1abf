package crm

import (
	"encoding/json"
	"fmt"
	"time"
)

// A Side is one of two values that met: what, by whom, where and when.
type Side struct {
	Value json.RawMessage `json:"value"`
	Actor string          `json:"actor,omitempty"`
	Node  NodeID          `json:"node,omitempty"`
	At    *time.Time      `json:"at,omitempty"`
}

// OpText is an op as the API and the attention list write it.
type OpText struct {
	Op     string                     `json:"op"`
	Entity string                     `json:"entity"`
	Record string                     `json:"record"`
	Seen   string                     `json:"seen,omitempty"` // a record token
	Fields map[string]json.RawMessage `json:"fields,omitempty"`
	From   json.RawMessage            `json:"from,omitempty"` // of a transition
	Into   string                     `json:"into,omitempty"` // of a merge: the record that stays
}

// FormatOps writes ops as text. Entities and fields unknown to the schema are
// written by number.
func FormatOps(s *Schema, ops []Op) []OpText {
	out := make([]OpText, 0, len(ops))
	for _, op := range ops {
		e := s.EntityByID(op.Entity)
		t := OpText{Op: op.Kind.String(), Entity: fmt.Sprint(op.Entity), Record: op.Record.String(), Seen: op.Seen.String()}
		if e != nil {
			t.Entity = e.Name
		}
		if e != nil && e.Secret {
			op.Cells = nil // the text is read by people
		}
		if into := op.Merges(); !into.IsZero() {
			t.Op, t.Into, op.Cells = "merge", into.String(), nil
		}
		for i, c := range op.Cells {
			raw, err := c.Value.MarshalJSON()
			if err != nil {
				panic("crm: a value does not encode: " + err.Error())
			}
			if op.Kind == OpTransition && i == 0 {
				t.From = raw
				continue
			}
			if t.Fields == nil {
				t.Fields = map[string]json.RawMessage{}
			}
			t.Fields[fieldName(e, c.Field)] = raw
		}
		out = append(out, t)
	}
	return out
}

func fieldName(e *Entity, id FieldID) string {
	if e != nil && e.FieldByID(id) != nil {
		return e.FieldByID(id).Name
	}
	return fmt.Sprint(id)
}

// ParseOps reads ops that FormatOps or an API client wrote.
func ParseOps(s *Schema, texts []OpText) ([]Op, error) {
	out := make([]Op, 0, len(texts))
	for i, t := range texts {
		op, err := parseOp(s, t)
		if err != nil {
			return nil, fmt.Errorf("op %d: %w", i+1, err)
		}
		out = append(out, op)
	}
	return out, nil
}

func parseOp(s *Schema, t OpText) (Op, error) {
	e := s.Entity(t.Entity)
	if e == nil {
		return Op{}, &Error{Code: CodeUnknownEntity, Item: t.Entity, Message: "no such entity"}
	}
	id, err := ParseRecordID(t.Record)
	if err != nil {
		return Op{}, &Error{Code: CodeInvalid, Item: "record", Message: err.Error()}
	}
	op := Op{Entity: e.ID, Record: id}
	if t.Op == "merge" {
		return parseMerge(op, t)
	}
	for k, name := range opNames {
		if k > 0 && name == t.Op {
			op.Kind = OpKind(k)
		}
	}
	if op.Kind == 0 {
		return Op{}, &Error{Code: CodeInvalid, Item: "op", Message: fmt.Sprintf("%q is not an op; there are create, patch, delete, restore, set-add, set-remove, counter-add, transition, fill, merge", Clip(t.Op))}
	}
	if t.Seen != "" {
		if op.Seen, err = ParseToken(t.Seen); err != nil {
			return Op{}, err
		}
	}
	if op.Kind == OpTransition && len(t.Fields) != 1 {
		return Op{}, &Error{Code: CodeInvalid, Item: "fields", Message: "a transition names one field"}
	}
	op.Cells, err = e.parseFields(t)
	return op, err
}

// parseMerge reads the rest of a merge.
func parseMerge(op Op, t OpText) (Op, error) {
	into, err := ParseRecordID(t.Into)
	if err != nil {
		return op, &Error{Code: CodeInvalid, Item: "into", Message: err.Error()}
	}
	if len(t.Fields) > 0 {
		return op, &Error{Code: CodeInvalid, Item: "fields", Message: "a merge sets no fields; edit the record that stays in an op before it"}
	}
	if t.Seen != "" {
		if op.Seen, err = ParseToken(t.Seen); err != nil {
			return op, err
		}
	}
	return MergeOp(op.Entity, op.Record, into, op.Seen), nil
}

// parseFields reads the fields in id order, so that equal requests make equal
// mutations.
func (e *Entity) parseFields(t OpText) ([]Input, error) {
	for name := range t.Fields {
		if e.Field(name) == nil {
			return nil, &Error{Code: CodeUnknownField, Item: e.Name + "." + Clip(name), Message: "no such field"}
		}
	}
	var out []Input
	for _, f := range e.Fields {
		raw, ok := t.Fields[f.Name]
		if !ok {
			continue
		}
		if t.Op == "transition" {
			from, err := f.ParseJSON(t.From)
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
	for name := range t.Fields {
		if e.Field(name).ID < FirstField {
			return nil, &Error{Code: CodeReadOnly, Item: name, Message: "the field is set by the system"}
		}
	}
	return out, nil
}
