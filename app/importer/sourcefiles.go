package importer

import (
	"cmp"
	"context"
	"path"
	"strings"

	"github.com/tradepost-crm/tradepost/app/importer/preset"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

const (
	maxIndexedFiles = 250_000 // about as many as an archive can have
	maxLooseFiles   = 100     // that a plan lists

	noRecordSkipReason = "the file does not belong to an imported record"
	sharingSkipReason  = "the row only shares a file with a user or library"
)

// A sourceFile is an attachment as the other system lists it.
type sourceFile struct{ key, name, owner, createdAt, noteTitle string }

func sourceFileOf(get func(string) string) sourceFile {
	name := get("name")
	name = name[strings.LastIndexAny(name, `/\`)+1:]
	return sourceFile{retain(get("external_id")), retain(name), retain(get("owner")), retain(get("created_at")),
		retain(get("note_title"))}
}

// A fileIndex joins the rows that describe attachments with each other and with the members of the archive.
type fileIndex struct {
	members  map[string]string     // by the ID of a listed file; "" if the archive lacks it
	versions map[string]sourceFile // by the ID of a document, its latest version
	records  map[string]string     // by the ID of a document, the first record that it is linked to

	hasMoreLinks bool // some link is not covered by attaching each version to that record
}

func newFileIndex() *fileIndex {
	return &fileIndex{members: map[string]string{}, versions: map[string]sourceFile{}, records: map[string]string{}}
}

func (x *fileIndex) add(get func(string) string) {
	if max(len(x.members), len(x.versions)) == maxIndexedFiles {
		return
	}
	f := sourceFileOf(get)
	if x.members[f.key] = ""; get("document") != "" {
		x.versions[retain(get("document"))] = f
	}
}

func (x *fileIndex) addLink(document, record string) {
	if _, isListed := x.versions[document]; isListed && x.records[document] == "" {
		x.records[retain(document)] = retain(record)
	} else if record != "" {
		x.hasMoreLinks = true
	}
}

// listLooseFiles finds the member for each listed file, which is named after its ID, and adds the others to the plan.
func (m *migration) listLooseFiles() {
	loose := 0
	for name := range m.archive.Members() {
		id := m.preset.ID(strings.TrimSuffix(path.Base(name), path.Ext(name)))
		if _, isListed := m.files.members[id]; isListed {
			m.files.members[id] = name
		} else if !isSheet(name) {
			if loose++; loose <= maxLooseFiles {
				m.omitted = append(m.omitted, api.PlannedFile{Name: name, Reason: looseFileReason})
			}
		}
	}
	if loose > maxLooseFiles {
		m.warn(moreFilesWarning, loose-maxLooseFiles)
	}
}

// fileStep returns the step for a source that lists attachments, or links documents to records.
func (m *migration) fileStep(s *source) PlannedStep {
	var entities []string
	for _, e := range m.schema.Entities {
		if e.Field(field.ExternalID) != nil && !e.Owned && (e.Home == crm.HomeRoot || e.Name == "product" || e.Name == "campaign") {
			entities = append(entities, e.Name)
		}
	}
	zone := zoneOf(api.ImportSpec{Zone: m.env.Spec.Zone, DefaultZone: cmp.Or(m.preset.Zone, m.env.Spec.DefaultZone)})
	times := cellOptions{fileFormats: &fileFormats{zone: zone, today: s.file.UploadedAt},
		readings: allReadings.overriddenBy(readingsNamed(m.env.Spec.Dates))}
	var owners map[string]crm.RecordID
	step := m.archive.attachmentStep(m.env, s.file, s.rows, func(cell func(string) string) attachment {
		row := func(i int) string { return cell(s.header[i]) }
		get := func(fieldName string) string { return s.Get(row, fieldName) }
		f := sourceFileOf(get)
		if s.Table.Entity == preset.FileLink {
			f = cmp.Or(m.files.versions[get("document")], sourceFile{key: get("document")})
		}
		a := attachment{key: f.key, member: cmp.Or(m.files.members[f.key], f.key), name: f.name, parent: get("record"),
			entities: entities, owner: owners[f.owner], skip: s.SkipReason(row), noteTitle: f.noteTitle}
		if record, hasLinks := m.files.records[get("document")]; hasLinks && s.Table.Entity == preset.FileVersion {
			a.parent = record
		}
		if parent := m.ids[hashID(a.parent)]; parent != nil {
			a.entities = []string{parent.entity.Name}
		}
		if at, err := times.parseTime(&crm.Field{Kind: crm.Instant}, f.createdAt); err == nil {
			a.createdAt = at.Time()
		}
		if a.parent == "" && s.Table.Entity == preset.FileLink {
			a.skip = cmp.Or(a.skip, sharingSkipReason)
		} else if a.parent == "" {
			a.skip = cmp.Or(a.skip, noRecordSkipReason)
		}
		return a
	})
	open := step.Open
	step.Open = func(ctx context.Context, schema *crm.Schema) (_ Step, err error) {
		if owners, err = m.users.existing(ctx, m.env.Node); err != nil {
			return nil, err
		}
		return open(ctx, schema)
	}
	return step
}
