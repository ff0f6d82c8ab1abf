package pgwire

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/tradepost-crm/tradepost/internal/sqlengine"
)

// wireTypes gives the OID of each type, and its size in bytes or -1.
var wireTypes = [...]struct {
	oid  uint32
	size int16
}{
	sqlengine.Boolean: {pgtype.BoolOID, 1}, sqlengine.Text: {pgtype.TextOID, -1},
	sqlengine.Bigint: {pgtype.Int8OID, 8}, sqlengine.Numeric: {pgtype.NumericOID, -1}, sqlengine.Double: {pgtype.Float8OID, 8},
	sqlengine.Date: {pgtype.DateOID, 4}, sqlengine.Timestamp: {pgtype.TimestampOID, 8}, sqlengine.TimestampTZ: {pgtype.TimestamptzOID, 8},
}

// paramType returns the type of a parameter that the client declared with oid. The OID 0 gives Unknown.
func paramType(oid uint32) (sqlengine.Type, error) {
	switch oid {
	case pgtype.Int2OID, pgtype.Int4OID:
		return sqlengine.Bigint, nil
	case pgtype.Float4OID:
		return sqlengine.Double, nil
	case pgtype.VarcharOID, pgtype.UUIDOID:
		return sqlengine.Text, nil
	}
	for t, w := range wireTypes {
		if w.oid == oid {
			return sqlengine.Type(t), nil
		}
	}
	return 0, sqlengine.Errorf(sqlengine.StateUnsupported, "parameters of the type with OID %d are not supported; use text, numbers, booleans, dates or timestamps", oid)
}

// formats holds the format codes of a Bind message: none for text, one for all values, or one for each.
type formats []int16

func (f formats) fits(values int) bool { return len(f) <= 1 || len(f) == values }

func (f formats) of(i int) int16 {
	if len(f) == 0 {
		return pgproto3.TextFormat
	}
	return f[min(i, len(f)-1)]
}

func rowDescription(columns []sqlengine.Column, f formats) pgproto3.BackendMessage {
	if columns == nil {
		return &pgproto3.NoData{}
	}
	out := &pgproto3.RowDescription{}
	for i, c := range columns {
		w := wireTypes[c.Type]
		out.Fields = append(out.Fields, pgproto3.FieldDescription{Name: []byte(c.Name), DataTypeOID: w.oid, DataTypeSize: w.size, TypeModifier: -1, Format: f.of(i)})
	}
	return out
}

// A codec converts values to and from the protocol's formats, in which nil is NULL. It is not safe for
// concurrent use.
type codec struct {
	types *pgtype.Map
	zone  *time.Location
}

func (c codec) decode(oid uint32, format int16, data []byte) (p sqlengine.Param, err error) {
	if p.Type, err = paramType(oid); err != nil || data == nil {
		return p, err
	}
	text := string(data)
	if format == pgproto3.BinaryFormat {
		t, _ := c.types.TypeForOID(oid) // paramType accepts only built-in types
		v, err := t.Codec.DecodeDatabaseSQLValue(c.types, oid, format, data)
		if err != nil {
			return p, sqlengine.Errorf(stateProtocol, "a binary parameter is not a valid %s", t.Name)
		}
		if at, ok := v.(time.Time); ok {
			v = at.UTC().Format(time.RFC3339Nano)
		}
		text = fmt.Sprint(v)
	}
	p.Value, err = sqlengine.ParseValue(p.Type, text, c.zone)
	return p, err
}

func (c codec) encode(t sqlengine.Type, format int16, v sqlengine.Value) ([]byte, error) {
	switch {
	case v == nil:
		return nil, nil
	case format != pgproto3.BinaryFormat || t == sqlengine.Text:
		return []byte(sqlengine.FormatValue(t, v, c.zone)), nil
	case t == sqlengine.Boolean:
		return []byte{byte(v.(int64))}, nil
	case t == sqlengine.Bigint:
		return binary.BigEndian.AppendUint64(nil, uint64(v.(int64))), nil
	case t == sqlengine.Double:
		return binary.BigEndian.AppendUint64(nil, math.Float64bits(v.(float64))), nil
	case t == sqlengine.Numeric:
		var n pgtype.Numeric
		scanErr := n.Scan(sqlengine.FormatValue(t, v, c.zone))
		data, err := c.types.Encode(pgtype.NumericOID, format, n, nil)
		return data, cmp.Or(scanErr, err)
	}
	return c.types.Encode(wireTypes[t].oid, format, sqlengine.TimeOf(t, v, c.zone), nil)
}
