package crm

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
)

// giveWay renames entities whose name a later release has given to one of the system:
// what was "rule" is "rule_own" from then on, and is linked to under that name.
func giveWay(list []*Entity) {
	taken := func(name string) int {
		return slices.IndexFunc(list, func(e *Entity) bool { return e.Name == name })
	}
	for _, system := range systemEntities() {
		i, name := taken(system.Name), system.Name
		if i < 0 {
			continue
		}
		for taken(name) >= 0 {
			name += "_own"
		}
		list[i].Name = name
		for _, e := range list {
			for _, f := range e.Fields {
				if f.Target == system.Name {
					f.Target = name
				}
			}
		}
	}
}

// definition is how an entity or field is written into a metadata record.
func definition(v any) Value {
	b, err := json.Marshal(v)
	if err != nil {
		panic("crm: metadata does not encode: " + err.Error())
	}
	return TextValue(string(b))
}

// MetadataID derives the fixed record id of a metadata record, so that making
// the catalogue twice makes the same records (RFC 9562 §5.8 layout).
func MetadataID(entity EntityID, field FieldID) RecordID {
	id := RecordID{0: 't', 1: 'r', 2: 'a', 3: 'd', 4: 'e', 6: 0x80, 8: 0x80}
	id[12], id[13] = byte(entity>>8), byte(entity)
	id[14], id[15] = byte(field>>8), byte(field)
	return id
}

// MetadataOps returns the ops that define e and its fields.
func MetadataOps(e *Entity) []Op {
	ops := []Op{{Kind: OpCreate, Entity: EntityEntity, Record: MetadataID(e.ID, 0), Cells: []Input{
		{MetaNumber, IntegerValue(int64(e.ID))}, {MetaName, TextValue(e.Name)}, {MetaDefinition, definition(e)}}}}
	for _, f := range e.Fields {
		def := *f // e may be live, and read by others
		def.KindName = f.Kind.String()
		ops = append(ops, Op{Kind: OpCreate, Entity: EntityField, Record: MetadataID(e.ID, f.ID), Cells: []Input{
			{MetaNumber, IntegerValue(int64(f.ID))}, {MetaName, TextValue(f.Name)}, {MetaDefinition, definition(&def)},
			{MetaEntity, IntegerValue(int64(e.ID))}}})
	}
	return ops
}

// SchemaOf builds the live schema from the metadata records and those of rules and rights.
func SchemaOf(entities, fields []*Record, others ...*Record) (*Schema, error) {
	version, list, err := definitions(entities, fields)
	if err != nil {
		return nil, err
	}
	var rules, rights []*Record
	for _, r := range others {
		version = max(version, r.Stamp.Rev)
		if r.Entity == EntityRight {
			rights = append(rights, r)
		} else {
			rules = append(rules, r)
		}
	}
	giveWay(list)
	s, err := NewSchema(version, list...)
	if err == nil {
		s.Rules, s.Rights = rulesOf(rules), rights
	}
	return s, err
}

// definitions reads the metadata records; version is the Rev of the newest.
func definitions(entities, fields []*Record) (version Rev, list []*Entity, err error) {
	byID := map[int64]*Entity{}
	for _, r := range entities {
		e, err := parsedEntities.parse(r.Value(MetaDefinition).Str())
		e.ID, e.Name = EntityID(r.Value(MetaNumber).Int()), r.Value(MetaName).Str()
		if err != nil {
			return 0, nil, fmt.Errorf("definition of entity %s: %w", e.Name, err)
		}
		version = max(version, r.Stamp.Rev)
		byID[int64(e.ID)] = e
		list = append(list, e)
	}
	for _, r := range fields {
		f, err := parsedFields.parse(r.Value(MetaDefinition).Str())
		f.ID, f.Name = FieldID(r.Value(MetaNumber).Int()), r.Value(MetaName).Str()
		if err != nil {
			return 0, nil, fmt.Errorf("definition of field %s: %w", f.Name, err)
		}
		k, ok := ParseKind(f.KindName)
		e := byID[r.Value(MetaEntity).Int()]
		if !ok || e == nil {
			return 0, nil, fmt.Errorf("definition of field %s: kind %q, entity %d", f.Name, f.KindName, r.Value(MetaEntity).Int())
		}
		f.Kind = k
		version = max(version, r.Stamp.Rev)
		e.Fields = append(e.Fields, f)
	}
	return version, list, nil
}

// A change to one field, rule or permission rebuilds the whole schema inside the store's write
// transaction. Parsing the unchanged definitions again would be most of that time.
var (
	parsedEntities definitionCache[Entity]
	parsedFields   definitionCache[Field]
)

// maxCachedDefinitions is the size at which a definitionCache is emptied.
const maxCachedDefinitions = 4096

// A definitionCache holds parsed definitions by their JSON text. The zero value is ready to use.
type definitionCache[T any] struct {
	mu     sync.Mutex
	byText map[string]T
}

// parse returns a shallow copy of the definition, never nil. Its slices and maps are shared
// between schemas and must not be modified.
func (c *definitionCache[T]) parse(text string) (*T, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v, ok := c.byText[text]
	if ok {
		return &v, nil
	}
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		return &v, err
	}
	if c.byText == nil || len(c.byText) >= maxCachedDefinitions {
		c.byText = map[string]T{}
	}
	c.byText[strings.Clone(text)] = v
	return &v, nil
}
