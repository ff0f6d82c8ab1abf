package archive

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

func readMetadata(rd *store.Reader) (entities, fields []*crm.Record, err error) {
	for id, list := range map[crm.EntityID]*[]*crm.Record{crm.EntityEntity: &entities, crm.EntityField: &fields} {
		for r, err := range rd.Scan(rd.Schema().EntityByID(id)) {
			if err != nil {
				return nil, nil, err
			}
			*list = append(*list, r)
		}
	}
	return entities, fields, nil
}

// A schemaChange adds an archive's definitions to a schema. They are matched by name.
type schemaChange struct {
	*loader
	metadata  map[crm.RecordID]*crm.Record // after the change
	schema    *crm.Schema                  // likewise
	rows      []*row                       // one for each custom or changed definition
	added     []api.PlannedSetting
	differing []string
}

func (l *loader) compareSchema(rd *store.Reader) (*schemaChange, error) {
	entities, fields, err := readMetadata(rd)
	if err != nil {
		return nil, err
	}
	c := &schemaChange{loader: l, metadata: map[crm.RecordID]*crm.Record{}}
	for _, r := range slices.Concat(entities, fields) {
		c.metadata[r.ID] = r
	}
	for _, d := range l.definitions {
		if err := c.addEntity(d, rd.Schema().Entity(d.Name)); err != nil {
			return nil, err
		}
	}
	all := map[crm.EntityID][]*crm.Record{}
	for _, id := range slices.SortedFunc(maps.Keys(c.metadata), func(a, b crm.RecordID) int { return bytes.Compare(a[:], b[:]) }) {
		r := c.metadata[id]
		all[r.Entity] = append(all[r.Entity], r)
	}
	if c.schema, err = crm.SchemaOf(all[crm.EntityEntity], all[crm.EntityField]); err != nil {
		return nil, damaged(schemaFile, err.Error())
	}
	return c, nil
}

var namePattern = regexp.MustCompile(`^[a-z][a-z0-9_]{0,99}$`)

// maxDefinitions limits the custom and changed entities and fields of an archive.
const maxDefinitions = 10_000

func (c *schemaChange) parse(d Definition, v any) error {
	isLate := d.stamp(c.self).HLC.Time().After(c.ExportedAt.Add(maxClockSkew))
	if isLate || !namePattern.MatchString(d.Name) || len(c.rows) >= maxDefinitions || json.Unmarshal(d.Definition, v) != nil {
		return damaged(schemaFile, fmt.Sprintf("the definition of %q is invalid", crm.Clip(d.Name)))
	}
	return nil
}

func incompatible(name string) error {
	return app.Invalid(name, "the archive and this cluster define it with different types, or only the archive's release has it; "+
		"import into an empty installation of that release or a later one")
}

// addEntity adds an entity and its fields. local may be nil.
func (c *schemaChange) addEntity(d Definition, local *crm.Entity) error {
	var e crm.Entity
	if err := c.parse(d, &e); err != nil {
		return err
	}
	switch {
	case local == nil && crm.EntityID(d.Number) >= crm.FirstCustomEntity && !e.System:
		local = &crm.Entity{ID: crm.EntityID(d.Number)}
		for c.metadata[crm.MetadataID(local.ID, 0)] != nil {
			local.ID = max(local.ID+1, crm.FirstCustomEntity)
		}
		c.added = append(c.added, api.PlannedSetting{Kind: "entity", Name: d.Name})
	case local == nil, local.System, e.System, local.Home != e.Home, local.Parent != e.Parent:
		return incompatible(d.Name)
	}
	c.add(d.Name, d, local.ID, 0)
	for _, field := range d.Fields {
		var f crm.Field
		if err := c.parse(field, &f); err != nil {
			return err
		}
		name := d.Name + "." + field.Name
		switch own := local.Field(field.Name); {
		case own == nil && !field.At.IsZero():
			for f.ID = crm.FieldID(field.Number); f.ID < crm.FirstField || c.metadata[crm.MetadataID(local.ID, f.ID)] != nil; {
				f.ID++
			}
			c.added = append(c.added, api.PlannedSetting{Kind: "field", Name: field.Name, Parent: d.Name, Detail: f.KindName})
		case own == nil, own.ID < crm.FirstField, own.Kind.String() != f.KindName, own.Target != f.Target, own.Money != f.Money:
			return incompatible(name)
		default:
			f.ID = own.ID
		}
		c.add(name, field, local.ID, f.ID)
	}
	return nil
}

// add adds the row for the definition of an entity, if field is 0, or of a field.
func (c *schemaChange) add(name string, d Definition, entity crm.EntityID, field crm.FieldID) {
	id := crm.MetadataID(entity, field)
	if d.At.IsZero() && c.metadata[id] != nil { // this release's definition may be newer
		return
	}
	var text bytes.Buffer
	_ = json.Compact(&text, d.Definition) // it was parsed
	definition := crm.Cell{Field: crm.MetaDefinition, Value: crm.TextValue(text.String()), Stamp: d.stamp(c.self)}
	row := &row{line: len(c.rows) + 1, id: name, stored: c.metadata[id]}
	c.rows = append(c.rows, row)
	next := newMetadata(d, entity, field, definition.Stamp)
	if stored := row.stored; stored != nil {
		switch own := stored.Cell(crm.MetaDefinition); {
		case own.Value.Equal(definition.Value):
			return
		case !c.isSourceOf(stored):
			if c.differing = append(c.differing, "definition of "+name); !c.replace {
				row.skipped = keptSetting
			}
		case own.Stamp.HLC >= definition.Stamp.HLC:
			row.skipped = keptNewer
		case !own.Stamp.Loaded():
			row.notice = changedInBoth("definition")
		}
		if next = stored.Clone(); row.skipped != "" {
			return
		}
	}
	next.Stamp = definition.Stamp
	next.SetCell(definition)
	mark(next, c.id(), next.Stamp.HLC)
	row.versions, c.metadata[id] = []*crm.Record{next}, next
}

func newMetadata(d Definition, entity crm.EntityID, field crm.FieldID, stamp crm.Stamp) *crm.Record {
	r := &crm.Record{Entity: crm.EntityEntity, ID: crm.MetadataID(entity, field), Territory: crm.Shared}
	set := func(f crm.FieldID, v crm.Value) { r.SetCell(crm.Cell{Field: f, Value: v, Stamp: stamp}) }
	set(crm.FieldCreatedAt, crm.InstantValue(d.At))
	set(crm.FieldCreatedBy, crm.TextValue(stamp.Actor))
	set(crm.MetaName, crm.TextValue(d.Name))
	if set(crm.MetaNumber, crm.IntegerValue(int64(entity))); field != 0 {
		r.Entity = crm.EntityField
		set(crm.MetaNumber, crm.IntegerValue(int64(field)))
		set(crm.MetaEntity, crm.IntegerValue(int64(entity)))
	}
	return r
}

// isStructural reports whether a definition must be stored together with the entities for the schema to be valid.
func (c *schemaChange) isStructural(r *crm.Record) bool {
	if r.Entity == crm.EntityEntity {
		return true
	}
	e, name := c.schema.EntityByID(crm.EntityID(r.Value(crm.MetaEntity).Int())), r.Value(crm.MetaName).Str()
	isIndexed := func(x crm.Index) bool { return len(x.Fields) > 1 && slices.Contains(x.Fields, name) }
	return name == e.Parent || slices.Contains(e.Title, name) || slices.ContainsFunc(e.Indexes, isIndexed)
}

// loadSchema is the first step. It also deletes the defaults that the archive does not have.
func (l *loader) loadSchema(ctx context.Context, run importer.Run) error {
	if run.From > 0 {
		return nil
	}
	var change *schemaChange
	if err := l.read(ctx, func(rd *store.Reader) (err error) { change, err = l.compareSchema(rd); return err }); err != nil {
		return err
	}
	var structural, rest []*row
	for _, r := range change.rows {
		if r.versions != nil && change.isStructural(r.versions[0]) {
			structural = append(structural, r)
		} else {
			rest = append(rest, r)
		}
	}
	for _, r := range l.unwanted {
		deleted := r.Clone()
		deleted.Deleted, deleted.Stamp = true, crm.LoadedStamp(crm.NewHLC(l.env.App.Now().UnixMilli()), run.Actor, l.self)
		mark(deleted, l.id(), 0)
		rest = append(rest, &row{stored: r, versions: []*crm.Record{deleted}})
	}
	b := newBatcher(run)
	if err := b.log(slices.Concat(structural, rest)); err != nil {
		return err
	}
	var ops []crm.Op
	for _, r := range structural {
		ops, r.stored = append(ops, loadOp(r.stored, r.versions[0])), r.versions[0]
	}
	if ops != nil {
		if _, err := run.Node.Commit(ctx, crm.Request{Intent: crm.IntentLoad, Ops: ops}); err != nil {
			return err
		}
	}
	err := commit(ctx, run.Node, rest)
	for _, r := range change.rows {
		err = cmp.Or(err, r.err) // the records need every definition
	}
	if err != nil {
		return err
	}
	return run.OnBatchDone(1, b.results(nil, change.rows))
}
