package crm

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func keyedMutation() *Mutation {
	m := sampleMutation(sampleTimeline)
	m.Key = &RequestKey{ID: KeyID{1}, Fingerprint: [16]byte{2}, Root: 300}
	m.Result = Result{Records: []RecordRef{{m.Ops[0].Entity, m.Ops[0].Record}, {77, RecordID{9}}}, Created: true, More: true}
	return m
}

func TestMutation_CarriesItsKey(t *testing.T) {
	want, plain := keyedMutation(), AppendMutation(nil, sampleMutation(sampleTimeline))
	raw := AppendMutation(nil, want)
	got, err := DecodeMutation(raw)
	if d := cmp.Diff(want, got, cmp.Comparer(Value.Equal)); d != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, d)
	}
	// Id, fingerprint, root, flags, count, a record of an op, another record.
	if added := len(raw) - len(plain); !bytes.HasPrefix(raw, plain) || added != 16+16+2+1+1+1+18 {
		t.Errorf("the key adds %d bytes", added)
	}
	for n := len(plain) + 1; n < len(raw); n++ {
		if _, err := DecodeMutation(raw[:n]); err == nil {
			t.Errorf("cut to %d bytes, it is read", n)
		}
	}
	raw[len(raw)-19] = byte(len(want.Ops) + 1)
	if _, err := DecodeMutation(raw); err == nil {
		t.Error("a result that names a missing op is read")
	}
}

func TestKeyRecord_RoundTrip(t *testing.T) {
	want := keyedMutation().KeyRecord(12, 1000)
	got, err := DecodeKeyRecord(AppendKeyRecord(nil, want))
	if d := cmp.Diff(want, got); d != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, d)
	}
}
