package sqlquery

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/flat"
	"github.com/tradepost-crm/tradepost/internal/sqlengine"
	"github.com/tradepost-crm/tradepost/store"
)

// A source presents the entities that a caller may export as tables. As in an export to a file, the export
// permission selects the records, and the read permission determines their values.
type source struct {
	readable, exportable *store.Reader
	tables               []*sqlengine.Table
	columns              map[*sqlengine.Table][]flat.Column
	scanned              int // records examined so far
}

func newSource(rd *store.Reader) (*source, error) {
	exportable, err := rd.ForAction(access.Export)
	if err != nil {
		return nil, err
	}
	s := &source{readable: rd, exportable: exportable, columns: map[*sqlengine.Table][]flat.Column{}}
	for _, e := range rd.Schema().Entities {
		if e.System || exportable.Schema().Entity(e.Name) == nil {
			continue
		}
		t := &sqlengine.Table{Name: e.Name}
		s.tables, s.columns[t] = append(s.tables, t), flat.Columns(e, flat.Fields(e, false))
		for _, c := range s.columns[t] {
			t.Columns = append(t.Columns, sqlengine.Column{Name: c.Name, Type: cmp.Or(sqlTypes[c.Kind], sqlengine.Text)})
		}
	}
	return s, nil
}

var sqlTypes = map[crm.Kind]sqlengine.Type{crm.Integer: sqlengine.Bigint, crm.Decimal: sqlengine.Numeric, crm.Bool: sqlengine.Boolean,
	crm.Date: sqlengine.Date, crm.Instant: sqlengine.TimestampTZ}

func sqlValue(c flat.Column, rec *crm.Record) sqlengine.Value {
	v := c.Value(rec)
	if v.IsNull() {
		return nil
	}
	switch c.Kind {
	case crm.Integer, crm.Date:
		return v.Int()
	case crm.Instant:
		return v.Int() * 1000
	case crm.Decimal:
		return sqlengine.NumericValue(v.Int(), v.Scale())
	case crm.Bool:
		return sqlengine.BoolValue(v.Bool())
	}
	return strings.Clone(v.String()) // the text would otherwise keep the whole record in memory
}

// fill copies records into a scan, and returns the ID of each row.
func (s *source) fill(ctx context.Context, scan *sqlengine.Scan, memory *sqlengine.Reservation) (ids []crm.RecordID, err error) {
	columns := s.columns[scan.Table]
	for rec, err := range s.candidates(scan) {
		if err = cmp.Or(err, context.Cause(ctx)); err != nil || scan.Full() {
			return ids, err
		}
		if s.scanned++; s.exportable.Restricted() {
			if rec, err = s.readable.Record(rec.Entity, rec.ID); err != nil {
				return nil, err
			}
		}
		if rec == nil || slices.ContainsFunc(scan.Keys, func(k sqlengine.Key) bool { return sqlValue(columns[k.Column], rec) != k.Value }) {
			continue
		}
		if err := scan.Add(memory, func(i int) sqlengine.Value { return sqlValue(columns[i], rec) }); err != nil {
			return nil, err
		}
		ids = append(ids, rec.ID)
	}
	return ids, nil
}

// candidates yields at least the exportable records that match the keys of a scan.
func (s *source) candidates(scan *sqlengine.Scan) iter.Seq2[*crm.Record, error] {
	e := s.readable.Schema().Entity(scan.Table.Name)
	for _, key := range scan.Keys {
		if id, err := crm.ParseRecordID(key.Value); err == nil && s.columns[scan.Table][key.Column].Field.ID == crm.FieldIDField {
			return func(yield func(*crm.Record, error) bool) {
				if rec, err := s.exportable.Record(e.ID, id); err != nil || rec != nil && !rec.Deleted {
					yield(rec, err)
				}
			}
		}
	}
	return s.exportable.Scan(e)
}
