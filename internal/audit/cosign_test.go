package audit

import (
	"testing"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tradepost-crm/tradepost/crm"
)

// headsOf returns the heads that a log of these entries had at some sizes.
func headsOf(entries []Entry, sizes ...int64) (heads []Head) {
	for _, size := range sizes {
		var t tree
		for _, e := range entries[:size] {
			t.add(tlog.RecordHash(e.AppendLine(nil)), nil)
		}
		heads = append(heads, t.head())
	}
	return heads
}

// TestProof_Cosign: another node signs a checkpoint that is of one log with all that was told,
// before and after it, and no other.
func TestProof_Cosign(t *testing.T) {
	dir, known := newLog(t) // signed at 50 and 100
	private, _, err := note.GenerateKey(nil, "node-1.example")
	must(t, err)
	other, err := note.NewSigner(private)
	must(t, err)
	tied := func(number int64, told []Head) *Proof {
		t.Helper()
		p, err := Prove(dir, number)
		must(t, err)
		must(t, p.Tie(dir, told))
		p, err = ParseProof(p.Text())
		must(t, err)
		return p
	}
	entries := offices(9, 100)
	for _, sizes := range [][]int64{{7, 37, 50, 80}, {80, 37}, {100}, {1, 99}} {
		told := headsOf(entries, sizes...)
		for _, number := range []int64{0, 49, 50, 99} {
			if err := tied(number, told).Cosign(known, told, other, nil); err != nil {
				t.Errorf("entry %d, told at %d: %v", number, sizes, err)
			}
		}
	}
	told := headsOf(entries, 37, 80)
	if err := tied(99, told[:1]).Cosign(known, told, other, nil); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("a head that was told is not in the proof: got %v", err)
	}
	another := headsOf(offices(8, 100), 37, 80)
	if err := tied(3, told).Cosign(known, another, other, nil); crm.CodeOf(err) != crm.CodeTampered {
		t.Errorf("the others were told of another log: got %v", err)
	}
	p, err := Prove(dir, 3)
	must(t, err)
	if err := p.Tie(dir, another); crm.CodeOf(err) != crm.CodeTampered {
		t.Errorf("a log is tied to the heads of another: got %v", err)
	}
}
