package importer

import (
	"encoding/binary"
	"io"
	"math/bits"

	"github.com/parquet-go/parquet-go"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/flat"
)

// A stored decimal has up to 19 digits and up to 9 decimal places, regardless of the scale that its field
// displays. DECIMAL(28, 9) is the smallest type that holds every value exactly.
const (
	parquetPrecision    = 28
	parquetScale        = 9
	parquetDecimalBytes = 12
)

// rowGroupBytes is the uncompressed size at which a row group is written. It bounds the memory of an export.
const rowGroupBytes = 16 << 20

// A parquetWriter writes records as an Apache Parquet file, one row group at a time.
type parquetWriter struct {
	w        *parquet.GenericWriter[any]
	columns  []flat.Column
	row      parquet.Row
	buffered int // approximate size of the current row group, in bytes
}

func newParquetWriter(w io.Writer, e *crm.Entity, fields []*crm.Field) *parquetWriter {
	columns := flat.Columns(e, fields)
	root := orderedGroup{Group: parquet.Group{}}
	for _, c := range columns {
		root.Group[c.Name] = parquet.Optional(parquetType(c.Kind))
		root.fields = append(root.fields, parquet.Group{c.Name: root.Group[c.Name]}.Fields()...)
	}
	// More readers support Snappy and version 1 pages than any alternative.
	return &parquetWriter{columns: columns, w: parquet.NewGenericWriter[any](w, parquet.NewSchema(e.Name, root),
		parquet.Compression(&parquet.Snappy), parquet.DataPageVersion(1), parquet.DefaultEncoding(&parquet.Plain), parquet.PageBufferSize(64<<10))}
}

// An orderedGroup keeps the order of its fields, which a parquet.Group sorts by name.
type orderedGroup struct {
	parquet.Group
	fields []parquet.Field
}

func (g orderedGroup) Fields() []parquet.Field { return g.fields }

func parquetType(k crm.Kind) parquet.Node {
	switch k {
	case crm.Integer:
		return parquet.Int(64)
	case crm.Decimal:
		return parquet.Decimal(parquetScale, parquetPrecision, parquet.FixedLenByteArrayType(parquetDecimalBytes))
	case crm.Bool:
		return parquet.Leaf(parquet.BooleanType)
	case crm.Date:
		return parquet.Date()
	case crm.Instant:
		return parquet.Timestamp(parquet.Millisecond)
	case crm.Choices:
		return parquet.List(parquet.String())
	}
	return parquet.String()
}

func (w *parquetWriter) Add(rec *crm.Record) error {
	w.row = w.row[:0]
	for i, c := range w.columns {
		switch v := c.Value(rec); {
		case v.IsNull() || c.Kind == crm.Choices && len(v.Set()) == 0:
			w.row = append(w.row, parquet.NullValue().Level(0, 0, i))
		case c.Kind == crm.Choices:
			for n, element := range v.Set() {
				w.row = append(w.row, w.text(element).Level(min(n, 1), 2, i))
			}
		default:
			w.row = append(w.row, w.value(c.Kind, v).Level(0, 1, i))
		}
	}
	if _, err := w.w.WriteRows([]parquet.Row{w.row}); err != nil {
		return err
	}
	if w.buffered += 8 * len(w.row); w.buffered < rowGroupBytes {
		return nil
	}
	w.buffered = 0
	return w.w.Flush()
}

func (w *parquetWriter) value(k crm.Kind, v crm.Value) parquet.Value {
	switch k {
	case crm.Integer, crm.Instant:
		return parquet.Int64Value(v.Int())
	case crm.Decimal:
		return parquet.FixedLenByteArrayValue(parquetDecimal(v))
	case crm.Bool:
		return parquet.BooleanValue(v.Bool())
	case crm.Date:
		return parquet.Int32Value(int32(v.Int()))
	}
	return w.text(cellText(v))
}

func (w *parquetWriter) text(s string) parquet.Value {
	w.buffered += len(s)
	return parquet.ByteArrayValue([]byte(s))
}

// parquetDecimal returns v × 10^parquetScale in big-endian two's complement.
func parquetDecimal(v crm.Value) []byte {
	factor := uint64(1)
	for range parquetScale - v.Scale() {
		factor *= 10
	}
	high, low := bits.Mul64(uint64(v.Int()), factor)
	if v.Int() < 0 {
		high -= factor
	}
	out := binary.BigEndian.AppendUint32(make([]byte, 0, parquetDecimalBytes), uint32(high))
	return binary.BigEndian.AppendUint64(out, low)
}

func (w *parquetWriter) Close(io.Writer) error { return w.w.Close() }
