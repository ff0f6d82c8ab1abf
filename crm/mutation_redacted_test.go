package crm

import (
	"bytes"
	"testing"
)

var sampleRedacted = Redacted{Node: 12, Incarnation: 3, Seq: 4001, Prev: ChainHash{1, 2, 3, 15: 16}, After: ChainHash{9, 15: 8}}

func TestRedacted_StableEncoding(t *testing.T) {
	raw := readGoldenHex(t, "redacted.hex")
	got, err := DecodeRedacted(raw)
	if err != nil || got != sampleRedacted || !IsRedacted(raw) {
		t.Errorf("%+v, %v", got, err)
	}
	if reencoded := AppendRedacted(nil, got); !bytes.Equal(reencoded, raw) {
		t.Errorf("re-encodes as %x", reencoded)
	}
	for i := range raw {
		if r, err := DecodeRedacted(raw[:i]); err == nil {
			t.Errorf("truncated to %d bytes: got %+v, want an error", i, r)
		}
	}
	for name, bad := range map[string][]byte{
		"a mutation":    AppendMutation(nil, sampleMutation(0)),
		"zero node":     AppendRedacted(nil, Redacted{Seq: 1}),
		"zero seq":      AppendRedacted(nil, Redacted{Node: 1}),
		"trailing byte": append(bytes.Clone(raw), 0),
	} {
		if _, err := DecodeRedacted(bad); err == nil {
			t.Errorf("%s: decoded, want an error", name)
		}
	}
	if IsRedacted(nil) || IsRedacted(AppendMutation(nil, sampleMutation(0))) {
		t.Error("an ordinary mutation is reported as redacted")
	}
}

// Every redacted mutation has exactly one encoding.
func FuzzDecodeRedacted(f *testing.F) {
	f.Add(AppendRedacted(nil, sampleRedacted))
	f.Fuzz(func(t *testing.T, in []byte) {
		r, err := DecodeRedacted(in)
		if err == nil && (!bytes.Equal(AppendRedacted(nil, r), in) || !IsRedacted(in)) {
			t.Fatalf("%x decodes as %+v", in, r)
		}
	})
}
