package importer

import (
	"bytes"
	"math"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/parquet-go/parquet-go"

	"github.com/tradepost-crm/tradepost/crm"
)

// writeParquet adds n copies of a record to a file, and returns its Writer without closing it.
func writeParquet(t *testing.T, file *bytes.Buffer, n int, fields []*crm.Field, values ...crm.Value) Writer {
	t.Helper()
	rec := &crm.Record{ID: crm.RecordID{1}}
	for i, f := range fields {
		f.ID, f.Label = crm.FirstField+crm.FieldID(i), f.Name
		rec.SetCell(crm.Cell{Field: f.ID, Value: values[i]})
	}
	e := &crm.Entity{ID: 1000, Name: "thing", Label: "Thing", Plural: "Things", Home: crm.HomeShared, Title: []string{"name"}, Fields: fields}
	if err := e.Finish(); err != nil {
		t.Fatal(err)
	}
	w, err := NewWriter(file, e, ExportOptions{Format: Parquet}, nil)
	for ; n > 0 && err == nil; n-- {
		err = w.Add(rec)
	}
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func TestParquet_ColumnsAreTyped(t *testing.T) {
	var file bytes.Buffer
	w := writeParquet(t, &file, 1, []*crm.Field{
		{Name: "name", Kind: crm.Text}, {Name: "total", Kind: crm.Decimal, Money: true, ReadOnly: true}, {Name: "total_currency", Kind: crm.Bool},
		{Name: "due", Kind: crm.Date}, {Name: "seen", Kind: crm.Instant}, {Name: "tags", Kind: crm.Choices},
		{Name: "other", Kind: crm.Link, Target: "thing"}, {Name: "at", Kind: crm.Address}, {Name: "iban", Kind: crm.Encrypted},
	}, crm.TextValue("=1"), crm.DecimalValue(65, 9, "EUR"), crm.BoolValue(true),
		crm.DateDays(-3), crm.InstantValue(time.UnixMilli(1234)), crm.ChoicesValue("a", "b"),
		crm.LinkValue(crm.RecordID{1}), crm.AddressValue(crm.PostalAddress{City: "Porto"}), crm.EncryptedValue([]byte("x")))
	if err := w.Close(nil); err != nil {
		t.Fatal(err)
	}
	r, rows := parquet.NewReader(bytes.NewReader(file.Bytes())), make([]parquet.Row, 1)
	if n, err := r.ReadRows(rows); n != 1 {
		t.Fatal(err)
	}
	var got []string
	for _, v := range rows[0] {
		if f := r.Schema().Fields()[v.Column()]; !v.IsNull() && !strings.HasPrefix(f.Name(), "updated") {
			got = append(got, f.Name()+" "+f.Type().String()+" "+strings.TrimLeft(v.String(), "\x00"))
		}
	}
	id := crm.RecordID{1}.String()
	want := []string{"id STRING " + id, "name STRING =1", "total DECIMAL(28,9) A", "total_currency_ STRING EUR", "total_currency BOOLEAN true", "due DATE -3",
		"seen TIMESTAMP(isAdjustedToUTC=true,unit=MILLIS) 1234", "tags LIST a", "tags LIST b", "other STRING " + id, "at_city STRING Porto"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestParquet_DecimalsAreExact(t *testing.T) {
	for _, unscaled := range []int64{0, 1, -1, -1999, math.MaxInt64, -math.MaxInt64} {
		for scale := range uint8(10) {
			v := crm.DecimalValue(unscaled, scale, "")
			b := parquetDecimal(v)
			n := new(big.Int).SetBytes(b)
			n.Sub(n, new(big.Int).Lsh(big.NewInt(int64(b[0]>>7)), 8*parquetDecimalBytes))
			if got := new(big.Rat).SetFrac(n, big.NewInt(1e9)); got.Cmp(v.Rat()) != 0 {
				t.Errorf("%v is written as %s", v, got.FloatString(9))
			}
		}
	}
}

func TestParquet_WritesRowGroupsBeforeClose(t *testing.T) {
	var file bytes.Buffer
	writeParquet(t, &file, rowGroupBytes/8000, []*crm.Field{{Name: "name", Kind: crm.Text}}, crm.TextValue(strings.Repeat("x", 8000)))
	if file.Len() < 1000 {
		t.Errorf("only %d bytes were written", file.Len())
	}
}
