package crm

import (
	"bytes"
	"testing"
)

var sampleWithheld = Withheld{Node: 12, Incarnation: 3, Seq: 4001, Prev: ChainHash{1, 2, 3, 15: 16}, After: ChainHash{9, 15: 8}}

func TestWithheld_KeepsItsBytes(t *testing.T) {
	raw := golden(t, "withheld.hex")
	got, err := DecodeWithheld(raw)
	if err != nil || got != sampleWithheld || !IsWithheld(raw) {
		t.Errorf("%+v, %v", got, err)
	}
	if again := AppendWithheld(nil, got); !bytes.Equal(again, raw) {
		t.Errorf("it is written as %x", again)
	}
	for i := range raw {
		if w, err := DecodeWithheld(raw[:i]); err == nil {
			t.Errorf("cut to %d bytes it became %+v", i, w)
		}
	}
	for name, bad := range map[string][]byte{
		"a mutation":  AppendMutation(nil, sampleMutation(0)),
		"of no node":  AppendWithheld(nil, Withheld{Seq: 1}),
		"of no Seq":   AppendWithheld(nil, Withheld{Node: 1}),
		"with a tail": append(bytes.Clone(raw), 0),
	} {
		if _, err := DecodeWithheld(bad); err == nil {
			t.Errorf("%s is read", name)
		}
	}
	if IsWithheld(nil) || IsWithheld(AppendMutation(nil, sampleMutation(0))) {
		t.Error("a mutation is taken for a withheld one")
	}
}

// FuzzDecodeWithheld: every withheld Mutation has one encoding.
func FuzzDecodeWithheld(f *testing.F) {
	f.Add(AppendWithheld(nil, sampleWithheld))
	f.Fuzz(func(t *testing.T, in []byte) {
		w, err := DecodeWithheld(in)
		if err == nil && (!bytes.Equal(AppendWithheld(nil, w), in) || !IsWithheld(in)) {
			t.Fatalf("%x is read as %+v", in, w)
		}
	})
}
