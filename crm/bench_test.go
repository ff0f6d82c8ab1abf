package crm_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func benchRecord(b *testing.B) (*crm.Record, []byte) {
	b.Helper()
	stamp := crm.Stamp{Rev: 40, HLC: crm.NewHLC(1700000000000), Node: 4, Seq: 7, Actor: "ann"}
	r := &crm.Record{Entity: 17, ID: rid(1), Territory: 17, Root: rid(2), Schema: 9, Entered: 4, Stamp: stamp}
	for f := crm.FieldID(16); f < 41; f++ {
		r.Cells = append(r.Cells, crm.Cell{Field: f, Value: crm.TextValue("a value of some length"), Stamp: r.Stamp})
	}
	return r, crm.AppendRecord(nil, r)
}

func BenchmarkEncodeRecord(b *testing.B) {
	r, buf := benchRecord(b)
	for b.Loop() {
		buf = crm.AppendRecord(buf[:0], r)
	}
}

func BenchmarkDecodeRecord(b *testing.B) {
	r, buf := benchRecord(b)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := crm.DecodeRecord(r.Entity, r.ID, buf); err != nil {
			b.Fatal(err)
		}
	}
}
