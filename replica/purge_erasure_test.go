package replica

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

const contactDescription = crm.FieldID(37) // the contact's description field

// eraseContacts erases contacts at the master. The returned function reports whether this node has
// acknowledged the erasure.
func eraseContacts(m *scriptedMaster, name string, contacts ...string) (acknowledged func() bool) {
	var subjectRefs []string
	for _, c := range contacts {
		subjectRefs = append(subjectRefs, "contact:"+id(c).String())
	}
	subjects := crm.Input{Field: crm.ErasureRecords, Value: crm.ChoicesValue(subjectRefs...)}
	requestedAt := crm.Input{Field: crm.ErasureRequestedAt, Value: crm.InstantMillis(1)}
	m.edit(create(crm.EntityErasure, name, subjects, requestedAt))
	return func() (done bool) {
		m.view(func(tx *store.Tx) {
			rec, err := tx.Record(crm.EntityErasure, id(name))
			done = err == nil && slices.Contains(rec.Value(crm.ErasureAcknowledged).Set(), fmt.Sprint(replicaNode))
		})
		return done
	}
}

// The erased contact has an older name at the branch, an edit in the tail, and another edit made while the
// branch is offline. None of them may remain in the files.
func TestErasure_RemovesAllPersonalData(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		for i := range int(replicaNode) {
			role := crm.Input{Field: crm.NodeRole, Value: crm.ChoiceValue("replica")}
			m.edit(create(crm.EntityNode, fmt.Sprint("node ", i), text(crm.NodeSite, lisbon), role))
		}
		m.edit(account("acme", text(accTerritory, "north")))
		m.edit(create(catalog.Contact, "anna", text(contactLast, "CANARY-maiden"), crm.Input{Field: 18, Value: crm.LinkValue(id("acme"))}))
		b := start(t, m, t.TempDir())
		m.edit(patch(catalog.Contact, "anna", crm.Version{Rev: m.head()}, text(contactLast, "CANARY-married")))
		synctest.Wait()
		b.commit(patch(catalog.Contact, "anna", crm.Version{Rev: m.head()}, text(contactDescription, "CANARY-said")))
		synctest.Wait()
		m.disconnect()
		late := b.commit(patch(catalog.Contact, "anna", crm.Version{Rev: m.head()}, text(contactDescription, "CANARY-late")))
		acknowledged := eraseContacts(m, "erasure", "anna")
		time.Sleep(time.Hour)
		if acknowledged() {
			t.Error("an offline branch acknowledged the erasure")
		}
		m.set(func() { m.busyReplies, m.down = 1<<20, false })
		time.Sleep(time.Hour)
		synctest.Wait()
		if acknowledged() {
			t.Error("the branch acknowledged the erasure while its journal still had the person's data")
		}
		m.set(func() { m.busyReplies = 0 })
		time.Sleep(time.Hour)
		synctest.Wait()
		b.want(b.outcome(late), "merged erased")
		if !acknowledged() {
			t.Error("the branch has not acknowledged")
		}
		b.want(filesContain(t, b.dir, "CANARY"), false)
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

// A branch acknowledges the erasure of a person that it never held. A branch that joined after the erasure
// does not need to.
func TestErasure_AcknowledgedWithoutHoldingRecord(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		before := eraseContacts(m, "before", "nobody")
		for i := range int(replicaNode) {
			role := crm.Input{Field: crm.NodeRole, Value: crm.ChoiceValue("replica")}
			m.edit(create(crm.EntityNode, fmt.Sprint("node ", i), text(crm.NodeSite, lisbon), role))
		}
		purged := false // whether data outside the records, such as keys, was purged
		start(t, m, t.TempDir(), func(c *Config) { c.Purge = func(context.Context) error { purged = true; return nil } })
		after := eraseContacts(m, "after", "nobody")
		time.Sleep(time.Hour)
		synctest.Wait()
		if before() || !after() {
			t.Errorf("acknowledged erasures: before joining %v, after joining %v; want false, true", before(), after())
		}
		if !purged {
			t.Error("the branch acknowledged the erasure without purging the keys")
		}
	})
}

// By the branch's clock, its edit is newer than the erasure that removes the edit's value.
func TestErasure_RemovesMentionDespiteFastClock(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("acme", text(accTerritory, "north")))
		m.edit(create(catalog.Contact, "ben", text(contactLast, "Ben"), crm.Input{Field: 18, Value: crm.LinkValue(id("acme"))}))
		b := start(t, m, t.TempDir(), func(c *Config) { c.Now = func() time.Time { return time.Now().Add(time.Minute) } })
		b.commit(patch(catalog.Contact, "ben", crm.Version{Rev: m.head()}, text(contactDescription, "ask CANARY")))
		synctest.Wait()
		redaction := patch(catalog.Contact, "ben", crm.Version{Rev: m.head()}, text(contactDescription, "ask"))
		m.commitAt(m.now().UnixMilli(), crm.Request{Actor: "cluster", Intent: crm.IntentRedact, Ops: []crm.Op{redaction}})
		time.Sleep(time.Hour)
		synctest.Wait()
		b.want(filesContain(t, b.dir, "CANARY"), false)
	})
}
