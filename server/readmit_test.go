package server_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// replace removes a branch's node, and returns a new one that has synced.
func (d *restoreDrill) replace(old *servertest.Node) *servertest.Node {
	old.Stop()
	_, err := d.hq.Client.Nodes().Remove(d.Context(), old.Identity().Node, api.NodeRemoval{Force: true})
	must(d.T, err)
	n := d.hq.Join(d.T, old.Identity().Site, auth.RoleReplica)
	d.converge(n)
	return n
}

func (d *restoreDrill) awaitUnknown(want string) {
	d.Helper()
	servertest.PassTime(2 * time.Minute) // in which every node tries to connect
	list, err := d.hq.Client.Recovery().List(d.Context())
	if got := fmt.Sprint(list.Unknown); err != nil || got != want {
		d.Fatalf("got the unknown nodes %s, %v, want %s", got, err, want)
	}
}

func TestReadmit_RecoversTheWorkOfAReplacedNode(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		d, ctx := newRestoreDrill(t), t.Context()
		d.backUp()
		d.porto.Stop()
		account := d.create(d.hq, "account", api.Fields{"name": "Nova", "territory": "iberia"})
		d.converge(d.lisbon)
		invoice := api.Fields{"account": account, "invoice_date": "2000-01-01"}
		d.create(d.lisbon, "invoice", invoice)
		d.lisbon = d.replace(d.lisbon)
		d.create(d.lisbon, "invoice", invoice)
		servertest.PassTime(time.Minute) // in which it updates its node record
		d.hq.WantCount(t, "node", "number == 4 && audit_head != null", 1)
		want := d.values(d.lisbon)
		d.restore()

		d.awaitUnknown("[{4 lisbon}]")
		result, err := d.hq.Client.Recovery().Finish(ctx, api.RecoveryFinishRequest{Sites: []string{"porto"}})
		if err != nil || len(result.Unknown) != 1 || !hasProblem(t, d.hq, health.CodeRecoveryPending) {
			t.Errorf("got %+v, %v, want the recovery to stay pending for the refused node", result, err)
		}
		servertest.WantCode(t, d.hq.Client.Nodes().Approve(ctx, 5, api.NodeApproval{}), crm.CodeNotFound)
		d.lisbon.Stop()
		for range 2 {
			must(t, d.hq.Client.Nodes().Approve(ctx, 4, api.NodeApproval{}))
		}
		if !hasProblem(t, d.hq, health.CodeRecoveryPending) {
			t.Error("the master does not wait for the readmitted node's report")
		}
		d.lisbon = servertest.Start(t, d.lisbon.Settings)
		d.confirm(api.RecoveryRequest{List: d.list(d.lisbon).ID})
		d.converge(d.lisbon)
		for _, n := range []*servertest.Node{d.hq, d.lisbon} {
			for _, text := range differences(d.values(n), want) {
				t.Errorf("%s: %s", n.Identity().Site, text)
			}
		}
		d.create(d.lisbon, "invoice", invoice)
		d.hq.WantCount(t, "invoice", `number == "INV-LISBON.4-000002"`, 1)
		d.hq.WantCount(t, "review", `status == "open" && kind != "alert"`, 0)
		d.lisbon.WantCount(t, "node", "number == 4", 1)
	})
}

func TestReadmit_RecoversANewSiteAndTerritory(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		d, ctx := newRestoreDrill(t), t.Context()
		addSite := func() {
			_, err := d.hq.Client.Territories().Add(ctx, "alps", "Alps", 0)
			must(t, err)
			_, err = d.hq.Client.Sites().Add(ctx, api.NewSite{Name: "graz", Territories: []string{"alps"}}, 0)
			must(t, err)
		}
		d.backUp()
		addSite()
		account := d.create(d.hq, "account", api.Fields{"name": "Nova", "territory": "alps"})
		graz := d.hq.Join(t, "graz", auth.RoleReplica)
		d.converge(graz)
		d.create(graz, "contact", api.Fields{"last_name": "Berg", "account": account})
		d.create(graz, "account", api.Fields{"name": "Own"})
		want := d.values(graz)
		d.restore()

		d.awaitUnknown("[{4 graz}]")
		servertest.WantCode(t, d.hq.Client.Nodes().Approve(ctx, 4, api.NodeApproval{}), crm.CodeNotFound)
		addSite()
		must(t, d.hq.Client.Nodes().Approve(ctx, 4, api.NodeApproval{}))
		servertest.PassTime(2 * time.Minute)
		d.confirm(api.RecoveryRequest{List: d.list(graz).ID})
		d.converge(graz)
		atHQ := d.values(d.hq)
		maps.DeleteFunc(atHQ, func(key, _ string) bool { return want[key] == "" }) // other territories
		for _, text := range append(differences(atHQ, want), differences(d.values(graz), want)...) {
			t.Error(text)
		}
	})
}

// Lisbon's second node is stolen after the backup, and only Porto can tell the restored master.
func TestReadmit_KeepsARemovedNodeOut(t *testing.T) {
	for _, proof := range []string{"early", "late"} {
		t.Run(proof, func(t *testing.T) {
			servertest.InVirtualTime(t, func(t *testing.T) {
				d, ctx := newRestoreDrill(t), t.Context()
				d.backUp()
				stolen := d.replace(d.lisbon)
				third := d.replace(stolen)
				d.converge(d.porto)
				d.porto.Stop()
				third.Stop()
				d.restore()
				servertest.Start(t, stolen.Settings)
				d.awaitUnknown("[{4 lisbon}]")
				if proof == "late" {
					must(t, d.hq.Client.Nodes().Approve(ctx, 4, api.NodeApproval{}))
				}
				d.converge(servertest.Start(t, d.porto.Settings))
				d.hq.WantCount(t, "node", `number == 4 && status == "active"`, 0)
				servertest.WantCode(t, d.hq.Client.Nodes().Approve(ctx, 4, api.NodeApproval{}), crm.CodeGuard)

				servertest.Start(t, third.Settings)
				d.awaitUnknown("[{5 lisbon}]")
				d.hq.Join(t, "lisbon", auth.RoleReplica)
				servertest.WantCode(t, d.hq.Client.Nodes().Approve(ctx, 5, api.NodeApproval{}), crm.CodeGuard)
				_, err := d.hq.Client.Nodes().Remove(ctx, 5, api.NodeRemoval{Stolen: proof == "late"})
				must(t, err)
				d.awaitUnknown("[]")
			})
		})
	}
}

func TestReadmit_RecoversEditsThatALaterBackupTrimmed(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		d, ctx := newRestoreDrill(t), t.Context()
		d.backUp()
		d.porto.Stop()
		d.lisbon = d.replace(d.lisbon)
		account := d.create(d.lisbon, "account", api.Fields{"name": "Trimmed"})
		invoice := api.Fields{"account": account, "invoice_date": "2000-01-01"}
		d.create(d.lisbon, "invoice", invoice)
		later, err := recovery.VerifySnapshot(ctx, d.hq.SaveSnapshot(t))
		must(t, errors.Join(err, d.hq.Master().AnnounceBackup(ctx, later)))
		d.lisbon.Restart(t) // the handshake trims the journal
		d.lisbon.Sync(t, d.hq)
		d.create(d.lisbon, "contact", api.Fields{"last_name": "Berg", "account": account})
		d.create(d.lisbon, "account", api.Fields{"name": "Resent"})
		d.restore()

		d.awaitUnknown("[{4 lisbon}]")
		must(t, d.hq.Client.Nodes().Approve(ctx, 4, api.NodeApproval{}))
		servertest.PassTime(5 * time.Minute)
		d.hq.WantCount(t, "account", `name == "Resent"`, 1)
		d.hq.WantCount(t, "account", `name == "Trimmed"`, 0)
		d.confirm(api.RecoveryRequest{List: d.list(d.lisbon).ID})
		d.converge(d.lisbon)
		d.hq.WantCount(t, "contact", `last_name == "Berg"`, 1)
		d.create(d.lisbon, "invoice", invoice)
		d.hq.WantColumn(t, "invoice", "", "number", "INV-LISBON.4-000001", "INV-LISBON.4-000002")
	})
}

func TestReadmit_ListsANodeWhoseNumberWasReused(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		branch.Stop() // it would prove the rollback
		rollBack := snapshotDisks(t, hq)
		porto := hq.AddBranch(t, "porto", "iberia")
		porto.Stop()
		rollBack()
		hq.Restart(t)
		hq.AddBranch(t, "faro", "iberia")
		servertest.Start(t, porto.Settings)
		servertest.PassTime(2 * time.Minute) // in which it tries to connect
		list, err := hq.Client.Recovery().List(t.Context())
		if got := fmt.Sprint(list.Displaced); err != nil || got != "[{3 porto}]" {
			t.Errorf("got the displaced nodes %s, %v, want node 3 of porto", got, err)
		}
		servertest.WantCode(t, hq.Client.Nodes().Approve(t.Context(), 3, api.NodeApproval{}), crm.CodeGuard)
	})
}

func TestRestore_OneReplacementSavesEveryEditOfAMissingCustomer(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		d, ctx := newRestoreDrill(t), t.Context()
		d.backUp()
		d.porto.Stop()
		lost := d.create(d.hq, "account", api.Fields{"name": "Nova", "territory": "iberia"})
		d.converge(d.lisbon)
		d.create(d.lisbon, "order", api.Fields{"account": lost, "order_date": "2000-01-01"})
		d.create(d.lisbon, "invoice", api.Fields{"account": lost, "invoice_date": "2000-01-01"})
		d.create(d.lisbon, "contact", api.Fields{"account": lost, "last_name": "Berg"})
		d.restore()
		d.list(d.lisbon)

		account := d.create(d.hq, "account", api.Fields{"name": "Nova", "territory": "iberia"})
		page, err := d.hq.Client.Reviews().Page(ctx, client.ReviewQuery{})
		i := slices.IndexFunc(page.Items, func(item api.ReviewItem) bool { return item.Entity == "invoice" })
		if err != nil || i < 0 || page.Items[i].AlsoBlocked != 2 {
			t.Fatalf("got %+v, %v, want an invoice and two other blocked edits", page.Items, err)
		}
		_, err = d.hq.Client.Reviews().Apply(ctx, page.Items[i].ID, api.Fields{"account": account}, 0)
		must(t, err)
		for _, entity := range []string{"order", "invoice", "contact"} {
			d.hq.WantCount(t, entity, `account == "`+account+`"`, 1)
		}
		d.hq.WantCount(t, "review", `status == "open" && kind != "alert"`, 0)
	})
}
