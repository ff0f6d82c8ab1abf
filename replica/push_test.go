package replica

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
	serving "github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Each push fits in one Raft entry, and one more mutation would not fit.
func TestPush_FillsOneEntry(t *testing.T) {
	r, err := Open(modelConfig(newModelFiles(t).dir, time.Now))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	const edits = 700
	for n := range edits {
		op := account(fmt.Sprint("new ", n), text(accDescription, strings.Repeat("x", 600)))
		if _, err := r.Commit(t.Context(), crm.Request{Actor: "bea", Intent: "test", Ops: []crm.Op{op}}); err != nil {
			t.Fatal(err)
		}
	}
	p := push{cfg: &r.cfg, files: r.files, state: r.state, repairer: r.repairer, nextSeq: 1, window: newPushWindow()}
	p.window.MinChunk = p.window.MaxChunk // as on a fast link
	out, err := p.nextPushes(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	freeBytes, next := 0, crm.Seq(1)
	for _, f := range out {
		f := f.(*syncproto.Push)
		if first := len(f.Mutations[0]) + serving.MutationOverhead; f.First != next || next > 1 && first <= freeBytes {
			t.Errorf("push from %d, want %d; its first mutation is %d bytes and the previous push has %d bytes free", f.First, next, first, freeBytes)
		}
		freeBytes = serving.MaxSubmissionBytes
		for _, m := range f.Mutations {
			freeBytes -= len(m) + serving.MutationOverhead
		}
		if freeBytes < 0 {
			t.Errorf("the push from %d exceeds one entry by %d bytes", f.First, -freeBytes)
		}
		next += crm.Seq(len(f.Mutations))
	}
	if next != edits+1 {
		t.Errorf("pushed up to %d, want %d", next-1, edits)
	}
}
