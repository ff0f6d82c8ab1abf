package store

import (
	"crypto/sha256"
	"encoding/binary"
	"runtime"
	"sync"
	"weak"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// definitions is the part of a schema that depends only on the sort language and the records of definingEntities. It is
// immutable. Hashing those records is much faster than decoding them, so all schemas with equal records share it: those
// before and after a change of a setting or workflow, and those of a file and its backup.
type definitions struct {
	schema        *crm.Schema
	entityLayouts map[crm.EntityID]string // see entityLayout
	rowLayout     uint64
}

var definingEntities = []crm.EntityID{crm.EntityEntity, crm.EntityField, crm.EntityRule, crm.EntityPermission}

func newDefinitions(s *crm.Schema) *definitions {
	layouts := make(map[crm.EntityID]string, len(s.Entities))
	for _, e := range s.Entities {
		layouts[e.ID] = entityLayout(e)
	}
	return &definitions{s, layouts, hashLayouts(layouts)}
}

type definitionsKey struct{}

// withSettings returns a new schema, which keeps d in memory.
func (d *definitions) withSettings(settings []*crm.Record) *crm.Schema {
	s := d.schema.WithSettings(settings)
	s.Compiled(definitionsKey{}, func(*crm.Schema) any { return d })
	return s
}

func definitionsOf(s *crm.Schema) *definitions {
	return s.Compiled(definitionsKey{}, func(s *crm.Schema) any { return newDefinitions(s) }).(*definitions)
}

// readDefinitions returns the definitions that tx sees.
func readDefinitions(tx *Tx) (*definitions, error) {
	language, err := tx.Meta(metaSortLanguage)
	if err != nil {
		return nil, err
	}
	source := definitionsSource{language: string(language)}
	if source.recordsHash, err = hashDefiningRecords(tx); err != nil {
		return nil, err
	}
	d := sharedDefinitions.get(source)
	if d == nil {
		if d, err = decodeDefinitions(tx, source.language); err != nil {
			return nil, err
		}
		sharedDefinitions.put(source, d)
	}
	return d, nil
}

// hashDefiningRecords returns the SHA-256 hash of the records of definingEntities, or an error if one is corrupt.
func hashDefiningRecords(tx *Tx) (string, error) {
	h := sha256.New()
	var header []byte
	for _, e := range definingEntities {
		b := tx.liveBucket(e)
		if b == nil {
			continue
		}
		err := b.ForEach(func(id, v []byte) error {
			if len(id) != idSize {
				return tx.f.kv.CorruptError("live", errWrongLength)
			}
			k := RecordKey{e, crm.RecordID(id)}
			body, err := checksum.Verify(tx.recordKey(k), v)
			if err != nil {
				return tx.f.corruptRecordError(k, err)
			}
			header = binary.AppendUvarint(append(header[:0], tx.recordKey(k)...), uint64(len(body)))
			h.Write(header)
			h.Write(body)
			return nil
		})
		if err != nil {
			return "", err
		}
	}
	return string(h.Sum(nil)), nil
}

func decodeDefinitions(tx *Tx, language string) (_ *definitions, err error) {
	records := map[crm.EntityID][]*crm.Record{}
	for _, e := range definingEntities {
		if records[e], err = collect(tx.Scan(e)); err != nil {
			return nil, err
		}
	}
	rulesAndPermissions := append(records[crm.EntityRule], records[crm.EntityPermission]...)
	s, err := crm.SchemaOf(records[crm.EntityEntity], records[crm.EntityField], rulesAndPermissions...)
	if err != nil {
		return nil, &crm.Error{
			Code: crm.CodeInvalid, Op: "build schema", Item: tx.f.Path(),
			Message: "the metadata records do not form a valid schema", Err: err,
		}
	}
	for _, e := range s.Entities {
		e.SortLanguage = language
	}
	return newDefinitions(s), nil
}

// A definitionsSource identifies everything that definitions are built from.
type definitionsSource struct{ language, recordsHash string }

// A definitionsCache finds the definitions that are still in memory. It does not keep them there.
type definitionsCache struct {
	mu       sync.Mutex // protects bySource
	bySource map[definitionsSource]weak.Pointer[definitions]
}

var sharedDefinitions = definitionsCache{bySource: map[definitionsSource]weak.Pointer[definitions]{}}

func (c *definitionsCache) get(source definitionsSource) *definitions {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bySource[source].Value()
}

func (c *definitionsCache) put(source definitionsSource, d *definitions) {
	c.mu.Lock()
	defer c.mu.Unlock()
	entry := weak.Make(d)
	c.bySource[source] = entry
	runtime.AddCleanup(d, func(source definitionsSource) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.bySource[source] == entry {
			delete(c.bySource, source)
		}
	}, source)
}
