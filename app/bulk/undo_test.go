package bulk_test

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// Undos can be run in any order and any number of times.
func TestUndo_CanBeRepeated(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq := servertest.NewMaster(t)
		importOldAccounts(t, hq, "A", 3)
		imported := hq.Jobs().List()[0].ID
		undoImport := func(want api.ImportUndoResult) {
			t.Helper()
			_, err := hq.Jobs().Undo(t.Context(), imported, app.Caller{Actor: "test"})
			must(t, err)
			if got := servertest.AwaitJob(t, hq.Jobs(), imported); *got.Undo != want {
				t.Errorf("undo of the import: got %+v, %+v, want %+v", got.Undo, got.Skipped, want)
			}
		}
		run := func(m api.MassUpdate) api.Job { return servertest.RunMassUpdate(t, hq.Client, m) }
		first := run(descriptionUpdate("A"))
		second := run(api.MassUpdate{Verb: api.MassPatch, Entity: "account", Set: setField("description", "newer")})
		undoImport(api.ImportUndoResult{Skipped: 3})
		deletion := run(api.MassUpdate{Verb: api.MassDelete, Entity: "account"})
		for _, job := range []api.Job{first, second, deletion, first, second, first, second} {
			run(undoOf(job))
		}
		hq.WantCount(t, "account", `description == "old" && "a" in tags && !("b" in tags)`, 3)
		undoImport(api.ImportUndoResult{Deleted: 3})
	})
}

func TestMassUpdate_AnnouncesFinalChanges(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq := servertest.NewMaster(t)
		account := hq.Create(t, "account", api.Fields{"name": "Acme"})
		hq.Create(t, "order", api.Fields{"account": account, "order_date": "2026-03-02", "status": "confirmed"})
		for status, want := range map[string]int{"cancelled": 1, "on_hold": 0, "confirmed": 0} {
			m := api.MassUpdate{Verb: api.MassPatch, Entity: "order", Set: setField("status", status)}
			if got, err := hq.Client.MassUpdates().Preview(t.Context(), m); err != nil || got.Irreversible != want {
				t.Errorf("%s: got %+v, %v, want %d irreversible", status, got, err, want)
			}
		}
	})
}

// An author makes edits one second apart.
type author struct {
	t *testing.T
	*client.Client
}

func (a author) done(w client.EditResult, err error) client.EditResult {
	a.t.Helper()
	must(a.t, err)
	servertest.PassTime(time.Second)
	return w
}

func (a author) create(entity string, fields api.Fields) string {
	a.t.Helper()
	return a.done(a.Records().Create(a.t.Context(), entity, fields, 0)).Item.ID
}

func (a author) patch(entity, id string, fields api.Fields) {
	a.t.Helper()
	a.done(a.Records().Patch(a.t.Context(), entity, id, "", fields, 0))
}

func (a author) remove(entity, id string) {
	a.t.Helper()
	a.done(a.Records().Delete(a.t.Context(), entity, id, "", 0))
}

// order creates an order with one line.
func (a author) order(account string) (order, line string) {
	a.t.Helper()
	order = a.create("order", api.Fields{"account": account, "order_date": "2026-03-02", "currency": "EUR"})
	return order, a.create("order_line", api.Fields{"order": order, "description": "Rope", "quantity": "2", "unit_price": "10 EUR"})
}

func TestUndo_ChangesOfOneUser(t *testing.T) {
	for _, where := range []string{"head office", "offline branch"} {
		t.Run(where, func(t *testing.T) {
			servertest.InVirtualTime(t, func(t *testing.T) { testUndoChangesOfOneUser(t, where == "offline branch") })
		})
	}
}

func testUndoChangesOfOneUser(t *testing.T, offline bool) {
	hq, branch := servertest.NewPair(t)
	user := func(name, role string) string {
		return hq.Create(t, "user", api.Fields{"name": name, "email": name + "@example.com", "roles": []string{role}, "site": "lisbon"})
	}
	benID, miaID := user("ben", "admin"), user("mia", "manager")
	branch.Sync(t, hq)
	ben, mia := author{t, branch.ClientOf(t, benID)}, author{t, branch.ClientOf(t, miaID)}
	ids := map[string]string{}
	for _, name := range []string{"before", "often", "shared", "replaced", "merged", "survivor", "after"} {
		ids[name] = mia.create("account", api.Fields{"name": name, "external_id": name, "description": "old", "tags": []string{"a"}})
	}
	order, line := mia.order(ids["often"])
	ben.patch("account", ids["before"], api.Fields{"description": "wanted"})
	branch.Sync(t, hq)
	if offline {
		branch.Disconnect(t)
	}

	undo := api.MassUpdate{Verb: api.MassUndo, By: "Ben@example.com", Since: time.Now().Add(-time.Second / 2)}
	for i := range 5 {
		ben.patch("account", ids["often"], api.Fields{"description": fmt.Sprint(i), "tags": []string{fmt.Sprint("t", i)}})
	}
	for _, name := range []string{"shared", "replaced", "merged"} {
		ben.patch("account", ids[name], api.Fields{"description": "wrong"})
	}
	mia.patch("account", ids["shared"], api.Fields{"description": "wanted"})
	ben.remove("account", ids["replaced"])
	ben.order(ben.create("account", api.Fields{"name": "unwanted"}))
	ben.done(ben.Duplicates().Merge(t.Context(), "account", ids["merged"], ids["survivor"], nil, 0))
	ben.patch("order_line", line, api.Fields{"quantity": "9"})
	ben.remove("order", order)
	mia.order(ben.create("account", api.Fields{"name": "used", "description": "wanted"}))
	billed := ben.create("account", api.Fields{"name": "billed", "description": "wanted"})
	invoice := ben.create("invoice", api.Fields{"account": billed, "invoice_date": "2026-03-02", "currency": "EUR"})
	ben.create("invoice_line", api.Fields{"invoice": invoice, "description": "Rope", "quantity": "1", "unit_price": "10 EUR"})
	ben.patch("invoice", invoice, api.Fields{"status": "issued"})
	undo.Until = time.Now().Add(-time.Second / 2)
	ben.patch("account", ids["after"], api.Fields{"description": "wanted"})

	caller := mia.Client
	if !offline {
		branch.Sync(t, hq)
		caller = hq.ClientOf(t, miaID)
	}
	preview, err := caller.MassUpdates().Preview(t.Context(), undo)
	must(t, err)
	isShown := func(r api.Reversal) bool { return r.Title == "often" && r.From == "4" && r.To == "old" }
	if !slices.ContainsFunc(preview.Reversals, isShown) || preview.SkippedValues != 4 {
		t.Errorf("got the preview %+v, want shared, used, billed and the invoice to be skipped", preview)
	}
	if job := servertest.RunMassUpdate(t, caller, undo); job.Counts.Failed > 0 || job.Mass.SkippedValues != 4 {
		t.Errorf("got %+v with skipped %+v, want 4 skipped and no failure", job.Counts, job.Skipped)
	}
	if job := servertest.RunMassUpdate(t, caller, undo); job.Counts.Updated > 0 {
		t.Errorf("a second undo changed records: %+v", job.Counts)
	}
	if offline {
		branch.Reconnect(t)
	}
	branch.Sync(t, hq)
	hq.WantCount(t, "account", "", 9)
	hq.WantCount(t, "account", `description == "wanted"`, 5)
	hq.WantCount(t, "account", `description == "old" && "a" in tags && !("t4" in tags)`, 4)
	hq.WantCount(t, "order", "", 2)
	hq.WantCount(t, "order_line", "quantity == 2", 2)
	hq.WantCount(t, "invoice_line", "", 1)
	hq.WantCount(t, "review", `status == "open" && kind != "notice"`, 0)
}

func TestUndo_KeepsARecordWithAnotherUsersFile(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, since := servertest.NewMaster(t), time.Now().Add(-time.Hour)
		ben := author{t, hq.ClientOf(t, hq.Create(t, "user", api.Fields{"name": "Ben", "email": "ben@example.com", "roles": []string{"admin"}}))}
		ben.create("lead", api.Fields{"last_name": "Unwanted"})
		lead := ben.create("lead", api.Fields{"last_name": "Used"})
		info := client.FileInfo{Name: "offer.txt", Size: 5, ModifiedAt: since}
		_, err := hq.Client.Files().Attach(t.Context(), "lead", lead, info, strings.NewReader("offer"))
		must(t, err)
		servertest.RunMassUpdate(t, hq.Client, api.MassUpdate{Verb: api.MassUndo, By: "ben@example.com", Since: since})
		hq.WantColumn(t, "lead", "", "last_name", "Used")
	})
}

func TestUndo_KeepsARecordWithAHiddenChange(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, since := servertest.NewMaster(t), time.Now().Add(-time.Hour)
		hq.Create(t, "permission", api.Fields{"role": "intern", "entity": "*", "read": "all", "create": "all", "edit": "all"})
		hq.Create(t, "permission", api.Fields{"role": "intern", "entity": "lead",
			"read": "all", "create": "all", "edit": "all", "delete": "all", "hidden": []string{"description"}})
		ben := author{t, hq.ClientOf(t, hq.Create(t, "user", api.Fields{"name": "Ben", "email": "ben@example.com", "roles": []string{"intern"}}))}
		ben.create("lead", api.Fields{"last_name": "Unwanted"})
		hq.Patch(t, "lead", ben.create("lead", api.Fields{"last_name": "Used"}), api.Fields{"description": "Confidential"})
		servertest.RunMassUpdate(t, ben.Client, api.MassUpdate{Verb: api.MassUndo, By: "ben@example.com", Since: since})
		hq.WantColumn(t, "lead", "", "last_name", "Used")
	})
}

func TestUndo_ChangesOfARevokedAPIKey(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, since := servertest.NewMaster(t), time.Now().Add(-time.Hour)
		lead := hq.Create(t, "lead", api.Fields{"last_name": "Right"})
		token, err := auth.NewBearer(rand.Reader)
		must(t, err)
		hash := auth.HashBearer(token)
		key := hq.Create(t, "service_account", api.Fields{
			"name": "webshop", "roles": []string{"admin"}, "token_hash": hex.EncodeToString(hash[:]),
			"started": time.Now(), "until": time.Now().AddDate(0, 1, 0),
		})
		shop := author{t, &client.Client{BaseURL: hq.Client.BaseURL, HTTP: hq.Client.HTTP, Token: token}}
		shop.patch("lead", lead, api.Fields{"last_name": "Wrong"})
		shop.create("lead", api.Fields{"last_name": "Unwanted"})
		author{t, hq.Client}.remove("service_account", key)
		servertest.RunMassUpdate(t, hq.Client, api.MassUpdate{Verb: api.MassUndo, By: "webshop", Since: since})
		hq.WantColumn(t, "lead", "", "last_name", "Right")
	})
}

// The result does not depend on whether the other value arrived before or after the one that is undone.
func TestUndo_RestoresTheValueThatLostToTheUndoneOne(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := servertest.NewPair(t)
		user := func(at *servertest.Node, name string) author {
			id := hq.Create(t, "user", api.Fields{"name": name, "email": name + "@example.com", "roles": []string{"admin"}, "site": "lisbon"})
			branch.Sync(t, hq)
			return author{t, at.ClientOf(t, id)}
		}
		ben, mia, admin := user(hq, "ben"), user(branch, "mia"), author{t, hq.Client}
		ids := map[string]string{}
		for _, name := range []string{"lost", "between", "outdated"} {
			ids[name] = mia.create("account", api.Fields{"name": name, "description": "old"})
		}
		describe := func(a author, value string, names ...string) {
			for _, name := range names {
				a.patch("account", ids[name], api.Fields{"description": value})
			}
		}
		branch.Sync(t, hq)
		branch.Disconnect(t)
		since := time.Now().Add(-time.Second / 2)
		describe(ben, "wrong at first", "between")
		describe(mia, "draft", "lost")
		describe(mia, "offline", "lost", "between", "outdated")
		describe(admin, "newer", "outdated")
		describe(ben, "wrong", "lost", "between", "outdated")
		branch.Reconnect(t)
		branch.Sync(t, hq)
		describe(ben, "wrong again", "lost")

		for range 2 {
			servertest.RunMassUpdate(t, hq.Client, api.MassUpdate{Verb: api.MassUndo, By: "ben@example.com", Since: since})
			hq.WantCount(t, "account", `description == "offline"`, 2)
			hq.WantColumn(t, "account", `name == "outdated"`, "description", "newer")
		}
		preview, err := hq.Client.Reviews().Preview(t.Context(), client.ReviewQuery{}, client.ReviewChoice{Use: api.HeadOffice, Overwrite: true})
		must(t, err)
		_, err = hq.Client.Reviews().Decide(t.Context(), preview)
		must(t, err)
		hq.WantCount(t, "account", `description == "wrong"`, 0)

		servertest.RunMassUpdate(t, hq.Client, api.MassUpdate{Verb: api.MassUndo, By: "mia@example.com", Since: since})
		hq.WantColumn(t, "account", `name == "lost"`, "description", "old")
	})
}
