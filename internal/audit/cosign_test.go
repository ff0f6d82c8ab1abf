package audit

import (
	"testing"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tradepost-crm/tradepost/crm"
)

// headsOf returns the tree heads of a log of these entries at the given sizes.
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

// TestProof_Cosign checks that another node co-signs a checkpoint only if it is consistent with all
// reported tree heads, both earlier and later ones.
func TestProof_Cosign(t *testing.T) {
	dir, verifiers := newCheckpointedLog(t) // signed at 50 and 100
	private, _, err := note.GenerateKey(nil, "node-1.example")
	must(t, err)
	cosigner, err := note.NewSigner(private)
	must(t, err)
	prove := func(number int64, reported []Head) *Proof {
		t.Helper()
		p, err := Prove(dir, number)
		must(t, err)
		must(t, p.AddConsistencyProofs(dir, reported))
		p, err = ParseProof(p.Text())
		must(t, err)
		return p
	}
	entries := typicalEntries(9, 100)
	for _, sizes := range [][]int64{{7, 37, 50, 80}, {80, 37}, {100}, {1, 99}} {
		reported := headsOf(entries, sizes...)
		for _, number := range []int64{0, 49, 50, 99} {
			if err := prove(number, reported).Cosign(verifiers, reported, cosigner, nil); err != nil {
				t.Errorf("entry %d, heads reported at %d: %v", number, sizes, err)
			}
		}
	}
	reported := headsOf(entries, 37, 80)
	if err := prove(99, reported[:1]).Cosign(verifiers, reported, cosigner, nil); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("proof omits a reported tree head: got %v", err)
	}
	otherLogHeads := headsOf(typicalEntries(8, 100), 37, 80)
	if err := prove(3, reported).Cosign(verifiers, otherLogHeads, cosigner, nil); crm.CodeOf(err) != crm.CodeTampered {
		t.Errorf("reported tree heads belong to another log: got %v", err)
	}
	p, err := Prove(dir, 3)
	must(t, err)
	if err := p.AddConsistencyProofs(dir, otherLogHeads); crm.CodeOf(err) != crm.CodeTampered {
		t.Errorf("consistency proof against another log's tree heads: got %v", err)
	}
}
