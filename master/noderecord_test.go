package master

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

func TestOwnRecordEdit_FromAStaleCopyLeavesNoReviewItem(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *testCluster) {
		m := c.masters[0]
		stale, _ := m.nodeInfo(m.node)
		edit := func(lease string) crm.Request {
			return ownRecordEdit("lease.sign", stale, textChange{crm.NodeLease, stale.Lease, lease})
		}
		if _, err := m.committer.Commit(t.Context(), edit("first")); err != nil {
			t.Fatal(err)
		}
		// A master that has yet to apply the first edit passes its own check, so only the log's order decides.
		receipt, err := m.committer.commit(t.Context(), edit("second"))
		if err != nil || receipt.Outcome.Code != crm.CodeGuard {
			t.Errorf("got %+v, %v; want a failed guard", receipt.Outcome, err)
		}
		err = m.raftNode.DB().View(func(tx *store.Tx) error {
			for item, err := range crm.ReviewsAbout(tx, crm.RecordRef{Entity: crm.EntityNode, ID: stale.Record}) {
				t.Errorf("got the review item %+v, %v", item, err)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	})
}
