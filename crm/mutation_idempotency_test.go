package crm_test

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/crm"
)

func keyedMutation() *crm.Mutation {
	m := sampleMutation(sampleTimeline)
	m.Key = &crm.RequestKey{ID: crm.KeyID{1}, Fingerprint: [16]byte{2}, RootKeyNumber: 300}
	m.Result = crm.Result{Records: []crm.RecordRef{{m.Ops[0].Entity, m.Ops[0].Record}, {77, crm.RecordID{9}}}, Created: true, HasMoreEdits: true}
	return m
}

func TestMutation_CarriesItsKey(t *testing.T) {
	want, unkeyed := keyedMutation(), crm.AppendMutation(nil, sampleMutation(sampleTimeline))
	raw := crm.AppendMutation(nil, want)
	got, err := crm.DecodeMutation(raw)
	if d := cmp.Diff(want, got, cmp.Comparer(crm.Value.Equal)); d != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, d)
	}
	// The sizes are those of the key id, fingerprint, root key number, flags, record count, a record written
	// as an op number, and a record written in full.
	if added := len(raw) - len(unkeyed); !bytes.HasPrefix(raw, unkeyed) || added != 16+16+2+1+1+1+18 {
		t.Errorf("the key adds %d bytes, want 55 appended to the unkeyed encoding", added)
	}
	for n := len(unkeyed) + 1; n < len(raw); n++ {
		if _, err := crm.DecodeMutation(raw[:n]); err == nil {
			t.Errorf("truncated to %d bytes: decoded, want an error", n)
		}
	}
	raw[len(raw)-19] = byte(len(want.Ops) + 1)
	if _, err := crm.DecodeMutation(raw); err == nil {
		t.Error("got no error for a result that refers to a missing op")
	}
}

func TestIdempotencyEntry_RoundTrip(t *testing.T) {
	want := keyedMutation().IdempotencyEntry(12, 1000)
	got, err := crm.DecodeIdempotencyEntry(crm.AppendIdempotencyEntry(nil, want))
	if d := cmp.Diff(want, got); d != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, d)
	}
}
