package crm

import (
	"bytes"
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// sampleMutation returns a mutation with non-zero fields, two guards, and a create, a patch, a delete and
// a transition op.
func sampleMutation(timeline uint64) *Mutation {
	version := Version{Timeline: uint32(timeline), Node: 12, Rev: 1204, Seq: 4000}
	account := []Input{textInput(16, "Häusler & Söhne"), {19, ChoicesValue("new", "vip")}}
	return &Mutation{Timeline: timeline, Node: 12, Incarnation: 3, Seq: 4001, Prev: ChainHash{1, 2, 3, 15: 16}, HLC: NewHLC(1_760_000_000_123) + 7,
		Actor: "u-anna", Schema: 40, KnownRev: 5, UTCOffset: 60, Intent: "opportunity.update", Ops: []Op{
			{Kind: OpCreate, Entity: 16, Record: rid(1), BaseVersion: Version{Timeline: uint32(timeline)}, Cells: account},
			{Kind: OpPatch, Entity: 16, Record: rid(2), BaseVersion: version, Cells: []Input{{18, PhoneValue("+351 21 000 000")}, {21, Value{}}}},
			{Kind: OpDelete, Entity: 17, Record: rid(3), BaseVersion: Version{Timeline: uint32(timeline), Rev: 1 << 40}},
			{Kind: OpTransition, Entity: 19, Record: rid(4), BaseVersion: version, Cells: []Input{{17, ChoiceValue("draft")}, {17, ChoiceValue("open")}}}},
		Guards: []Guard{{Kind: GuardAtLeast, Entity: 16, Record: rid(1), Field: 20, Value: IntegerValue(-5)}, {Kind: GuardAbsent, Entity: 16, Record: rid(9)}}}
}

// sampleRecord returns a record with three cells, one of them a set, that were written by two different
// edits.
func sampleRecord() *Record {
	first, second := Stamp{Rev: 1, HLC: 1, Node: 1, Seq: 1, Actor: "ann"}, Stamp{Rev: 2, HLC: 2, Node: 2, Seq: 1, Actor: "bo"}
	return &Record{Entity: 16, ID: rid(1), Entered: 1, Stamp: second, Cells: []Cell{
		{Field: 16, Value: TextValue("Acme"), Stamp: first},
		{Field: 18, Value: PhoneValue("12345"), Stamp: second},
		{Field: 19, Value: ChoicesValue("x", "y"), Stamp: first, Elems: []Stamp{first, first}},
	}}
}

const sampleTimeline = 1<<62 + 77

// readGoldenHex decodes a hex file in testdata.
func readGoldenHex(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	b, err := hex.DecodeString(strings.Join(strings.Fields(string(text)), ""))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// The encoding must stay byte-for-byte stable, because chain hashes depend on it.
func TestMutation_StableEncoding(t *testing.T) {
	name, want := "mutation.hex", sampleMutation(sampleTimeline)
	raw := readGoldenHex(t, name)
	got, err := DecodeMutation(raw)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	if d := cmp.Diff(want, got, cmp.Comparer(Value.Equal)); d != "" {
		t.Errorf("%s (-want +got):\n%s", name, d)
	}
	if reencoded := AppendMutation(nil, got); !bytes.Equal(reencoded, raw) {
		t.Errorf("%s re-encodes as %x", name, reencoded)
	}
}

func TestMutation_RejectsCorruptInput(t *testing.T) {
	for _, timeline := range []uint64{0, sampleTimeline} {
		good := AppendMutation(nil, sampleMutation(timeline))
		for i := range good {
			if m, err := DecodeMutation(good[:i]); err == nil {
				t.Fatalf("truncated to %d bytes: got %+v, want an error", i, m)
			}
		}
	}
	for name, bad := range map[string][]byte{
		"a newer version":     append([]byte{3}, AppendMutation(nil, sampleMutation(0))[1:]...),
		"an older version":    append([]byte{1}, AppendMutation(nil, sampleMutation(0))[9:]...),
		"a redacted mutation": AppendRedacted(nil, sampleRedacted),
		"a node over 32 bits": append([]byte{2, 0, 0, 0, 0, 0, 0, 0, 0, 0x8c, 0x80, 0x80, 0x80, 0x10}, AppendMutation(nil, sampleMutation(0))[10:]...),
	} {
		if _, err := DecodeMutation(bad); err == nil {
			t.Errorf("%s: decoded, want an error", name)
		}
	}
}

var sampleLineage = Lineage{Timeline: sampleTimeline, Forks: []Fork{{7, 100}, {1<<62 + 9, 1 << 40}}}

func TestLineage_StableEncoding(t *testing.T) {
	raw := readGoldenHex(t, "lineage.hex")
	got, err := DecodeLineage(raw)
	if d := cmp.Diff(sampleLineage, got); d != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, d)
	}
	if reencoded := AppendLineage(nil, got); !bytes.Equal(reencoded, raw) {
		t.Errorf("re-encodes as %x", reencoded)
	}
}

// FuzzDecodeLineage checks that every lineage has one encoding, and that only valid lineages decode.
func FuzzDecodeLineage(f *testing.F) {
	f.Add(AppendLineage(nil, Lineage{}))
	f.Add(AppendLineage(nil, sampleLineage))
	f.Fuzz(func(t *testing.T, in []byte) {
		l, err := DecodeLineage(in)
		if err != nil {
			return
		}
		if !bytes.Equal(AppendLineage(nil, l), in) || l.check() != nil || len(l.Forks) > MaxForks {
			t.Fatalf("%x decodes as %+v", in, l)
		}
	})
}

func TestMutation_Gap(t *testing.T) {
	m := sampleMutation(sampleTimeline)
	m.Gap = SeqRange{7, m.Seq - 1}
	if got, err := DecodeMutation(AppendMutation([]byte{1}, m)[1:]); err != nil || got.Gap != m.Gap {
		t.Errorf("got %+v, %v; want the gap %v", got, err, m.Gap)
	}
	m.Gap = m.Gap.Extend(SeqRange{9, m.Seq})
	if _, err := DecodeMutation(AppendMutation(nil, m)); err == nil {
		t.Error("decoded a mutation that is in its own gap")
	}
}
