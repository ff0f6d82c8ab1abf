package archive

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// A snapshot writes everything that comes from the database, in one read.
type snapshot struct {
	*selection
	app     *app.App
	reveal  bool
	out     *writer
	masters map[crm.NodeID]bool

	exported map[string][]crm.RecordID // by entity, for the audit log
	files    []file
}

// sourceOf returns the Source of this cluster's archives. The ID of a built-in territory is a hash of the cluster's ID.
func sourceOf(rd *store.Reader) (string, error) {
	e := rd.Schema().EntityByID(crm.EntityTerritory)
	id, _, err := rd.Lookup(e, e.FieldByID(crm.TerritoryCode), crm.TextValue(string(crm.HomeShared)))
	return hex.EncodeToString(id[:4]), err
}

func (s *snapshot) write() (err error) {
	m := &s.out.manifest
	m.ExportedAt, m.Territory = s.app.Now().UTC().Truncate(time.Millisecond), s.codes[s.territory]
	if m.Source, err = sourceOf(s.rd); err != nil {
		return err
	}
	s.masters = map[crm.NodeID]bool{}
	for node, err := range s.rd.Scan(s.schema.EntityByID(crm.EntityNode)) {
		if err != nil {
			return err
		}
		s.masters[crm.NodeID(node.Value(crm.NodeNumber).Int())] = node.Value(crm.NodeRole).Str() == "master"
	}
	if err := s.writeSchema(); err != nil {
		return err
	}
	for _, write := range []func(part) error{s.writeRecords, s.writeHistory, s.writeOutsideLinks} {
		for _, p := range partsOf(s.schema) {
			if err := write(p); err != nil {
				return err
			}
		}
	}
	for _, e := range s.schema.Entities {
		n, err := s.rd.Count(e.ID)
		if err != nil {
			return err
		}
		if reason := policyOf(e).leftOut; n > 0 && reason != "" && reason != inSchema {
			m.LeftOutRecords = append(m.LeftOutRecords, Omission{e.Name, n, reason})
		}
	}
	return nil
}

func (s *snapshot) editOf(stamp crm.Stamp) Edit {
	return Edit{At: timeOf(stamp.HLC), By: stamp.Actor, Computed: stamp.Derived(), AtBranch: !stamp.Derived() && !s.masters[stamp.Node]}
}

func (s *snapshot) writeSchema() error {
	entities, fields, err := readMetadata(s.rd)
	if err != nil {
		return err
	}
	define := func(r *crm.Record) Definition {
		cell := r.Cell(crm.MetaDefinition)
		d := Definition{Name: r.Value(crm.MetaName).Str(), Number: uint16(r.Value(crm.MetaNumber).Int()), Definition: []byte(cell.Value.Str())}
		isCustom := d.Number >= uint16(crm.FirstCustomField) || r.Value(crm.MetaEntity).Int() >= int64(crm.FirstCustomEntity)
		if isCustom || cell.Stamp != r.Cell(crm.FieldCreatedAt).Stamp {
			d.Edit = s.editOf(cell.Stamp)
		}
		return d
	}
	fieldsOf := map[int64][]Definition{}
	for _, r := range fields {
		entity := r.Value(crm.MetaEntity).Int()
		fieldsOf[entity] = append(fieldsOf[entity], define(r))
	}
	list := make([]Definition, len(entities))
	for i, r := range entities {
		list[i] = define(r)
		list[i].Name, list[i].Fields = s.schema.EntityByID(crm.EntityID(list[i].Number)).Name, fieldsOf[int64(list[i].Number)]
	}
	return s.out.add(schemaFile, list)
}

func (s *snapshot) writeRecords(p part) error {
	e := s.schema.Entity(p.entity)
	return s.each(p, func(r *crm.Record) error {
		t := s.tableOf(e, r)
		r, err := s.exportable(t, r, s.out.manifest.LeftOutValues)
		if err != nil {
			return err
		}
		l, err := s.line(t, r)
		if err != nil {
			return err
		}
		if l.Territory = cmp.Or(s.codes[r.Territory], string(crm.HomeHeadOffice)); !r.Root.IsZero() {
			l.Root = r.Root.String()
		}
		if !e.System {
			s.exported[e.Name] = append(s.exported[e.Name], r.ID)
		}
		if content, ok := blobsync.IDOf(e, r); ok {
			s.files = append(s.files, file{content, safeName(e.TitleOf(r))})
		}
		return s.out.add(p.recordsFile(), l)
	})
}

// exportable returns a copy of r with the cells that the archive has. It counts the encrypted values that it leaves out.
func (s *snapshot) exportable(t *table, r *crm.Record, leftOut map[string]int) (*crm.Record, error) {
	out := *r
	out.Cells = make([]crm.Cell, 0, len(r.Cells))
	var newest crm.Stamp
	for _, c := range r.Cells {
		f := t.byID[c.Field]
		if f == nil || s.omits(r.Entity, c) {
			continue
		}
		if c.Value.Kind() == crm.Encrypted {
			text, err := s.decrypt(r, c)
			if err != nil {
				return nil, err
			}
			if c.Value = crm.TextValue(text); text == "" {
				leftOut[t.entity.Name+"."+f.Name]++
				continue
			}
		}
		if out.Cells = append(out.Cells, c); c.Stamp.HLC > newest.HLC && !c.Stamp.Derived() {
			newest = c.Stamp
		}
	}
	if p := policyOf(t.entity); p.noHistory && p.omit != nil && !r.Deleted { // the last edit may have changed only omitted fields
		out.Stamp = newest
	}
	return &out, nil
}

func (s *snapshot) omits(e crm.EntityID, c crm.Cell) bool {
	switch e {
	case crm.EntityWorkflow:
		return c.Field == crm.WorkflowDisabled && (c.Value.IsNull() || c.Value.Str() == disabledByImport)
	case crm.EntityErasure: // it may be about another territory
		return s.territory != 0 && (c.Field == crm.ErasureReason || c.Field == crm.ErasureFindings)
	}
	return false
}

// decrypt returns "" if the value is not to be revealed, or cannot be.
func (s *snapshot) decrypt(r *crm.Record, c crm.Cell) (string, error) {
	if !s.reveal {
		return "", nil
	}
	keys := s.app.Env().Keys
	text, err := keys.Encryptor(s.rd, "").Decrypt(r, c.Field, c.Value)
	switch crm.CodeOf(err) {
	case fieldcrypt.CodeKeyDestroyed, fieldcrypt.CodeDecryptionFailed:
		return "", nil
	case fieldcrypt.CodeNoKeys:
		return "", keys.CheckCanEncrypt()
	}
	return text, err
}

func (s *snapshot) line(t *table, r *crm.Record) (l *Line, err error) {
	l = &Line{ID: r.ID.String(), Deleted: r.Deleted, Edit: s.editOf(r.Stamp),
		Fields: make(map[string]json.RawMessage, len(r.Cells)), Labels: map[string]string{}}
	for _, c := range r.Cells {
		f := t.byID[c.Field]
		if l.Fields[f.Name], err = t.encode(f, c.Value); err != nil {
			return nil, err
		}
		if setting := f.Setting(c.Value); setting != nil && setting.Name != setting.Key {
			l.Labels[f.Name] = setting.Name
		}
		if f.Kind == crm.Encrypted && !c.Value.IsNull() {
			s.out.manifest.Revealed++
		}
		edit := s.editOf(c.Stamp)
		if edit == l.Edit {
			continue
		}
		i := slices.IndexFunc(l.Origins, func(o Origin) bool { return o.Edit == edit })
		if i < 0 {
			i, l.Origins = len(l.Origins), append(l.Origins, Origin{Edit: edit})
		}
		l.Origins[i].Fields = append(l.Origins[i].Fields, f.Name)
	}
	return l, nil
}

func (s *snapshot) writeHistory(p part) error {
	e := s.schema.Entity(p.entity)
	if policyOf(e).noHistory {
		return nil
	}
	t := s.table(e, "")
	return s.each(p, func(r *crm.Record) error {
		replaced, err := s.rd.History(r)
		if len(replaced) == 0 || r.Merged() || err != nil {
			return err
		}
		next, err := s.exportable(t, r, map[string]int{})
		if err != nil {
			return err
		}
		version := next
		for _, parts := range replaced {
			version = previousVersion(t, version, parts)
			if !sameCell(version.Cell(crm.FieldCreatedAt), r.Cell(crm.FieldCreatedAt)) { // the record that an import replaced
				break
			}
			if sameEdit(version.Stamp, next.Stamp) && version.Deleted == next.Deleted { // a large version was loaded in parts
				continue
			}
			if err := s.writeVersion(p, t, version, next); err != nil {
				return err
			}
			next = version
		}
		return nil
	})
}

// previousVersion returns r before the change that replaced the given parts, without earlier encrypted values. Unlike
// [crm.Record.BeforeLastChange], it also removes the values that a merge copied.
func previousVersion(t *table, r, replaced *crm.Record) *crm.Record {
	r = r.Clone()
	r.Stamp, r.Deleted = replaced.Stamp, replaced.Deleted
	r.Cells = slices.DeleteFunc(r.Cells, func(c crm.Cell) bool { return c.Stamp.Rev > replaced.Stamp.Rev })
	for _, c := range replaced.Cells {
		if f := t.byID[c.Field]; f != nil && f.Kind != crm.Encrypted {
			r.SetCell(c)
		}
	}
	return r
}

func (s *snapshot) writeVersion(p part, t *table, version, next *crm.Record) error {
	changed := version.Clone()
	changed.Cells = slices.DeleteFunc(changed.Cells, func(c crm.Cell) bool { return sameCell(&c, next.Cell(c.Field)) })
	l, err := s.line(t, changed)
	if err != nil {
		return err
	}
	for _, c := range next.Cells {
		if version.Cell(c.Field) == nil {
			l.Unset = append(l.Unset, t.byID[c.Field].Name)
		}
	}
	return s.out.add(p.historyFile(), l)
}

func (s *snapshot) writeOutsideLinks(p part) error {
	if s.territory == 0 || p.deleted {
		return nil
	}
	return s.each(p, func(r *crm.Record) error {
		return s.eachOutsideLink(s.schema.Entity(p.entity), r, func(l OutsideLink) error {
			s.out.manifest.OutsideLinks++
			return s.out.add(outsideLinksFile, l)
		})
	})
}
