package syncserver_test

import (
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// A record of the base is damaged, and before anybody has met it the site loses its
// territory: that it was damaged is told all the same, though nothing is to be mended.
func TestDamage_IsToldThoughTheRecordIsDropped(t *testing.T) {
	m := newMender(t, 3)
	m.tamper(func(tx *bolt.Tx) error {
		r := m.someAccount()
		v := sealed(r)
		v[len(v)-1] ^= 1
		return live(tx, catalog.Account).Put(r.ID[:], v)
	})
	m.office(crm.Op{Kind: crm.OpPatch, Entity: crm.EntitySite, Record: m.site, Seen: crm.Token{Rev: m.fsm.Head()},
		Cells: []crm.Input{{Field: crm.SiteTerritories, Value: crm.ChoicesValue("south")}}})
	m.must(m.connect())
	m.must(m.pass(time.Second))
	if s := m.branch.Status(); s.Overwritten != 1 || len(s.Suspect) > 0 {
		t.Errorf("%d records overwritten, %v suspect", s.Overwritten, s.Suspect)
	}
	if n := m.alarms(); n != 1 {
		t.Errorf("%d alarms:\n%s", n, m.log.String())
	}
	if n := m.counter("tradepost_store_damage_total"); n != 1 {
		t.Errorf("%v findings are counted", n)
	}
}
