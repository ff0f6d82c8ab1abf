package lostdata

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// An Origin identifies the abandoned timeline that a copy comes from.
type Origin struct {
	Timeline   uint64
	Fork       crm.Rev // the last revision that the restored masters share with Timeline
	DecidedSeq crm.Seq // the branch's last edit that the copy includes
	SavedAt    time.Time
}

// A Copy is a record as a branch had it in an abandoned timeline. It identifies the entity and the fields by
// name, because the restored masters may assign their numbers to other definitions.
type Copy struct {
	Origin
	Entity string
	ID     crm.RecordID
	Fields []string // the field name of each cell of Record
	Record []byte   // encoded by crm.AppendRecord
	// Territory is the code of the record's territory, if the restore lost that too. It gets a new number when it is added again.
	Territory string `json:",omitempty"`
	// Replaced names the fields that the branch's pending edits set, by authors who had seen the copy's values.
	Replaced []string `json:",omitempty"`
}

// NewCopy returns the copy of rec, a record of e. The copy of a deleted or erased record has no values. It
// only prevents the recovery of an older copy from another branch. pending holds the branch's ops on rec that the
// abandoned timeline had not committed.
func NewCopy(o Origin, e *crm.Entity, rec *crm.Record, pending []crm.Op) Copy {
	rec = rec.Clone()
	rec.Cells = slices.DeleteFunc(rec.Cells, func(c crm.Cell) bool {
		return c.Field >= crm.FirstField && (rec.Deleted || rec.Erased() || e.FieldByID(c.Field) == nil)
	})
	out := Copy{Origin: o, Entity: e.Name, ID: rec.ID, Fields: make([]string, len(rec.Cells)), Record: crm.AppendRecord(nil, rec)}
	for i, c := range rec.Cells {
		if c.Field < crm.FirstField {
			continue
		}
		out.Fields[i] = e.FieldByID(c.Field).Name
		if slices.ContainsFunc(pending, func(op crm.Op) bool {
			return (op.Kind == crm.OpPatch || op.Kind == crm.OpTransition) && c.Stamp.Rev <= op.BaseVersion.Rev && op.Draft().Cell(c.Field) != nil
		}) {
			out.Replaced = append(out.Replaced, out.Fields[i])
		}
	}
	return out
}

// sharedData lists the shared entities that hold business data. The others grant access or run with their
// author's permissions, or may do so in the future.
var sharedData = []string{"product", "price", "article"}

// Recoverable reports whether records of e can be recovered. That excludes system records, such as credentials
// and permissions, all settings, including users and roles, and records that only the masters can derive.
func Recoverable(e *crm.Entity) bool {
	return !e.System && !e.Secret && e.Scope == crm.ScopeTerritory && e.Name != "stage_change" &&
		(e.Home == crm.HomeRoot || slices.Contains(sharedData, e.Name))
}

// MaxOffer bounds the copies in one offer, in bytes of JSON.
const MaxOffer = 64 << 20

// Encode returns the copies as gzipped JSON, which is the format of a branch's file and of an offer.
func Encode(copies []Copy) ([]byte, error) {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	err := errors.Join(json.NewEncoder(z).Encode(copies), z.Close())
	return b.Bytes(), err
}

// Decode decodes what Encode wrote. It fails if the JSON is longer than limit bytes.
func Decode(b []byte, limit int64) ([]Copy, error) {
	z, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		return nil, err
	}
	d := json.NewDecoder(io.LimitReader(z, limit))
	if _, err := d.Token(); err != nil {
		return nil, err
	}
	var out []Copy
	for d.More() { // one at a time, so that empty elements cannot exhaust the memory
		var c Copy
		if err := d.Decode(&c); err != nil {
			return nil, err
		}
		if _, err := c.decode(0); err != nil {
			return nil, err
		}
		out = append(out, c)
	}
	if n, err := io.Copy(io.Discard, io.LimitReader(z, 8)); err != nil || n == 8 { // reaching the end verifies the checksum
		return nil, errors.Join(err, errors.New("the copies are too long or damaged"))
	}
	return out, nil
}

// FitOffer returns the copies that fit into one offer. The others follow once these are recovered. The records
// of an account stay together, so that a document keeps its lines.
func FitOffer(copies []Copy) []Copy {
	const maxFixedSize = 300 // of a copy's JSON, without names and the record
	type group struct {
		copies []Copy
		size   int
	}
	var accounts []*group
	byRoot := map[crm.RecordID]*group{}
	for _, c := range copies {
		rec, err := c.decode(0)
		if err != nil {
			continue
		}
		g := byRoot[rec.Root]
		if g == nil {
			g = new(group)
			accounts, byRoot[rec.Root] = append(accounts, g), g
		}
		g.copies, g.size = append(g.copies, c), g.size+maxFixedSize+len(c.Entity)+len(c.Territory)+len(c.Record)*4/3
		for _, name := range c.Fields {
			g.size += len(name) + len(`"",`)
		}
	}
	var out []Copy
	room := MaxOffer
	for _, g := range accounts {
		if g.size <= room {
			out, room = append(out, g.copies...), room-g.size
		}
	}
	return out
}

func (c Copy) decode(e crm.EntityID) (*crm.Record, error) {
	rec, err := crm.DecodeRecord(e, c.ID, c.Record)
	if err == nil && len(rec.Cells) != len(c.Fields) {
		err = fmt.Errorf("record %s has %d cells and %d field names", c.ID, len(rec.Cells), len(c.Fields))
	}
	return rec, err
}

// A saved is a copy, converted to the current schema, together with the current record.
type saved struct {
	*crm.Record
	Origin
	name    string      // of the entity
	e       *crm.Entity // nil if the schema has no such entity
	current *crm.Record // nil if the record does not exist
	unknown []string    // fields that have a value in the copy and are not in the schema
	node    crm.NodeID  // the branch that offers the copy
}

func load(v crm.View, c Copy) (*saved, error) {
	s := &saved{Origin: c.Origin, name: c.Entity, e: v.Schema().Entity(c.Entity)}
	var err error
	if s.e == nil {
		s.Record, err = c.decode(0)
		return s, err
	}
	if s.Record, err = c.decode(s.e.ID); err != nil {
		return nil, err
	}
	if c.Territory != "" {
		if t, ok, err := v.TerritoryByCode(c.Territory); err != nil {
			return nil, err
		} else if ok {
			s.Territory = t
		}
	}
	cells := s.Cells
	s.Cells = nil
	for i, cell := range cells {
		switch f := s.e.Field(c.Fields[i]); {
		case cell.Field < crm.FirstField:
			s.SetCell(cell)
		case f != nil && f.ID >= crm.FirstField:
			cell.Field = f.ID
			s.SetCell(cell)
		case !cell.Value.IsNull():
			s.unknown = append(s.unknown, c.Fields[i])
		}
	}
	s.current, err = v.Record(s.e.ID, s.ID)
	return s, err
}

// created returns the stamp of the record's creation.
func (s *saved) created() crm.Stamp {
	if c := s.Cell(crm.FieldCreatedAt); c != nil {
		return c.Stamp
	}
	return crm.Stamp{}
}

// newerCells returns the cells that were entered after the backup and differ from the current record, which must
// exist.
func (s *saved) newerCells() (out []crm.Cell) {
	for _, c := range s.Cells {
		f := s.e.FieldByID(c.Field)
		if f != nil && (f.Internal || !f.ReadOnly && !f.Immutable && (!c.Stamp.Derived() || isOpening(f) || reopens(s.e, f))) &&
			c.Stamp.Rev > s.Fork && !s.current.Value(c.Field).Equal(c.Value) {
			out = append(out, c)
		}
	}
	return out
}

// reopens reports whether f is the status that a customer's message derives. A recovered message describes the past, so it
// does not reopen its case again.
func reopens(e *crm.Entity, f *crm.Field) bool { return e.Name == "case" && f.Name == field.Status }

// references returns the records that rec links to or, as a file does, names in its text fields.
func references(schema *crm.Schema, rec *crm.Record) (out []crm.RecordRef) {
	e := schema.EntityByID(rec.Entity)
	for _, f := range e.Fields {
		if ref, ok := linkOf(schema, f, rec.Value(f.ID)); ok {
			out = append(out, ref)
		}
	}
	if entity, record := e.Field(field.Entity), e.Field(field.Record); entity != nil && record != nil {
		target := schema.Entity(rec.Value(entity.ID).Str())
		if id, err := crm.ParseRecordID(rec.Value(record.ID).Str()); target != nil && err == nil {
			out = append(out, target.Ref(id))
		}
	}
	return out
}

// linkOf returns the target of v, if v is a link.
func linkOf(schema *crm.Schema, f *crm.Field, v crm.Value) (crm.RecordRef, bool) {
	target := schema.Entity(f.Target)
	if target == nil || v.Link().IsZero() {
		return crm.RecordRef{}, false
	}
	return target.Ref(v.Link()), true
}
