package syncserver_test

import (
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// A record in the base is corrupt, and the site loses its territory before anything reads the record. The
// corruption is still reported, although there is nothing to repair.
func TestDamage_IsReportedWhenRecordIsDropped(t *testing.T) {
	m := newRepairFixture(t, 3)
	m.updateRawBase(func(tx *bolt.Tx) error {
		r := m.firstAccount()
		v := withChecksum(r)
		v[len(v)-1] ^= 1
		return liveBucket(tx, catalog.Account).Put(r.ID[:], v)
	})
	m.commitAtMaster(crm.Op{Kind: crm.OpPatch, Entity: crm.EntitySite, Record: m.site, BaseVersion: crm.Version{Rev: m.fsm.Head()},
		Cells: []crm.Input{{Field: crm.SiteTerritories, Value: crm.ChoicesValue("south")}}})
	m.must(m.connect())
	m.must(m.advance(time.Second))
	if s := m.branch.Status(); s.DiscardedCorruptRecords != 1 || len(s.Diverged) > 0 {
		t.Errorf("got %d discarded corrupt records and diverged territories %v, want 1 and none", s.DiscardedCorruptRecords, s.Diverged)
	}
	if n := m.alertCount(); n != 1 {
		t.Errorf("got %d alarms, want 1:\n%s", n, m.log.String())
	}
	if n := m.counter("tradepost_store_damage_total"); n != 1 {
		t.Errorf("corruption counter = %v, want 1", n)
	}
}
