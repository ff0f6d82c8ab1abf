package crm_test

import (
	"bytes"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

var sampleRedacted = crm.Redacted{Node: 12, Incarnation: 3, Seq: 4001, Prev: crm.ChainHash{1, 2, 3, 15: 16}, After: crm.ChainHash{9, 15: 8}}

func TestRedacted_StableEncoding(t *testing.T) {
	raw := readGoldenHex(t, "redacted.hex")
	got, err := crm.DecodeRedacted(raw)
	if err != nil || got != sampleRedacted || !crm.IsRedacted(raw) {
		t.Errorf("%+v, %v", got, err)
	}
	if reencoded := crm.AppendRedacted(nil, got); !bytes.Equal(reencoded, raw) {
		t.Errorf("re-encodes as %x", reencoded)
	}
	for i := range raw {
		if r, err := crm.DecodeRedacted(raw[:i]); err == nil {
			t.Errorf("truncated to %d bytes: got %+v, want an error", i, r)
		}
	}
	for name, bad := range map[string][]byte{
		"a mutation":    crm.AppendMutation(nil, sampleMutation(0)),
		"zero node":     crm.AppendRedacted(nil, crm.Redacted{Seq: 1}),
		"zero seq":      crm.AppendRedacted(nil, crm.Redacted{Node: 1}),
		"trailing byte": append(bytes.Clone(raw), 0),
	} {
		if _, err := crm.DecodeRedacted(bad); err == nil {
			t.Errorf("%s: decoded, want an error", name)
		}
	}
	if crm.IsRedacted(nil) || crm.IsRedacted(crm.AppendMutation(nil, sampleMutation(0))) {
		t.Error("an ordinary mutation is reported as redacted")
	}
}

// Every redacted mutation has exactly one encoding.
func FuzzDecodeRedacted(f *testing.F) {
	f.Add(crm.AppendRedacted(nil, sampleRedacted))
	f.Fuzz(func(t *testing.T, in []byte) {
		r, err := crm.DecodeRedacted(in)
		if err == nil && (!bytes.Equal(crm.AppendRedacted(nil, r), in) || !crm.IsRedacted(in)) {
			t.Fatalf("%x decodes as %+v", in, r)
		}
	})
}
