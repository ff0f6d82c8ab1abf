package archive

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// A codec converts between cells and their JSON form, which has names in place of one cluster's numbers.
type codec struct {
	schema      *crm.Schema
	codes       map[crm.TerritoryID]string
	territories map[string]crm.TerritoryID // by code, in lower case
	tables      map[[2]string]*table
}

func newCodec(rd *store.Reader, schema *crm.Schema) (*codec, error) {
	c := &codec{schema, map[crm.TerritoryID]string{}, map[string]crm.TerritoryID{}, map[[2]string]*table{}}
	for r, err := range rd.Scan(schema.EntityByID(crm.EntityTerritory)) {
		if err != nil {
			return nil, err
		}
		number, code := crm.TerritoryID(r.Value(crm.TerritoryNumber).Int()), r.Value(crm.TerritoryCode).Str()
		c.codes[number], c.territories[crm.FoldCase(code)] = code, number
	}
	return c, nil
}

// A table has the exported cells of an entity.
type table struct {
	*codec
	entity *crm.Entity
	byID   map[crm.FieldID]*crm.Field
	byName map[string]*crm.Field
}

var systemCells = []*crm.Field{
	{ID: crm.FieldCreatedAt, Name: field.CreatedAt, Kind: crm.Instant},
	{ID: crm.FieldCreatedBy, Name: field.CreatedBy, Kind: crm.Text},
	{ID: crm.FieldErasureStatus, Name: "_erasure", Kind: crm.Choice},
	{ID: crm.FieldCleaned, Name: "_cleaned", Kind: crm.Choices},
	{ID: crm.FieldSourceTime, Name: "_source_time", Kind: crm.Instant},
}

// tableOf returns the table of a record of e.
func (c *codec) tableOf(e *crm.Entity, r *crm.Record) *table {
	return c.table(e, r.Value(crm.MergeEntity).Str())
}

// table returns the table of e. That of a merge also has the saved values of the entity merged.
func (c *codec) table(e *crm.Entity, merged string) *table {
	if e.ID != crm.EntityMerge || c.schema.Entity(merged) == nil {
		merged = ""
	}
	key := [2]string{e.Name, merged}
	if c.tables[key] == nil {
		t := &table{c, e, map[crm.FieldID]*crm.Field{}, map[string]*crm.Field{}}
		t.add(e, "", 0)
		if merged != "" {
			t.add(c.schema.Entity(merged), "merged.", crm.MergedCellsOffset)
			t.add(c.schema.Entity(merged), "survivor.", crm.PriorCellsOffset)
		}
		c.tables[key] = t
	}
	return c.tables[key]
}

func (t *table) add(e *crm.Entity, prefix string, offset crm.FieldID) {
	for _, f := range slices.Concat(systemCells, e.Fields) {
		if slices.Contains(policies[e.ID].omit, f.Name) || offset != 0 && f.Kind == crm.Encrypted {
			continue
		}
		f = new(*f)
		f.ID, f.Name = f.ID+offset, prefix+f.Name
		t.byID[f.ID], t.byName[f.Name] = f, f
	}
}

func (t *table) encode(f *crm.Field, v crm.Value) (json.RawMessage, error) {
	switch isMerge := t.entity.ID == crm.EntityMerge; {
	case v.IsNull():
	case f.ID == crm.FieldCleaned:
		var names []string
		for _, elem := range v.Set() {
			if id, _ := strconv.Atoi(elem); t.byID[crm.FieldID(id)] != nil {
				names = append(names, t.byID[crm.FieldID(id)].Name)
			}
		}
		v = crm.ChoicesValue(names...)
	case isMerge && f.ID == crm.MergeTerritory:
		v = crm.TextValue(t.codes[crm.TerritoryID(v.Int())])
	case isMerge && f.ID == crm.MergeMovedLinks:
		return json.Marshal(t.movedLinks(v))
	case v.Str() != "":
		return app.AppendString(nil, v.Str()), nil
	}
	return v.MarshalJSON()
}

func (t *table) decode(f *crm.Field, raw json.RawMessage) (crm.Value, error) {
	switch isMerge := t.entity.ID == crm.EntityMerge; {
	case string(raw) == "null":
		return crm.Value{}, nil
	case f.ID == crm.FieldCleaned:
		names, err := parseValue(crm.Choices, raw)
		var ids []string
		for _, name := range names.Set() {
			if t.byName[name] != nil {
				ids = append(ids, strconv.Itoa(int(t.byName[name].ID)))
			}
		}
		return crm.ChoicesValue(ids...), err
	case isMerge && f.ID == crm.MergeTerritory:
		code, err := parseValue(crm.Text, raw)
		return crm.IntegerValue(int64(t.territories[crm.FoldCase(code.Str())])), err
	case isMerge && f.ID == crm.MergeMovedLinks:
		return t.parseMovedLinks(raw)
	}
	return parseValue(f.Kind, raw)
}

// parseValue reverses [crm.Value.MarshalJSON]. Unlike a field's parser, it changes nothing, and accepts what the field
// once allowed. It returns the plaintext of an encrypted field as a text.
func parseValue(kind crm.Kind, raw json.RawMessage) (crm.Value, error) {
	switch kind {
	case crm.Integer, crm.Decimal, crm.Bool, crm.Link, crm.File, crm.Address:
		return (&crm.Field{Kind: kind, Money: true, Max: crm.MaxRecord}).ParseJSON(raw)
	case crm.Choices:
		var elems []string
		err := json.Unmarshal(raw, &elems)
		if slices.ContainsFunc(elems, func(s string) bool { return len(s) > crm.MaxSetElementBytes }) {
			err = errors.New("an element is too long")
		}
		return crm.ChoicesValue(elems...), errors.Join(err, checkText(strings.Join(elems, "")))
	}
	var s string
	if len(raw) >= 2 && raw[0] == '"' && bytes.IndexByte(raw, '\\') < 0 {
		s = string(raw[1 : len(raw)-1])
	} else if err := json.Unmarshal(raw, &s); err != nil {
		return crm.Value{}, err
	}
	switch kind {
	case crm.Date:
		day, err := parseTime(time.DateOnly, s)
		return crm.DateValue(day), err
	case crm.Instant:
		at, err := parseTime(time.RFC3339, s)
		return crm.InstantValue(at), err
	case crm.Choice:
		return crm.ChoiceValue(s), checkText(s)
	case crm.Email:
		return crm.EmailValue(s), checkText(s)
	case crm.Phone:
		return crm.PhoneValue(s), checkText(s)
	case crm.URL:
		if scheme, _, ok := strings.Cut(strings.ToLower(s), ":"); ok && scheme != "http" && scheme != "https" {
			return crm.Value{}, errors.New("not a web address")
		}
		return crm.URLValue(s), checkText(s)
	}
	return crm.TextValue(s), checkText(s)
}

// parseTime also accepts a year that does not have four digits, which a conversion to UTC can produce.
func parseTime(layout, s string) (time.Time, error) {
	const leapYear = 2000
	end := strings.IndexByte(s[min(1, len(s)):], '-') + 1
	year, err := strconv.ParseInt(s[:end], 10, 28)
	if end == len("2006") || err != nil {
		return time.Parse(layout, s)
	}
	t, err := time.Parse(layout, strconv.Itoa(leapYear)+s[end:])
	return t.AddDate(int(year)-leapYear, 0, 0), err
}

var anyText = &crm.Field{Kind: crm.Text, Max: crm.MaxEncodedRecord}

func checkText(s string) error { return anyText.Check(crm.TextValue(s)) }

// movedLinkBytes is the size of an entry of [crm.MergeMovedLinks]; see docs/internals/storage-format.md.
const movedLinkBytes = 20

// movedLinks returns the links that a merge redirected, as ENTITY:ID/FIELD.
func (c *codec) movedLinks(v crm.Value) (links []string) {
	b, _ := base64.StdEncoding.DecodeString(v.Str()) // the decision encoded it
	for ; len(b) >= movedLinkBytes; b = b[movedLinkBytes:] {
		e := c.schema.EntityByID(crm.EntityID(binary.BigEndian.Uint16(b)))
		if e == nil { // the entry is a revision
			continue
		}
		link := crm.SubjectRef(e, crm.RecordID(b[4:]))
		if f := e.FieldByID(crm.FieldID(binary.BigEndian.Uint16(b[2:]))); f != nil {
			link += "/" + f.Name
		}
		links = append(links, link)
	}
	return links
}

func (c *codec) parseMovedLinks(raw json.RawMessage) (crm.Value, error) {
	var links []string
	if err := json.Unmarshal(raw, &links); err != nil {
		return crm.Value{}, err
	}
	var b []byte
	for _, link := range links {
		record, name, _ := strings.Cut(link, "/")
		e, id, err := c.schema.ParseSubject(record)
		if err != nil {
			return crm.Value{}, err
		}
		var field crm.FieldID
		if f := e.Field(name); f != nil {
			field = f.ID
		}
		b = append(binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(b, uint16(e.ID)), uint16(field)), id[:]...)
	}
	return crm.TextValue(base64.StdEncoding.EncodeToString(b)), nil
}

// record returns the record that a line describes, with stamps for the master self. Its territory is 0 if unknown.
func (c *codec) record(e *crm.Entity, l *Line, self crm.NodeID) (r *crm.Record, err error) {
	r = &crm.Record{Entity: e.ID, Territory: c.territories[crm.FoldCase(l.Territory)], Deleted: l.Deleted, Stamp: l.stamp(self)}
	if r.ID, err = crm.ParseRecordID(l.ID); err == nil && l.Root != "" {
		r.Root, err = crm.ParseRecordID(l.Root)
	}
	if err != nil {
		return nil, app.Invalid("id", "%v", err)
	}
	t := c.table(e, strings.Trim(string(l.Fields[field.Of]), `"`))
	stamps := map[string]crm.Stamp{}
	for _, origin := range l.Origins {
		stamp := origin.stamp(self)
		for _, name := range origin.Fields {
			stamps[name] = stamp
		}
	}
	r.Cells = make([]crm.Cell, 0, min(len(l.Fields), len(t.byID)))
	for name, raw := range l.Fields {
		f := t.byName[name]
		if f == nil {
			return nil, app.UnknownField(e, name)
		}
		v, err := t.decode(f, raw)
		if err != nil {
			return nil, &crm.Error{Code: crm.CodeInvalid, Item: name, Message: fmt.Sprint(err)}
		}
		stamp, ok := stamps[name]
		if !ok {
			stamp = r.Stamp
		}
		r.SetCell(crm.Cell{Field: f.ID, Value: v, Stamp: stamp})
	}
	return r, nil
}
