package server_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// copyDirectory replaces the directory to with a copy of from.
func copyDirectory(t *testing.T, from, to string) {
	must(t, os.RemoveAll(to))
	must(t, filepath.WalkDir(from, func(path string, e fs.DirEntry, err error) error {
		target := filepath.Join(to, strings.TrimPrefix(path, from))
		switch {
		case err != nil:
			return err
		case e.IsDir():
			return os.MkdirAll(target, 0o700)
		case !e.Type().IsRegular():
			return nil
		}
		b, err := os.ReadFile(path)
		return errors.Join(err, os.WriteFile(target, b, 0o600))
	}))
}

func startAgain(t *testing.T, nodes ...*servertest.Node) {
	for _, n := range nodes {
		n.Resume(t)
	}
}

// snapshotDisks copies the data directories of masters, as a hypervisor would, and starts the masters again. The
// function that it returns stops them and puts the copies back.
func snapshotDisks(t *testing.T, masters ...*servertest.Node) (rollBack func()) {
	time.Sleep(time.Minute) // virtual time, in which the masters log how far each branch has synced
	dir := t.TempDir()
	for i, m := range masters {
		m.Stop()
		copyDirectory(t, m.Settings.Dir, filepath.Join(dir, fmt.Sprint(i)))
	}
	startAgain(t, masters...)
	for _, m := range masters {
		servertest.Eventually(t, m.App().Ready)
	}
	return func() {
		for i, m := range masters {
			m.Stop()
			copyDirectory(t, filepath.Join(dir, fmt.Sprint(i)), m.Settings.Dir)
		}
	}
}

func hasProblem(t *testing.T, n *servertest.Node, code crm.Code) bool {
	s, err := n.Status(t.Context())
	must(t, err)
	return slices.ContainsFunc(s.Problems, func(p api.NodeProblem) bool { return p.Code == code })
}

func awaitProblem(t *testing.T, n *servertest.Node, code crm.Code) {
	t.Helper()
	servertest.Eventually(t, func() error {
		if !hasProblem(t, n, code) {
			return fmt.Errorf("node %d does not have the problem %s", n.Identity().Node, code)
		}
		return nil
	})
}

// editUntilPast makes edits at a master until it has used every revision up to rev.
func editUntilPast(t *testing.T, hq *servertest.Node, rev crm.Rev) {
	for i := 0; hq.Master().Status().Revision <= rev; i++ {
		hq.Create(t, "account", api.Fields{"name": fmt.Sprint("Later ", i), "territory": "iberia"})
	}
}

func (d *restoreDrill) issueInvoice(account, price string) (id, number string) {
	id = d.create(d.hq, "invoice", api.Fields{"account": account, "invoice_date": "2000-01-01", "currency": "EUR"})
	d.create(d.hq, "invoice_line", api.Fields{"invoice": id, "quantity": 1, "unit_price": price, "description": "Cork"})
	d.patch(d.hq, "invoice", id, api.Fields{"status": "issued"})
	rec, _, err := d.hq.Client.Records().Get(d.Context(), "invoice", id, client.ReadOptions{})
	must(d.T, err)
	return id, rec.Text("number")
}

// The only master goes back to a snapshot of its disk. Lisbon has seen what it lost. Porto was offline then, and
// reconnects first.
func TestRollback_IsTreatedAsARestore(t *testing.T) {
	for name, c := range map[string]struct{ reusesRevs, branchEdits bool }{
		"the branch is ahead":                       {branchEdits: true},
		"its revision was used again":               {reusesRevs: true, branchEdits: true},
		"its revision was used again, and it idled": {reusesRevs: true},
	} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() && (!c.reusesRevs || !c.branchEdits) {
				t.Skip("a variant of a slow test")
			}
			servertest.InVirtualTime(t, func(t *testing.T) { testRollback(t, c.reusesRevs, c.branchEdits) })
		})
	}
}

func testRollback(t *testing.T, reusesRevs, branchEdits bool) {
	d, ctx := newRestoreDrill(t), t.Context()
	account := d.create(d.hq, "account", api.Fields{"name": "Roll", "territory": "iberia", "description": "before"})
	person := d.create(d.hq, "contact", api.Fields{"last_name": surname, "account": account})
	d.converge(d.lisbon, d.porto)
	time.Sleep(time.Minute) // virtual time, in which the master logs how far Porto has synced
	d.porto.Stop()          // the fork is here, so Mia's access seems to be newer than the rollback
	mia := api.Fields{"name": "Mia", "email": "mia@example.com", "roles": []string{"sales"}, "site": "lisbon", "active": true}
	user := d.hq.Create(t, "user", mia)
	rollBack := snapshotDisks(t, d.hq)

	contact := d.create(d.hq, "contact", api.Fields{"last_name": "Lost", "account": account})
	d.patch(d.hq, "account", account, api.Fields{"description": "lost"})
	invoice, number := d.issueInvoice(account, "50.00 EUR")
	d.hq.Patch(t, "user", user, api.Fields{"active": false})
	erasure := api.ErasureRequest{Records: []string{"contact:" + person}, Reason: "asked"}
	_, err := d.hq.Client.Privacy().Erase(ctx, erasure)
	must(t, err)
	if branchEdits {
		d.patch(d.lisbon, "account", account, api.Fields{"phone": "+351 21 000 0777"})
	}
	d.converge(d.lisbon)
	d.lisbon.Disconnect(t)

	rollBack()
	d.hq.Restart(t)
	d.porto.Restart(t)
	numbers, wantNumber := []string{}, number
	if reusesRevs {
		if _, again := d.issueInvoice(account, "70.00 EUR"); again != number {
			t.Fatalf("the rolled-back master issued %s, want %s again", again, number)
		}
		numbers, wantNumber = []string{number}, number+"-2"
		editUntilPast(t, d.hq, d.lisbon.Replica().Status().Cursor)
		d.patch(d.hq, "account", account, api.Fields{"website": "https://one.example"}) // Porto's copy is then newer than Lisbon's
	}
	d.converge(d.porto)
	time.Sleep(time.Minute) // virtual time, in which the master logs how far Porto has synced
	if hasProblem(t, d.hq, crm.CodeRolledBack) {
		t.Error("Porto has nothing that was lost, but it started a new timeline")
	}

	d.porto.Disconnect(t)
	d.patch(d.hq, "account", account, api.Fields{"website": "https://two.example"})
	d.lisbon.Reconnect(t)
	d.porto.Reconnect(t)
	list := d.list(d.lisbon, d.porto)
	if len(list.Items) != 4 || itemOf(list, contact).ID == "" || itemOf(list, account).ID == "" || itemOf(list, account).Conflict {
		t.Fatalf("want the contact, the description, the invoice and the erasure: %+v", list.Items)
	}
	if notes := itemOf(list, invoice).Changes[0].Skipped; reusesRevs != strings.Contains(fmt.Sprint(notes), number+"-2") {
		t.Errorf("the invoice has the notes %q", notes)
	}
	if refusal := itemOf(list, person).Refusal; !strings.Contains(refusal, "privacy erase") {
		t.Errorf("the lost erasure is listed as %q", refusal)
	}
	d.confirm(api.RecoveryRequest{List: list.ID})
	_, err = d.hq.Client.Privacy().Erase(ctx, erasure)
	must(t, err)
	if after := d.list(d.lisbon, d.porto); len(after.Items) > 0 {
		t.Errorf("still listed: %+v", after.Items)
	}
	for _, n := range []*servertest.Node{d.hq, d.lisbon, d.porto} {
		n.WantColumn(t, "invoice", `status == "issued"`, "number", append(numbers, wantNumber)...)
		n.WantCount(t, "contact", `last_name == "Lost"`, 1)
		n.WantColumn(t, "account", `name == "Roll"`, "description", "lost")
		n.WantColumn(t, "user", "active == false", "name", "Mia")
		if branchEdits {
			n.WantCount(t, "account", `name == "Roll" && phone != null`, 1)
		}
	}
	if _, next := d.issueInvoice(account, "1.00 EUR"); next < "INV-010000" {
		t.Errorf("the next invoice is %s, want the numbers to skip ahead", next)
	}

	d.hq.Restart(t)
	awaitProblem(t, d.hq, crm.CodeRolledBack)
	alerts, _, err := d.hq.Client.Records().Page(ctx, "review", client.Query{Filter: `code == "masters_rolled_back"`})
	if err != nil || len(alerts.Items) != 1 || !strings.Contains(alerts.Items[0].Text("message"), "INV-0000") {
		t.Fatalf("got %+v, %v, want one alert with the skipped numbers", alerts.Items, err)
	}
	_, err = d.hq.Client.Reviews().Resolve(ctx, alerts.Items[0].ID, "dismiss", untilCommitted)
	must(t, err)
	d.converge(d.lisbon, d.porto)
	if hasProblem(t, d.hq, crm.CodeRolledBack) {
		t.Error("the problem outlasts its alert")
	}
}

// wantRecovered confirms what a branch offers, which must be the lost account.
func wantRecovered(t *testing.T, hq, branch *servertest.Node, account string) {
	t.Helper()
	d := &restoreDrill{T: t, hq: hq}
	list := d.list(branch)
	if len(list.Items) != 1 || itemOf(list, account).ID == "" {
		t.Fatalf("want the lost account: %+v", list.Items)
	}
	d.confirm(api.RecoveryRequest{List: list.ID})
	branch.Sync(t, hq)
	branch.WantCount(t, "account", `name == "Lost"`, 1)
}

// The relay misses the lost edit and follows the rolled-back master, so it is ahead of the branch that has the edit.
func TestRollback_BehindARelay(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts three or more nodes several times")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, relay, branch := newRelayedBranch(t)
		relay.Stop()
		dir := t.TempDir()
		copyDirectory(t, relay.Settings.Dir, dir)
		relay.Restart(t)
		rollBack := snapshotDisks(t, hq)
		account := hq.Create(t, "account", api.Fields{"name": "Lost", "territory": "iberia"})
		branch.Sync(t, hq)
		branch.Disconnect(t)
		relay.Stop()
		copyDirectory(t, dir, relay.Settings.Dir)

		rollBack()
		hq.Restart(t)
		relay.Restart(t)
		editUntilPast(t, hq, branch.Replica().Status().Cursor)
		relay.Sync(t, hq)
		if hasProblem(t, hq, crm.CodeRolledBack) {
			t.Fatal("the relay has nothing that was lost, but it started a new timeline")
		}
		branch.Reconnect(t)
		awaitProblem(t, hq, crm.CodeRolledBack)
		branch.Sync(t, hq)
		if ids := (&restoreDrill{T: t}).savedIDs(branch); !slices.Contains(ids, account) {
			t.Errorf("the branch has saved %v, want %s", ids, account)
		}
	})
}

// A hostile Lisbon first syncs with the rolled-back master, and only then proves the rollback. That must not move the fork
// past what Porto has to save.
func TestRollback_ProvedLate(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts three or more nodes several times")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		d, withoutProof, withProof := newRestoreDrill(t), t.TempDir(), t.TempDir()
		d.lisbon.Stop()
		copyDirectory(t, d.lisbon.Settings.Dir, withoutProof)
		d.lisbon.Restart(t)
		rollBack := snapshotDisks(t, d.hq)
		account := d.hq.Create(t, "account", api.Fields{"name": "Lost", "territory": "iberia"})
		d.hq.Create(t, "account", api.Fields{"name": "Fjord", "territory": "nordics"})
		d.converge(d.lisbon, d.porto)
		d.porto.Disconnect(t)
		d.lisbon.Stop()
		copyDirectory(t, d.lisbon.Settings.Dir, withProof)

		rollBack()
		d.hq.Restart(t)
		editUntilPast(t, d.hq, d.porto.Replica().Status().Cursor)
		copyDirectory(t, withoutProof, d.lisbon.Settings.Dir)
		d.lisbon.Restart(t)
		d.lisbon.Sync(t, d.hq)
		time.Sleep(time.Minute) // virtual time, in which the master logs how far Lisbon has synced
		d.lisbon.Stop()
		copyDirectory(t, withProof, d.lisbon.Settings.Dir)
		d.lisbon.Resume(t)
		awaitProblem(t, d.hq, crm.CodeRolledBack)
		d.lisbon.Stop()
		d.porto.Reconnect(t)
		wantRecovered(t, d.hq, d.porto, account)
	})
}

func TestRollback_ThreeMasters(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts three or more nodes several times")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		masters := servertest.NewTrio(t).Nodes[:]
		hq := masters[0]
		_, err := hq.Client.Territories().Add(t.Context(), "iberia", "Iberia", 0)
		must(t, err)
		branch := hq.AddBranch(t, "lisbon", "iberia")
		branch.Sync(t, hq)
		rollBackOne, rollBackAll := snapshotDisks(t, masters[2]), snapshotDisks(t, masters...)
		account := hq.Create(t, "account", api.Fields{"name": "Lost", "territory": "iberia"})
		branch.Sync(t, hq)
		startAll := func() {
			startAgain(t, masters...)
			for _, m := range masters {
				m.CatchUp(t)
			}
		}
		// Without a leader, the one master that runs must not serve the branch.
		wantUnservedBy := func(m *servertest.Node) {
			t.Helper()
			branch.Stop()
			for _, m := range masters {
				m.Stop()
			}
			startAgain(t, m, branch)
			time.Sleep(time.Minute) // virtual time
			if branch.Replica().Status().Connected {
				t.Error("a master without the branch's revisions serves it")
			}
			branch.WantCount(t, "account", `name == "Lost"`, 1)
		}

		rollBackOne()
		wantUnservedBy(masters[2])
		startAll()
		branch.Sync(t, hq)
		if hasProblem(t, hq, crm.CodeRolledBack) {
			t.Fatal("a master that was only behind started a new timeline")
		}

		cursor := branch.Replica().Status().Cursor
		branch.Stop()
		rollBackAll()
		startAll()
		editUntilPast(t, hq, cursor)
		wantUnservedBy(hq)
		masters[1].Resume(t) // the third must rejoin from the old timeline
		awaitProblem(t, hq, crm.CodeRolledBack)
		masters[2].Restart(t)
		awaitProblem(t, masters[2], crm.CodeRolledBack)
		wantRecovered(t, hq, branch, account)
	})
}

// A branch never returns to a timeline, so a second rollback to the same snapshot needs an admin.
func TestRollback_TwiceToOneSnapshot(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		rollBack := snapshotDisks(t, hq)
		account := hq.Create(t, "account", api.Fields{"name": "Lost", "territory": "iberia"})
		branch.Sync(t, hq)
		rollBack()
		hq.Restart(t)
		awaitProblem(t, hq, crm.CodeRolledBack)
		wantRecovered(t, hq, branch, account)

		rollBack()
		hq.Restart(t)
		awaitProblem(t, branch, crm.CodeAbandoned)
		branch.WantCount(t, "account", `name == "Lost"`, 1)
		hq.Stop()
		_, err := recovery.Promote(t.Context(), hq.Settings, servertest.Env())
		must(t, err)
		hq.Restart(t)
		wantRecovered(t, hq, branch, account)
	})
}

// The branch has dropped an edit that a later backup covers, so it offers the record. That backup can still be restored.
func TestRollback_PastABackup(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		rollBack := snapshotDisks(t, hq)
		account := branch.Create(t, "account", api.Fields{"name": "Lost"})
		branch.Sync(t, hq)
		path := hq.SaveSnapshot(t)
		backup, err := recovery.VerifySnapshot(t.Context(), path)
		must(t, errors.Join(err, hq.Master().AnnounceBackup(t.Context(), backup)))
		branch.Restart(t) // the handshake trims the journal
		branch.Sync(t, hq)
		branch.Disconnect(t)
		branch.Create(t, "account", api.Fields{"name": "Pending"})

		rollBack()
		hq.Restart(t)
		branch.Stop()
		branch = servertest.Start(t, branch.Settings)
		awaitProblem(t, hq, crm.CodeRolledBack)
		wantRecovered(t, hq, branch, account)
		hq.WantColumn(t, "account", "", "name", "Acme", "Lost", "Pending")

		hq.Stop()
		_, err = recovery.Restore(t.Context(), hq.Settings, path, servertest.Env())
		must(t, err)
		hq.Restart(t)
		branch.Restart(t)
		(&restoreDrill{T: t, hq: hq}).converge(branch)
		hq.WantColumn(t, "account", "", "name", "Acme", "Lost", "Pending")
	})
}
