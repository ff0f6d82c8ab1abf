// Package archive writes and reads the complete archive: a ZIP file with the schema, settings, records, history and files
// of a cluster. See docs/reference/archive-format.md and docs/internals/design/0065-complete-archive.md.
package archive

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// MediaType is the type of an archive.
const MediaType = "application/zip"

const (
	formatName    = "tradepost"
	formatVersion = 1

	manifestFile     = "manifest.json"
	schemaFile       = "schema.json"
	outsideLinksFile = "outside-links.jsonl"
	contentFolder    = "files/"
)

// Limits on what an import reads into memory.
const (
	maxDocumentBytes = 8 << 20  // of the manifest, the schema or one line
	maxVersions      = 1000     // earlier versions of one record, as in the app
	maxHistoryCells  = 200_000  // values in these versions
	maxHistoryBytes  = 64 << 20 // of the lines of these versions
)

// A Manifest describes an archive. It is the last member, so an incomplete archive has none.
type Manifest struct {
	Format     string    `json:"format"`
	Version    int       `json:"version"`
	Source     string    `json:"source"` // identifies the cluster
	ExportedAt time.Time `json:"exported_at"`
	Territory  string    `json:"territory,omitempty"`
	Members    []Member  `json:"members"` // without file content, whose checksums are in its records
	Files      int       `json:"files"`
	FileBytes  int64     `json:"file_bytes"`

	Revealed       int            `json:"revealed_values,omitempty"`
	LeftOutRecords []Omission     `json:"left_out_records,omitempty"`
	LeftOutValues  map[string]int `json:"left_out_values,omitempty"` // encrypted ones, by ENTITY.FIELD
	MissingFiles   []string       `json:"missing_files,omitempty"`   // IDs of the records whose content the masters lacked
	OutsideLinks   int            `json:"outside_links,omitempty"`
}

// A Member is a file of an archive.
type Member struct {
	Name   string `json:"name"`
	Rows   int    `json:"rows"`
	SHA256 string `json:"sha256"`
}

// An Omission is an entity whose records are not in an archive.
type Omission struct {
	Entity  string `json:"entity"`
	Records int    `json:"records"`
	Reason  string `json:"reason"`
}

// id returns the value of [crm.FieldArchive]. The IDs of one source sort by time.
func (m *Manifest) id() string { return fmt.Sprintf("%s-%011x", m.Source, m.ExportedAt.UnixMilli()) }

// archiveOf returns the ID of the archive from which r was last loaded, or "".
func archiveOf(r *crm.Record) string {
	return strings.TrimSuffix(r.Value(crm.FieldArchive).Str(), crm.LoadingSuffix)
}

// isSourceOf reports whether r was loaded from an archive of the same cluster.
func (m *Manifest) isSourceOf(r *crm.Record) bool {
	return strings.HasPrefix(archiveOf(r), m.Source+"-")
}

// Notes says what the archive lacks, in up to five sentences.
func (m *Manifest) Notes() (notes []string) {
	values := 0
	for _, n := range m.LeftOutValues {
		values += n
	}
	add := func(n int, format string) {
		if n > 0 {
			notes = append(notes, fmt.Sprintf(format, n))
		}
	}
	add(values, "Encrypted values left out: %d; only an export with --reveal has them, and only if they can be decrypted.")
	add(len(m.MissingFiles), "Files without content: %d. Head office did not have it; "+manifestFile+" lists them.")
	add(m.OutsideLinks, "Links to records in other territories: %d; "+outsideLinksFile+" lists them.")
	if m.Territory != "" {
		notes = append(notes, sharedNote)
	}
	if m.FileBytes > 3<<30 || m.Files > 150_000 {
		notes = append(notes, "An import accepts 4 GiB and about 200,000 files; if this archive has more, export each territory separately.")
	}
	var again []string
	for _, o := range m.LeftOutRecords {
		if o.Reason == holdsSecrets {
			again = append(again, o.Entity)
		}
	}
	if again != nil {
		notes = append(notes, "Left out because they hold secrets, and must be set up again: "+strings.Join(again, ", ")+".")
	}
	return notes
}

const sharedNote = "The archive also has what all territories share: users, products, price books, saved reports, templates and letterheads with bank details."

// A part is the live or the deleted records of one entity.
type part struct {
	entity  string
	deleted bool
}

func (p part) recordsFile() string { return p.file("records/") }
func (p part) historyFile() string { return p.file("history/") }

func (p part) file(folder string) string {
	if p.deleted {
		folder = "deleted/" + folder
	}
	return folder + p.entity + ".jsonl"
}

// A Line is a record, or in a history file the difference between an earlier version of a record and the next one.
type Line struct {
	ID        string `json:"id"`
	Territory string `json:"territory,omitempty"`
	Root      string `json:"root,omitempty"`
	Deleted   bool   `json:"deleted,omitempty"`
	Edit
	Fields  map[string]json.RawMessage `json:"fields"`
	Labels  map[string]string          `json:"labels,omitempty"`  // the current names of settings, if not their keys
	Unset   []string                   `json:"unset,omitempty"`   // the fields that the next version was the first to set
	Origins []Origin                   `json:"origins,omitempty"` // of the Fields that Edit did not enter
}

// An Edit says when and by whom something was changed.
type Edit struct {
	At       time.Time `json:"updated_at,omitzero"` // the nanoseconds within a millisecond are the counter of a crm.HLC
	By       string    `json:"updated_by,omitempty"`
	AtBranch bool      `json:"at_branch,omitempty"`
	Computed bool      `json:"computed,omitempty"`
}

// An Origin is the edit that set some fields.
type Origin struct {
	Edit
	Fields []string `json:"fields"`
}

func timeOf(h crm.HLC) time.Time { return h.Time().Add(time.Duration(h & math.MaxUint16)) }

// stamp returns the stamp of the edit when the master self loads it.
func (e Edit) stamp(self crm.NodeID) crm.Stamp {
	at := crm.NewHLC(max(e.At.UnixMilli(), 0)) | crm.HLC(min(e.At.Nanosecond()%1e6, math.MaxUint16))
	switch {
	case e.Computed:
		self = 0
	case e.AtBranch:
		self = crm.FormerBranch
	}
	return crm.LoadedStamp(at, crm.Truncate(e.By, crm.MaxName), self)
}

// sameEdit compares stamps across clusters.
func sameEdit(a, b crm.Stamp) bool { return a.HLC == b.HLC && a.Actor == b.Actor }

// sameCell compares cells, which may be nil, across clusters. Ciphertexts differ even if their plaintexts do not.
func sameCell(a, b *crm.Cell) bool {
	if a == nil || b == nil {
		return a == b
	}
	encrypted := a.Value.Kind() == crm.Encrypted && b.Value.Kind() == crm.Encrypted
	return sameEdit(a.Stamp, b.Stamp) && (encrypted || a.Value.Equal(b.Value))
}

// A Definition is an entity or one of its fields in the schema file.
type Definition struct {
	Name   string `json:"name"`
	Number uint16 `json:"number"`
	// Edit is zero for a built-in definition that was never changed.
	Edit
	Definition json.RawMessage `json:"definition"` // a crm.Entity or crm.Field
	Fields     []Definition    `json:"fields,omitempty"`
}

// An OutsideLink leads from the exported territory to another.
type OutsideLink struct {
	Record    string `json:"record"` // ENTITY:ID
	Field     string `json:"field"`
	Target    string `json:"target"`
	Territory string `json:"territory"`
}

// maxJSONItems limits the objects, members and elements of one document, each of which takes far more memory than text.
const maxJSONItems = 1 << 20

func decodeJSON(text []byte, v any) error {
	if len(text) > maxDocumentBytes ||
		bytes.Count(text, []byte(","))+bytes.Count(text, []byte("{")) > maxJSONItems {
		return errors.New("it is too large")
	}
	return json.Unmarshal(text, v)
}

// A lineReader reads a file of lines.
type lineReader struct {
	io.Closer
	name    string
	scanner *bufio.Scanner
	ids     *strings.Replacer // may be nil
	number  int               // of the last line
	bytes   int               // read so far
}

func newLineReader(name string, r io.ReadCloser, ids *strings.Replacer) *lineReader {
	s := bufio.NewScanner(r)
	s.Buffer(nil, maxDocumentBytes)
	return &lineReader{Closer: r, name: name, scanner: s, ids: ids}
}

// next returns nil at the end of the file.
func (r *lineReader) next() (*Line, error) {
	if !r.scanner.Scan() {
		if err := r.scanner.Err(); !errors.Is(err, bufio.ErrTooLong) {
			return nil, err
		}
		return nil, damaged(r.name, fmt.Sprintf("line %d is too long", r.number+1))
	}
	text, l := r.scanner.Bytes(), new(Line)
	if r.number, r.bytes = r.number+1, r.bytes+len(text); r.ids != nil {
		text = []byte(r.ids.Replace(string(text)))
	}
	if err := decodeJSON(text, l); err != nil {
		return nil, damaged(r.name, fmt.Sprintf("line %d: %v", r.number, err))
	}
	return l, nil
}

func damaged(member, detail string) error {
	return &crm.Error{Code: crm.CodeInvalid, Op: "read archive", Item: member,
		Message: fmt.Sprintf("the archive is damaged or incomplete (%s); export it again", detail)}
}
