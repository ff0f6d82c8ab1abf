package crm

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
)

// shadowedNames returns new names for the custom entities whose name a later release gave to a system entity. For
// example, "rule" becomes "rule_own".
func shadowedNames(entities []*Record) map[string]string {
	used, renamed := make(map[string]bool, len(entities)), map[string]string{}
	for _, r := range entities {
		used[r.Value(MetaName).Str()] = true
	}
	for _, system := range finishedSystemEntities {
		for name := system.Name; used[name]; name += "_own" {
			renamed[system.Name] = name + "_own"
		}
	}
	return renamed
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
		ops = append(ops, Op{Kind: OpCreate, Entity: EntityField, Record: MetadataID(e.ID, f.ID), Cells: []Input{
			{MetaNumber, IntegerValue(int64(f.ID))}, {MetaName, TextValue(f.Name)}, {MetaDefinition, encodeDefinition(f.Definition())},
			{MetaEntity, IntegerValue(int64(e.ID))}}})
	}
	return ops
}

// SchemaOf builds the live schema from the entity, field, rule and permission records. Schemas with equal definitions
// share their fields, slices and maps, which callers must not modify.
func SchemaOf(entities, fields []*Record, rulesAndPermissions ...*Record) (*Schema, error) {
	list, err := parseEntities(entities, fields)
	if err != nil {
		return nil, err
	}
	var version Rev
	for _, r := range slices.Concat(entities, fields, rulesAndPermissions) {
		version = max(version, r.Stamp.Rev)
	}
	s, err := schemaOfFinished(version, list)
	if err != nil {
		return nil, err
	}
	var rules []*Record
	for _, r := range rulesAndPermissions {
		if r.Entity == EntityPermission {
			s.Permissions = append(s.Permissions, r)
		} else {
			rules = append(rules, r)
		}
	}
	s.Rules = rulesOf(rules)
	return s, nil
}

// parseEntities returns the finished entities that the metadata records define.
func parseEntities(entities, fields []*Record) ([]*Entity, error) {
	renamed, definitions := shadowedNames(entities), make([]entityDefinition, len(entities))
	byNumber := make(map[int64]*entityDefinition, len(entities))
	for i, r := range entities {
		definitions[i] = entityDefinition{entity: r, renamed: renamed}
		byNumber[r.Value(MetaNumber).Int()] = &definitions[i]
	}
	for _, r := range fields {
		d := byNumber[r.Value(MetaEntity).Int()]
		if d == nil {
			return nil, fmt.Errorf("definition of field %s: entity %d does not exist", r.Value(MetaName).Str(), r.Value(MetaEntity).Int())
		}
		d.fields = append(d.fields, r)
	}
	return parsedEntities.parse(definitions)
}

// An entityDefinition holds everything that determines an entity.
type entityDefinition struct {
	entity  *Record
	fields  []*Record
	renamed map[string]string // see shadowedNames
}

// appendKey appends bytes that are equal for two definitions only if they define the same entity.
func (d entityDefinition) appendKey(key []byte) []byte {
	add := func(r *Record) {
		key = binary.AppendVarint(key, r.Value(MetaNumber).Int())
		for _, text := range []string{r.Value(MetaName).Str(), r.Value(MetaDefinition).Str()} {
			key = append(binary.AppendUvarint(key, uint64(len(text))), text...)
		}
	}
	key = fmt.Append(key, d.renamed)
	add(d.entity)
	for _, r := range d.fields {
		add(r)
	}
	return key
}

func (d entityDefinition) parse() (*Entity, error) {
	rename := func(name string) string { return cmp.Or(d.renamed[name], name) }
	e := &Entity{ID: EntityID(d.entity.Value(MetaNumber).Int()), Name: rename(d.entity.Value(MetaName).Str())}
	if err := json.Unmarshal([]byte(d.entity.Value(MetaDefinition).Str()), e); err != nil {
		return nil, fmt.Errorf("definition of entity %s: %w", e.Name, err)
	}
	for _, r := range d.fields {
		f := &Field{ID: FieldID(r.Value(MetaNumber).Int()), Name: r.Value(MetaName).Str()}
		if err := json.Unmarshal([]byte(r.Value(MetaDefinition).Str()), f); err != nil {
			return nil, fmt.Errorf("definition of field %s: %w", f.Name, err)
		}
		var ok bool
		if f.Kind, ok = ParseKind(f.KindName); !ok {
			return nil, fmt.Errorf("definition of field %s: unknown kind %q", f.Name, f.KindName)
		}
		f.Target = rename(f.Target)
		e.Fields = append(e.Fields, f)
	}
	return e, e.Finish()
}

// parsedEntities saves time and memory. A change to one field, rule or permission rebuilds the whole schema inside
// the store's write transaction, and the organizations on a host have mostly the same entities.
var parsedEntities entityCache

// maxCachedDefinitionBytes is the size at which an entityCache is emptied. The built-in entities need about 3% of it.
const maxCachedDefinitionBytes = 4 << 20

// An entityCache holds finished entities by the key of their definition. The zero value is ready to use.
type entityCache struct {
	mu    sync.Mutex // protects the rest
	byKey map[string]*Entity
	bytes int // of the keys
}

// parse returns a shallow copy of each entity. Their fields, slices and maps are shared and must not be modified.
func (c *entityCache) parse(definitions []entityDefinition) (list []*Entity, err error) {
	var key []byte
	for _, d := range definitions {
		key = d.appendKey(key[:0])
		e := c.get(key)
		if e == nil {
			if e, err = d.parse(); err != nil {
				return nil, err
			}
			c.put(key, e)
		}
		list = append(list, new(*e))
	}
	return list, nil
}

func (c *entityCache) get(key []byte) *Entity {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.byKey[string(key)]
}

func (c *entityCache) put(key []byte, e *Entity) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.bytes += len(key); c.byKey == nil || c.bytes > maxCachedDefinitionBytes {
		c.byKey, c.bytes = map[string]*Entity{}, len(key)
	}
	c.byKey[string(key)] = e
}
