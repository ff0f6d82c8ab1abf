package replica

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// addEarlierNodes creates one replica node per site, numbered from 1.
func addEarlierNodes(m *scriptedMaster, sites ...string) {
	for i, site := range sites {
		m.edit(create(crm.EntityNode, fmt.Sprint("node ", i+1), text(crm.NodeSite, site), crm.Input{Field: crm.NodeRole, Value: crm.ChoiceValue("replica")}))
	}
}

// issueOrder creates an order of the account acme and returns its number.
func (b *branch) issueOrder(name string) string {
	b.t.Helper()
	b.commit(orderOp(name, "acme"))
	return b.record(catalog.Order, name).Value(18).Str()
}

func TestIssuer_OnlyTheFirstReplicaUsesThePlainSiteName(t *testing.T) {
	for name, c := range map[string]struct {
		earlierSites []string
		want         string
	}{
		"first replica":             {[]string{"a", "b", "c", "d", "e", "f"}, "ORD-LISBON-000001"},
		"replacement":               {[]string{"a", "b", lisbon, "d", "e", "f"}, "ORD-LISBON.7-000001"},
		"nodes lost with a restore": {[]string{"a", "b"}, "ORD-LISBON.7-000001"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				m := newCatalogMaster(t)
				m.edit(account("acme", text(accTerritory, "north")))
				addEarlierNodes(m, c.earlierSites...)
				b := start(t, m, t.TempDir())
				b.want(b.issueOrder("o"), c.want)
			})
		})
	}
}

// The lost disk issued one number whose order was deleted, and one that never synced.
func TestIssuer_OldOrEmptyDiskReusesNoNumber(t *testing.T) {
	for disk, series := range map[string]string{"old copy": "ORD-LISBON.7.1", "empty": "ORD-LISBON.7.2"} {
		t.Run(disk, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				m := newCatalogMaster(t)
				m.edit(account("acme", text(accTerritory, "north")))
				addEarlierNodes(m, "a", "b", "c", "d", "e", "f")
				b := start(t, m, t.TempDir())
				b.want(b.issueOrder("first"), "ORD-LISBON-000001")
				synctest.Wait()
				dir := t.TempDir()
				if disk == "old copy" {
					dir = copyFiles(t, b.dir)
				}
				b.want(b.issueOrder("deleted"), "ORD-LISBON-000002")
				issuedVersion := crm.Version{Timeline: 1, Node: replicaNode, Seq: b.Status().Seq}
				b.commit(crm.Op{Kind: crm.OpDelete, Entity: catalog.Order, Record: id("deleted"), BaseVersion: issuedVersion})
				synctest.Wait()
				m.disconnect()
				b.want(b.issueOrder("unsynced"), "ORD-LISBON-000003")
				b.stop()

				m.heal()
				c := start(t, m, dir)
				c.want(c.issueOrder("next"), series+"-000001")
				c.stop()
				c.want(c.Close(), nil)
				c.want(start(t, m, dir).issueOrder("after a restart"), series+"-000002")
			})
		})
	}
}
