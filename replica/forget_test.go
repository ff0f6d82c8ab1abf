package replica

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

const contactAbout = crm.FieldID(37) // its description

// forgetting has head office erase contacts, and returns whether this node has acknowledged it.
func forgetting(m *scripted, name string, contacts ...string) (acknowledged func() bool) {
	var all []string
	for _, c := range contacts {
		all = append(all, "contact:"+id(c).String())
	}
	m.edit(create(crm.EntityErasure, name, crm.Input{Field: crm.ErasureRecords, Value: crm.ChoicesValue(all...)}, crm.Input{Field: crm.ErasureRequestedAt, Value: crm.InstantMillis(1)}))
	return func() (done bool) {
		m.view(func(tx *store.Tx) {
			rec, err := tx.Record(crm.EntityErasure, id(name))
			done = err == nil && slices.Contains(rec.Value(crm.ErasureAcknowledged).Set(), fmt.Sprint(replicaN))
		})
		return done
	}
}

// TestForget_NoByteOfAPersonIsLeft erases somebody of whom the branch knows an older name, has an
// edit in its tail, and makes another one while it is cut off.
func TestForget_NoByteOfAPersonIsLeft(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScripted(t)
		for i := range int(replicaN) {
			m.edit(create(crm.EntityNode, fmt.Sprint("node ", i), text(crm.NodeSite, lisbon), crm.Input{Field: crm.NodeRole, Value: crm.ChoiceValue("replica")}))
		}
		m.edit(account("acme", text(accTerritory, "north")))
		m.edit(create(catalog.Contact, "anna", text(contactLast, "CANARY-maiden"), crm.Input{Field: 18, Value: crm.LinkValue(id("acme"))}))
		b := start(t, m, t.TempDir())
		m.edit(patch(catalog.Contact, "anna", crm.Token{Rev: m.head()}, text(contactLast, "CANARY-married")))
		synctest.Wait()
		b.commit(patch(catalog.Contact, "anna", crm.Token{Rev: m.head()}, text(contactAbout, "CANARY-said")))
		synctest.Wait()
		m.cut()
		late := b.commit(patch(catalog.Contact, "anna", crm.Token{Rev: m.head()}, text(contactAbout, "CANARY-late")))
		acknowledged := forgetting(m, "erasure", "anna")
		time.Sleep(time.Hour)
		if acknowledged() {
			t.Error("a branch that is cut off has acknowledged")
		}
		m.set(func() { m.busy, m.down = 1<<20, false })
		time.Sleep(time.Hour)
		synctest.Wait()
		if acknowledged() {
			t.Error("a branch has acknowledged whose journal still tells of the person")
		}
		m.set(func() { m.busy = 0 })
		time.Sleep(time.Hour)
		synctest.Wait()
		b.want(b.outcome(late), "merged erased")
		if !acknowledged() {
			t.Error("the branch has not acknowledged")
		}
		for _, name := range []string{"journal.db", "base.db"} {
			raw, err := os.ReadFile(filepath.Join(b.dir, name))
			if err != nil {
				t.Fatal(err)
			}
			if i := bytes.Index(raw, []byte("CANARY")); i >= 0 {
				t.Errorf("%s still has %q", name, raw[i:i+20])
			}
		}
		b.same(m)
		b.sound()
	})
}

// TestForget_WhoNeverHadIt: a branch that does not hold the person says so, and one that is newer
// than the erasure is not asked.
func TestForget_WhoNeverHadIt(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScripted(t)
		before := forgetting(m, "before", "nobody")
		for i := range int(replicaN) {
			m.edit(create(crm.EntityNode, fmt.Sprint("node ", i), text(crm.NodeSite, lisbon), crm.Input{Field: crm.NodeRole, Value: crm.ChoiceValue("replica")}))
		}
		purged := false // what is beside the records, such as keys
		start(t, m, t.TempDir(), func(c *Config) { c.Purge = func(context.Context) error { purged = true; return nil } })
		after := forgetting(m, "after", "nobody")
		time.Sleep(time.Hour)
		synctest.Wait()
		if before() || !after() {
			t.Errorf("acknowledged: of before its time %v, of after %v", before(), after())
		}
		if !purged {
			t.Error("acknowledged by a branch that may still have the keys")
		}
	})
}
