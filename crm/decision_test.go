package crm_test

import (
	"runtime"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// Consecutive outcomes decode in order, and any truncation is an error.
func TestDecodeOutcome(t *testing.T) {
	want := []crm.Outcome{
		{Node: 7, Seq: 1, Rev: 300, Kind: crm.Accepted},
		{Node: 7, Seq: 1 << 40, Rev: 1 << 50, Kind: crm.Rejected, Code: crm.CodeForbidden, Message: "this site may not change it"},
		{Node: 1 << 20, Seq: 2, Rev: 3, Kind: crm.Parked, Code: crm.CodeTransition, Message: "the order is shipped"},
	}
	var b []byte
	for _, o := range want {
		b = crm.AppendOutcome(b, o)
	}
	rest := b
	for _, o := range want {
		got, after, err := crm.DecodeOutcome(rest)
		if err != nil || got != o {
			t.Fatalf("got %+v, %v, want %+v", got, err, o)
		}
		rest = after
	}
	if len(rest) != 0 {
		t.Errorf("%d bytes left over", len(rest))
	}
	last := crm.AppendOutcome(nil, want[1])
	for n := range last {
		if o, _, err := crm.DecodeOutcome(last[:n]); err == nil {
			t.Errorf("truncated to %d of %d bytes: got %+v, want an error", n, len(last), o)
		}
	}
}

// Decoding a frame of n outcomes must take O(n), not O(n²).
func TestDecodeOutcome_DoesNotCopyTrailingBytes(t *testing.T) {
	const iterations, trailingBytes = 100, 1 << 20
	b := append(crm.AppendOutcome(nil, crm.Outcome{Node: 1, Seq: 2, Rev: 3, Kind: crm.Merged, Message: "merged"}), make([]byte, trailingBytes)...)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range iterations {
		if _, rest, err := crm.DecodeOutcome(b); err != nil || len(rest) != trailingBytes {
			t.Fatalf("%d bytes left, %v", len(rest), err)
		}
	}
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > trailingBytes {
		t.Errorf("decoding %d outcomes allocated %d bytes", iterations, allocated)
	}
}
