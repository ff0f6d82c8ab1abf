package crm

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
)

// renameShadowed renames custom entities whose name a later release gave to a system entity. For example,
// "rule" becomes "rule_own", and links to it are updated.
func renameShadowed(list []*Entity) {
	indexOf := func(name string) int {
		return slices.IndexFunc(list, func(e *Entity) bool { return e.Name == name })
	}
	for _, system := range systemEntities() {
		i, name := indexOf(system.Name), system.Name
		if i < 0 {
			continue
		}
		for indexOf(name) >= 0 {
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

// encodeDefinition encodes an entity or field for its metadata record.
func encodeDefinition(v any) Value {
	b, err := json.Marshal(v)
	if err != nil {
		panic("crm: cannot encode metadata: " + err.Error())
	}
	return TextValue(string(b))
}

// MetadataID returns the fixed id of a metadata record (RFC 9562 §5.8 layout), so that creating the
// catalog twice yields the same records.
func MetadataID(entity EntityID, field FieldID) RecordID {
	id := RecordID{0: 't', 1: 'r', 2: 'a', 3: 'd', 4: 'e', 6: 0x80, 8: 0x80}
	id[12], id[13] = byte(entity>>8), byte(entity)
	id[14], id[15] = byte(field>>8), byte(field)
	return id
}

// MetadataOps returns the ops that define e and its fields.
func MetadataOps(e *Entity) []Op {
	ops := []Op{{Kind: OpCreate, Entity: EntityEntity, Record: MetadataID(e.ID, 0), Cells: []Input{
		{MetaNumber, IntegerValue(int64(e.ID))}, {MetaName, TextValue(e.Name)}, {MetaDefinition, encodeDefinition(e)}}}}
	for _, f := range e.Fields {
		def := *f // copy: e may be live and read concurrently
		def.KindName = f.Kind.String()
		ops = append(ops, Op{Kind: OpCreate, Entity: EntityField, Record: MetadataID(e.ID, f.ID), Cells: []Input{
			{MetaNumber, IntegerValue(int64(f.ID))}, {MetaName, TextValue(f.Name)}, {MetaDefinition, encodeDefinition(&def)},
			{MetaEntity, IntegerValue(int64(e.ID))}}})
	}
	return ops
}

// SchemaOf builds the live schema from the entity, field, rule and permission records.
func SchemaOf(entities, fields []*Record, rulesAndPermissions ...*Record) (*Schema, error) {
	version, list, err := parseDefinitions(entities, fields)
	if err != nil {
		return nil, err
	}
	var rules, permissions []*Record
	for _, r := range rulesAndPermissions {
		version = max(version, r.Stamp.Rev)
		if r.Entity == EntityPermission {
			permissions = append(permissions, r)
		} else {
			rules = append(rules, r)
		}
	}
	renameShadowed(list)
	s, err := NewSchema(version, list...)
	if err == nil {
		s.Rules, s.Permissions = rulesOf(rules), permissions
	}
	return s, err
}

// parseDefinitions parses the metadata records. version is the revision of the newest one.
func parseDefinitions(entities, fields []*Record) (version Rev, list []*Entity, err error) {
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

// Caches of parsed definitions. A change to one field, rule or permission rebuilds the whole schema inside
// the store's write transaction, and parsing the unchanged definitions again would take most of that time.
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
