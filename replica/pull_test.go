package replica

import (
	"fmt"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// An interrupted catch-up must not resume at a relay that is behind the original sender, because some
// changes would be missing.
func TestPull_LaggingUpstreamCannotResumeCatchUp(t *testing.T) {
	x := newModelFiles(t).open(t, t)
	defer x.close()
	for i := range 30 {
		x.m.edit(account(fmt.Sprint("more ", i), text(accTerritory, "north")))
	}
	x.m.partItems, x.r.cfg.PartItems = 5, 5
	part := x.feed.next()
	if err := (&pull{applier: x.r.applier}).handleBatch(part); err != nil || part.Final || x.r.state.position().stagedRev == 0 {
		t.Fatalf("first part: got staged revision %d, final %t, error %v; want a staged, non-final part", x.r.state.position().stagedRev, part.Final, err)
	}
	behind := *part
	behind.To, behind.Final, behind.Items = part.To-1, true, nil
	if err := (&pull{applier: x.r.applier}).handleBatch(&behind); crm.CodeOf(err) != crm.CodeStale {
		t.Errorf("batch from a lagging upstream: got %v, want code stale", err)
	}
	x.m.partItems = 0
	if err := (&pull{applier: x.r.applier}).handleBatch(x.feed.next()); err != nil {
		t.Fatal(err)
	}
	x.wantSameAsFullRebase(t)
}
