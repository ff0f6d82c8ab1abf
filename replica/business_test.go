package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// A branch shows the totals of pending edits as the masters will compute them.
func TestBusiness_DerivesTotalsForPendingEdits(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newCatalogMaster(t)
		m.edit(account("acme", text(accTerritory, "north")))
		b := start(t, m, t.TempDir())
		total := func() string { return b.record(catalog.Order, "order 1").Value(29).String() }
		m.set(func() { m.busyReplies = 1 << 20 })
		b.commit(makeOp("order 1", "acme", ""))
		b.commit(makeOp("line 1", "", "order 1"))
		b.want(total(), "5.00 EUR")

		m.disconnect()
		m.heal()
		time.Sleep(2 * time.Minute)
		m.edit(account("another", text(accTerritory, "north")))
		synctest.Wait()
		b.want(total(), "5.00 EUR")
		b.commit(makeOp("line 2", "", "order 1"))
		b.want(total(), "10.00 EUR")
		b.wantConsistent()

		m.set(func() { m.busyReplies = 0 })
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		b.want(total(), "10.00 EUR")
		b.want(b.Status().Outbox.Entries, 0)
		b.wantSameAs(m)
		b.wantConsistent()
	})
}
