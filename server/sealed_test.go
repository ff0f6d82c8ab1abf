package server

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/leakscan"
)

// What people enter in sealed fields in the story below, and never more than once.
const (
	offline  = "X7Q-55019-OFFLINE"
	imported = "K2M-81733-IMPORTED"
	rejected = "W9D-40467-REJECTED"
	account  = "ES91 2100 0418 4502 0005 1332"
	taxID    = "PT 501-964-843"
)

// surname is one that lies open on every disk until its bearer is erased.
const surname = "Xylandersson"

// TestSealed tells the story of private numbers that are entered at a branch, also offline, and
// imported, exported, backed up, moved and searched. No file of any node has them afterwards; who
// may reveal them does; and once a person is erased nobody's keys open hers.
func TestSealed(t *testing.T) { inVirtualTime(t, testSealed) }

func testSealed(t *testing.T) {
	logs := keepLog(t)
	master, branch := newPair(t)
	ctx := t.Context()
	eventually(t, func() error {
		var s api.Status
		if err := branch.api.Status(ctx, &s); err != nil || !s.Sealing {
			return errors.Join(err, errors.New("the branch has no keys"))
		}
		return nil
	})

	master.stop()
	made, err := branch.api.Create(ctx, "contact", api.Fields{"last_name": surname, "national_id": offline}, 0)
	must(t, err)
	if got := made.Item.Text("national_id"); got != "(sealed)" {
		t.Errorf("a reader sees %q", got)
	}
	silva := made.Item.ID
	if _, err := branch.api.Create(ctx, "account", api.Fields{"name": "Typo", "bank_account": "ES91 2100 0418 4502 0005 1323"}, 0); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("a bank account with wrong check digits: %v", err)
	}
	master = run(t, master.set)

	job, err := branch.api.Upload(ctx, "people.csv", strings.NewReader("last_name,national_id,email\nRocha,"+imported+",rocha@example.com\nCosta,"+rejected+",no address\n"))
	must(t, err)
	_, err = branch.api.Import(ctx, job.ID, api.ImportSpec{Entity: "contact"}, false)
	must(t, err)
	eventually(t, func() error {
		if job, err = branch.api.Job(ctx, job.ID, 0); err != nil || job.State.Active() {
			return errors.Join(err, errors.New("the import runs"))
		}
		return nil
	})
	if job.Counts.Created != 1 || job.Counts.Failed != 1 {
		t.Fatalf("%+v", job)
	}
	customer, err := branch.api.Create(ctx, "account", api.Fields{"name": "Vinhos", "bank_account": account, "tax_id": taxID}, 0)
	must(t, err)
	var file bytes.Buffer
	must(t, branch.api.Export(ctx, "contact", client.Export{}, &file))
	if !strings.Contains(file.String(), "Rocha") || strings.Contains(file.String(), "national_id") {
		t.Errorf("an export without a reason has %s", file.String())
	}
	file.Reset()
	must(t, branch.api.Export(ctx, "contact", client.Export{Reason: "yearly return"}, &file))
	if !strings.Contains(file.String(), imported) {
		t.Errorf("an export with a reason has %s", file.String())
	}

	damaged, err := branch.api.Create(ctx, "contact", api.Fields{"last_name": "Damaged"}, 0)
	must(t, err)
	foreign := branch.sealedValue(t, "contact", silva, "national_id")
	id := branch.record(t, "contact", damaged.Item.ID)
	_, err = branch.bare().Commit(ctx, crm.Request{Actor: "test", Ops: []crm.Op{{Kind: crm.OpPatch, Entity: id.Entity, Record: id.ID, Cells: []crm.Input{{Field: 42, Value: foreign}}}}})
	must(t, err)
	file.Reset()
	err = branch.api.Export(ctx, "contact", client.Export{Reason: "yearly return"}, &file)
	if crm.CodeOf(err) != fieldcrypt.CodeForeign || !strings.Contains(err.Error(), " 1 sealed") || strings.Count(file.String(), "(unreadable)") != 1 || !strings.Contains(file.String(), imported) {
		t.Errorf("an export with one damaged value: %v, %s", err, file.String())
	}
	_, err = branch.api.Delete(ctx, "contact", damaged.Item.ID, "", 0)
	must(t, err)

	if _, err := branch.api.Mutate(ctx, api.MutationText{Ops: []crm.OpText{{Op: "patch", Entity: "contact", Record: silva, Fields: map[string]json.RawMessage{"last_name": json.RawMessage(`"` + surname + `"`)}}},
		Guards: []api.GuardText{{Kind: "equals", Entity: "contact", Record: silva, Field: "national_id", Value: json.RawMessage(`"` + offline + `"`)}}}, 0); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("an edit depends on what is sealed: %v", err)
	}
	for _, m := range []api.MassUpdate{{Verb: "patch", Entity: "contact", Name: "national_id=" + offline, Set: rawSet("national_id", offline)},
		{Verb: "patch", Entity: "contact", Name: "x", Filter: `national_id == "` + offline + `"`, Set: rawSet("title", "x")}} {
		if _, err := branch.api.StartMassUpdate(ctx, m); crm.CodeOf(err) != crm.CodeInvalid {
			t.Errorf("a mass update notes what is sealed: %v", err)
		}
	}

	nodes := []*running{master, branch}
	eventually(t, func() error { // the masters see the account, moved, and its value under the keys of where it is
		_, _, err := master.api.Get(ctx, "account", customer.Item.ID, client.Asked{})
		return err
	})
	_, err = master.api.Create(ctx, "territory", api.Fields{"code": "nordic", "name": "Nordic"}, client.Wait(10*time.Second))
	must(t, err)
	_, err = master.api.Patch(ctx, "account", customer.Item.ID, "", api.Fields{"territory": "nordic"}, client.Wait(10*time.Second))
	must(t, err)
	first := master.sealedValue(t, "contact", silva, "national_id")
	twin, err := branch.api.Create(ctx, "contact", api.Fields{"last_name": surname, "first_name": "Maria"}, client.Wait(10*time.Second))
	must(t, err)
	_, err = branch.api.Merge(ctx, "contact", silva, twin.Item.ID, nil, client.Wait(10*time.Second))
	must(t, err)
	silva = twin.Item.ID
	old := master.sealedValue(t, "contact", silva, "national_id")
	must(t, master.keys.Change(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
		return r.Grow(quiet.WithDefaults().Rand, time.Now())
	}))
	must(t, branch.keySync.fetch(ctx, branch.above())) // it would ask within half a minute
	eventually(t, func() error {
		for _, at := range [][3]string{{"account", customer.Item.ID, "bank_account"}, {"contact", silva, "national_id"}} {
			rec := master.record(t, at[0], at[1])
			x, err := fieldcrypt.Parse(master.sealedValue(t, at[0], at[1], at[2]))
			must(t, err)
			if x.Territory != rec.Territory || x.Root != master.keys.Ring().Current(time.Now()).ID {
				return errors.New(at[0] + ": the value is under old keys")
			}
		}
		return nil
	})
	eventually(t, func() error {
		for _, n := range nodes {
			if got, err := n.api.Reveal(ctx, "contact", silva, "national_id", "checking a passport"); err != nil || got != offline {
				return errors.Join(err, errors.New(string(n.id.Role)+" reveals "+got))
			}
			found, _, err := n.api.Page(ctx, "contact", client.Query{Filter: `national_id == "x7q 55019 offline"`})
			if err != nil || len(found.Items) != 1 || found.Items[0].ID != silva {
				return errors.Join(err, errors.New(string(n.id.Role)+" does not find her"))
			}
		}
		return nil
	})
	if got, err := master.api.Reveal(ctx, "account", customer.Item.ID, "bank_account", "a refund"); got != account {
		t.Errorf("after the account has moved %q is revealed, %v", got, err)
	}

	identity, err := age.GenerateX25519Identity()
	must(t, err)
	escrow, err := master.api.ExportKeys(ctx, identity.Recipient().String())
	must(t, err)
	backup := filepath.Join(t.TempDir(), "backup")
	f, err := os.Create(backup)
	must(t, err)
	must(t, errors.Join(master.writeBackup(ctx, f), f.Close()))
	for _, dir := range []string{master.set.Dir, branch.set.Dir, filepath.Dir(backup), filepath.Dir(logs)} {
		nowhere(t, dir, offline, imported, rejected, account, taxID)
	}

	if b, err := os.ReadFile(filepath.Join(master.set.Dir, "master.db")); err != nil || !bytes.Contains(b, []byte(surname)) {
		t.Errorf("her name is not in the master's file, so that it is gone later shows nothing: %v", err)
	}
	young := master.sealedValue(t, "contact", silva, "national_id")
	done, err := master.api.ErasePerson(ctx, api.Forgetting{Of: []string{"contact:" + silva}, Reason: "a letter of 3 March"})
	must(t, err)
	eventually(t, func() error {
		receipt, err := master.api.PersonReceipt(ctx, done.Erasures[0])
		if err != nil || !receipt.Complete || len(receipt.Nodes) != len(nodes) {
			return errors.Join(err, errors.New("not all nodes have forgotten her: "+receipt.Text()))
		}
		return nil
	})
	for _, n := range nodes {
		nowhere(t, n.set.Dir, surname)
	}
	if v := master.sealedValue(t, "contact", silva, "national_id"); !v.IsNull() {
		t.Error("her record still has the sealed value")
	}
	master.stop()
	must(t, ImportKeys(master.set.Dir, strings.NewReader(escrow.Keys), strings.NewReader(identity.String())))
	brought, err := openMasterKeys(master.set.Dir, sealRing, time.Now)
	must(t, err)
	for who, ring := range map[string]*fieldcrypt.Ring{"master": master.keys.Ring(), "branch": branch.keys.Ring(), "escrow": brought.Ring()} {
		for _, v := range []crm.Value{first, old} { // as she was entered, under the key of a record that was merged, and later
			if got, err := ring.Open(17, 42, v); crm.CodeOf(err) != fieldcrypt.CodeForgotten {
				t.Errorf("the keys of the %s open %q of an erased record: %v", who, got, err)
			}
		}
		if got, err := ring.Open(17, 42, young); err == nil { // some lack this root altogether
			t.Errorf("the keys of the %s open %q of an erased record", who, got)
		}
	}
}

func (r *running) record(t *testing.T, entity, id string) (out *crm.Record) {
	t.Helper()
	rid, err := crm.ParseRecordID(id)
	must(t, err)
	_, err = r.bare().Read(t.Context(), crm.Demand{Level: crm.Local}, func(rd *store.Reader) (err error) {
		out, err = rd.Record(rd.Schema().Entity(entity).ID, rid)
		return err
	})
	must(t, err)
	return out
}

func (r *running) sealedValue(t *testing.T, entity, id, field string) (v crm.Value) {
	t.Helper()
	rec := r.record(t, entity, id)
	_, err := r.bare().Read(t.Context(), crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		v = rec.Value(rd.Schema().Entity(entity).Field(field).ID)
		return nil
	})
	must(t, err)
	return v
}

// nowhere looks for texts in every file below dir.
func nowhere(t *testing.T, dir string, texts ...string) {
	t.Helper()
	r, err := leakscan.For(texts...).Dirs(dir)
	must(t, err)
	for _, f := range r.Found {
		t.Error(f)
	}
	if r.Files == 0 {
		t.Errorf("%s has no files", dir)
	}
}

// keepLog has nodes that start from now on write all they log into a file, and returns its directory.
func keepLog(t *testing.T) string {
	t.Helper()
	to, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	quietly := quiet.Logger
	quiet.Logger = slog.New(slog.NewTextHandler(to, &slog.HandlerOptions{Level: slog.LevelDebug}))
	t.Cleanup(func() { quiet.Logger = quietly; to.Close() })
	return filepath.Dir(to.Name())
}
