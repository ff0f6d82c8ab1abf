package archive

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// matches relates the shared records of an archive to those that this cluster already has.
type matches struct {
	pairs    []string                 // an ID in the archive and the ID here, in turn
	ids      *strings.Replacer        // of pairs; nil if there are none. It also reaches the IDs in filters and definitions.
	existing map[crm.RecordID]bool    // the IDs here
	keys     map[settingKey]crm.Value // the keys here, where they differ

	differing     []string      // settings with other values here
	unwanted      []*crm.Record // untouched defaults that the archive's cluster has deleted
	unwantedNames []string
}

type settingKey struct{ entity, key string }

func (l *loader) match(ctx context.Context, rd *store.Reader, schema *crm.Schema) error {
	l.existing, l.keys = map[crm.RecordID]bool{}, map[settingKey]crm.Value{}
	c, err := newCodec(rd, schema)
	for _, e := range entitiesOf(schema) {
		if err != nil || e.Home != crm.HomeShared || rd.Schema().EntityByID(e.ID) == nil {
			continue
		}
		before := len(l.pairs)
		m := matcher{loader: l, rd: rd, codec: c, e: e, inArchive: map[string]bool{}, byKey: map[string]crm.RecordID{}}
		if err = m.run(ctx); len(l.pairs) > before {
			l.ids = strings.NewReplacer(l.pairs...)
		}
	}
	return err
}

// A matcher finds the matches of one entity.
type matcher struct {
	*loader
	rd        *store.Reader
	codec     *codec
	e         *crm.Entity
	inArchive map[string]bool         // the IDs of the records here that the archive has too
	byKey     map[string]crm.RecordID // the other records here
}

func (m *matcher) run(ctx context.Context) error {
	if n, err := m.rd.Count(m.e.ID); err != nil || n == 0 && m.e.ID != catalog.Allocation {
		return err
	}
	err := m.eachLine(ctx, m.e.Name, nil, func(l *Line) error {
		id, _ := crm.ParseRecordID(l.ID) // its step reports it
		r, err := m.rd.Record(m.e.ID, id)
		if r != nil {
			m.inArchive[l.ID] = true
		}
		return err
	})
	if err != nil {
		return err
	}
	var defaults []*crm.Record
	for r, err := range m.rd.Scan(m.e) {
		if err != nil {
			return err
		}
		if m.inArchive[r.ID.String()] {
			continue
		}
		if key := keyOf(m.e, r); key != "" {
			m.byKey[key] = r.ID
		}
		if isDefault(r) && m.replace && !policyOf(m.e).permanent && !m.isCallersPermission(r) {
			defaults = append(defaults, r)
		}
	}
	err = m.eachLine(ctx, m.e.Name, m.ids, m.matchLine)
	for _, r := range defaults {
		if !m.existing[r.ID] {
			m.unwanted, m.unwantedNames = append(m.unwanted, r), append(m.unwantedNames, nameOf(m.e, r))
		}
	}
	return err
}

// isDefault reports whether this cluster created r itself, and nobody has changed it.
func isDefault(r *crm.Record) bool {
	created := r.Cell(crm.FieldCreatedAt)
	return created != nil && created.Stamp == r.Stamp && r.Stamp.Actor == app.ClusterActor && !r.Stamp.Loaded()
}

func nameOf(e *crm.Entity, r *crm.Record) string {
	if !e.IsSettings() || e.ID == catalog.User { // a job keeps its plan, which no erasure reaches
		return e.Name + " " + r.ID.String()
	}
	return fmt.Sprintf("%s %q", e.Name, crm.Clip(e.TitleOf(r)))
}

func (m *matcher) matchLine(l *Line) error {
	r, err := m.codec.record(m.e, l, m.self)
	if err != nil {
		return nil // its step reports it
	}
	m.translateKeys(m.e, r)
	local, err := m.rd.Record(m.e.ID, r.ID)
	id, key := r.ID, keyOf(m.e, r)
	switch other, ok := m.byKey[key]; {
	case err != nil || r.Deleted || local != nil && !local.Deleted:
	case ok:
		delete(m.byKey, key)
		id, m.existing[other] = other, true
		local, err = m.rd.Record(m.e.ID, id)
	case m.e.ID == catalog.Allocation: // its product may have another ID here
		id = derive.AllocationID(m.e.Row(r).Text(field.Site), m.e.Row(r).Link(field.Product))
	}
	if id != r.ID {
		m.pairs = append(m.pairs, l.ID, id.String())
	}
	if m.e.OptionSource && !r.Deleted {
		m.matchKey(crm.SettingOf(m.e, r), local)
	}
	if local != nil && isForeign(local, r) && differs(m.codec.table(m.e, ""), local, r) {
		m.differing = append(m.differing, nameOf(m.e, local))
	}
	return err
}

// matchKey decides the key by which records here refer to a setting of the archive. local may be nil.
func (m *matcher) matchKey(s *crm.Setting, local *crm.Record) {
	hasKey := func(other *crm.Setting) bool {
		return crm.FoldText(other.Key) == crm.FoldText(s.Key) && !(m.replace && m.inArchive[other.ID])
	}
	key := s.Key
	if local != nil {
		key = crm.SettingOf(m.e, local).Key
	} else if m.rd.Schema().Settings(m.e.Name).Find(hasKey) != nil {
		key = s.KeyWithID()
	}
	if key != s.Key {
		m.keys[settingKey{m.e.Name, s.Key}] = crm.ChoiceValue(key)
	}
}

// translateKeys makes r refer to settings by the keys that they have here.
func (m *matches) translateKeys(e *crm.Entity, r *crm.Record) {
	if len(m.keys) == 0 {
		return
	}
	for i, c := range r.Cells {
		if f := e.FieldByID(c.Field); f != nil && f.Source != "" {
			if key, ok := m.keys[settingKey{f.Source, c.Value.Str()}]; ok {
				r.Cells[i].Value = key
			}
		}
	}
	if created := r.Cell(crm.FieldCreatedAt); e.OptionSource && created != nil {
		if key, ok := m.keys[settingKey{e.Name, crm.SettingOf(e, r).Key}]; ok {
			r.SetCell(crm.Cell{Field: crm.FieldSettingKey, Value: crm.TextValue(key.Str()), Stamp: crm.LoadedStamp(created.Stamp.HLC, "", 0)})
		}
	}
	printed, _ := derive.StoredSnapshot(e, r) // an unreadable one stays as it is
	for old, key := range m.keys {
		if name := derive.TaxKey(crm.ChoiceValue(old.key)); printed != nil && old.entity == "tax_rate" && printed.Texts[name] != "" {
			printed.Texts[derive.TaxKey(key)] = printed.Texts[name]
			e.Row(r).Cell(field.Snapshot).Value = printed.Value()
		}
	}
}

// isForeign reports whether two records were created separately, so that the times of their edits say nothing about
// which is current.
func isForeign(a, b *crm.Record) bool {
	x, y := a.Cell(crm.FieldCreatedAt), b.Cell(crm.FieldCreatedAt)
	return x != nil && y != nil && !sameEdit(x.Stamp, y.Stamp)
}

// differs reports whether a user would see a difference in the fields of two records.
func differs(t *table, a, b *crm.Record) bool {
	return a.Deleted != b.Deleted || slices.ContainsFunc(t.entity.Fields, func(f *crm.Field) bool {
		return t.byID[f.ID] != nil && !f.ReadOnly && f.Kind != crm.Encrypted && !a.Value(f.ID).Equal(b.Value(f.ID))
	})
}

func (l *loader) isCallersPermission(r *crm.Record) bool {
	return r.Entity == crm.EntityPermission && slices.Contains(l.callerRoles, r.Value(crm.PermissionRole).Str())
}
