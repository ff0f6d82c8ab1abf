package replica

import (
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// Changes from the masters that arrived while the journal was not writable are merged with the pending
// edits as soon as it is writable again.
func TestStaleOverlay_IsRebuilt(t *testing.T) {
	for name, triggerRebuild := range map[string]func(*branch, *scriptedMaster){
		"by the next batch": func(_ *branch, m *scriptedMaster) { m.edit(account("other", text(accTerritory, "north"))) },
		"by a scrub round": func(b *branch, _ *scriptedMaster) {
			for from, round := []byte(nil), true; round; round = from != nil {
				var err error
				from, _, err = b.ScrubJournal(b.t.Context(), from, 1<<20)
				b.want(err, nil)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				m := newScriptedMaster(t)
				m.edit(account("acme", text(accTerritory, "north"), text(accDescription, "old")))
				var fail atomic.Bool
				dir := t.TempDir()
				path := filepath.Join(dir, "journal.db")
				b := start(t, m, dir, func(c *Config) {
					c.Store.Disk = &store.Disk{Before: func(op store.DiskOp, p string) error {
						if p == path && op == store.DiskCommit && fail.Load() {
							return &crm.Error{Code: crm.CodeCorrupt, Op: "commit", Item: path, Message: "a page was read wrongly, once"}
						}
						return nil
					}}
				})
				m.set(func() { m.busyReplies = 1 << 20 })
				b.commit(patch(catalog.Account, "acme", b.version("acme"), text(accName, "mine")))
				fail.Store(true)
				m.edit(patch(catalog.Account, "acme", crm.Version{Rev: m.head()}, text(accDescription, "new")))
				synctest.Wait()
				b.want(b.Status().Cursor, m.head())
				fail.Store(false)
				triggerRebuild(b, m)
				synctest.Wait()
				b.want(b.field("acme", accDescription), "new")
				b.want(b.field("acme", accName), "mine")
				b.wantConsistent()
			})
		})
	}
}
