package server_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

// Values that the test enters in encrypted fields. Each is entered only once.
const (
	offlineNationalID  = "X7Q-55019-OFFLINE"
	importedNationalID = "K2M-81733-IMPORTED"
	rejectedNationalID = "W9D-40467-REJECTED"
	bankAccount        = "ES91 2100 0418 4502 0005 1332"
	taxID              = "PT 501-964-843"
)

// surname is stored unencrypted on every node until the contact is erased.
const surname = "Xylandersson"

// TestEncryptedFields enters confidential values at a branch, including offline, and then imports,
// exports, backs up, moves and searches them. No file on any node may contain the plaintext, and
// authorized users can reveal it. After a person is erased, no keyring can decrypt that person's values.
func TestEncryptedFields(t *testing.T) { servertest.InVirtualTime(t, testEncryptedFields) }

func testEncryptedFields(t *testing.T) {
	withLog, logs := captureLog(t)
	master, branch := newPair(t, withLog)
	ctx := t.Context()
	servertest.Eventually(t, func() error {
		var s api.Status
		if err := branch.Client.Diagnostics().Status(ctx, &s); err != nil || !s.FieldEncryption {
			return errors.Join(err, errors.New("the branch has no keys"))
		}
		return nil
	})

	master.Stop()
	created, err := branch.Client.Records().Create(ctx, "contact", api.Fields{"last_name": surname, "national_id": offlineNationalID}, 0)
	must(t, err)
	if got := created.Item.Text("national_id"); got != "(encrypted)" {
		t.Errorf("national_id = %q, want (encrypted)", got)
	}
	contactID := created.Item.ID
	mistyped := api.Fields{"name": "Typo", "bank_account": "ES91 2100 0418 4502 0005 1323"}
	if _, err := branch.Client.Records().Create(ctx, "account", mistyped, 0); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("bank account with wrong check digits: got %v, want invalid", err)
	}
	master = servertest.Start(t, master.Settings, withLog)

	peopleCSV := "last_name,national_id,email\n" +
		"Rocha," + importedNationalID + ",rocha@example.com\n" +
		"Costa," + rejectedNationalID + ",no address\n"
	job, err := branch.Client.Imports().Upload(ctx, "people.csv", strings.NewReader(peopleCSV))
	must(t, err)
	_, err = branch.Client.Imports().Start(ctx, job.ID, api.ImportSpec{Entity: "contact"}, false)
	must(t, err)
	servertest.Eventually(t, func() error {
		if job, err = branch.Client.Jobs().Await(ctx, job.ID, 0); err != nil || job.State.Active() {
			return errors.Join(err, errors.New("the import is still running"))
		}
		return nil
	})
	if job.Counts.Created != 1 || job.Counts.Failed != 1 {
		t.Fatalf("got job %+v, want 1 created and 1 failed row", job)
	}
	customer, err := branch.Client.Records().Create(ctx, "account", api.Fields{"name": "Vinhos", "bank_account": bankAccount, "tax_id": taxID}, 0)
	must(t, err)
	var file bytes.Buffer
	must(t, branch.Client.Exports().Records(ctx, "contact", client.Export{}, &file))
	if !strings.Contains(file.String(), "Rocha") || strings.Contains(file.String(), "national_id") {
		t.Errorf("export without a reason: got %s, want the contacts without national_id", file.String())
	}
	file.Reset()
	must(t, branch.Client.Exports().Records(ctx, "contact", client.Export{Reason: "yearly return"}, &file))
	if !strings.Contains(file.String(), importedNationalID) {
		t.Errorf("export with a reason: got %s, want the decrypted national_id", file.String())
	}

	corrupt, err := branch.Client.Records().Create(ctx, "contact", api.Fields{"last_name": "Damaged"}, 0)
	must(t, err)
	otherCiphertext := encryptedValue(t, branch, "contact", contactID, "national_id")
	id := branch.Record(t, "contact", corrupt.Item.ID)
	copyCiphertext := crm.Op{
		Kind:   crm.OpPatch,
		Entity: id.Entity,
		Record: id.ID,
		Cells:  []crm.Input{{Field: 42, Value: otherCiphertext}},
	}
	_, err = branch.Backend().Commit(ctx, crm.Request{Actor: "test", Ops: []crm.Op{copyCiphertext}})
	must(t, err)
	file.Reset()
	err = branch.Client.Exports().Records(ctx, "contact", client.Export{Reason: "yearly return"}, &file)
	reportsOne := crm.CodeOf(err) == fieldcrypt.CodeDecryptionFailed && strings.Contains(err.Error(), " 1 encrypted")
	unreadable := strings.Count(file.String(), "(unreadable)")
	if !reportsOne || unreadable != 1 || !strings.Contains(file.String(), importedNationalID) {
		t.Errorf("export with one corrupt value: got %v, %s, want a decryption error and one unreadable value", err, file.String())
	}
	_, err = branch.Client.Records().Delete(ctx, "contact", corrupt.Item.ID, "", 0)
	must(t, err)

	guarded := api.MutationRequest{
		Ops: []crm.OpJSON{{
			Op: "patch", Entity: "contact", Record: contactID,
			Fields: map[string]json.RawMessage{"last_name": json.RawMessage(`"` + surname + `"`)},
		}},
		Guards: []api.Guard{{
			Kind: "equals", Entity: "contact", Record: contactID,
			Field: "national_id", Value: json.RawMessage(`"` + offlineNationalID + `"`),
		}},
	}
	if _, err := branch.Client.Records().Mutate(ctx, guarded, 0); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("guard on an encrypted field: got %v, want invalid", err)
	}
	for _, m := range []api.MassUpdate{
		{Verb: "patch", Entity: "contact", Name: "national_id=" + offlineNationalID,
			Set: map[string]json.RawMessage{"national_id": []byte(strconv.Quote(offlineNationalID))}},
		{Verb: "patch", Entity: "contact", Name: "x", Filter: `national_id == "` + offlineNationalID + `"`,
			Set: map[string]json.RawMessage{"title": []byte(`"x"`)}},
	} {
		if _, err := branch.Client.MassUpdates().Start(ctx, m); crm.CodeOf(err) != crm.CodeInvalid {
			t.Errorf("mass update that would store an encrypted field's plaintext: got %v, want invalid", err)
		}
	}

	nodes := []*servertest.Node{master, branch}
	servertest.Eventually(t, func() error { // wait until the master has the account, so that it can be moved and re-encrypted
		_, _, err := master.Client.Records().Get(ctx, "account", customer.Item.ID, client.ReadOptions{})
		return err
	})
	_, err = master.Client.Territories().Add(ctx, "nordic", "Nordic", client.Wait(10*time.Second))
	must(t, err)
	_, err = master.Client.Records().Patch(ctx, "account", customer.Item.ID, "", api.Fields{"territory": "nordic"}, client.Wait(10*time.Second))
	must(t, err)
	originalValue := encryptedValue(t, master, "contact", contactID, "national_id")
	duplicate, err := branch.Client.Records().Create(ctx, "contact", api.Fields{"last_name": surname, "first_name": "Maria"}, client.Wait(10*time.Second))
	must(t, err)
	_, err = branch.Client.Duplicates().Merge(ctx, "contact", contactID, duplicate.Item.ID, nil, client.Wait(10*time.Second))
	must(t, err)
	contactID = duplicate.Item.ID
	mergedValue := encryptedValue(t, master, "contact", contactID, "national_id")
	must(t, master.Keys().Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
		return r.AddRoot(servertest.Env().Rand, time.Now())
	}))
	must(t, branch.FetchKeys(ctx, branch.UpstreamAddr())) // skip the wait for the next heartbeat
	servertest.Eventually(t, func() error {
		for _, ref := range [][3]string{{"account", customer.Item.ID, "bank_account"}, {"contact", contactID, "national_id"}} {
			rec := master.Record(t, ref[0], ref[1])
			x, err := fieldcrypt.ParseEnvelope(encryptedValue(t, master, ref[0], ref[1], ref[2]))
			must(t, err)
			if x.Territory != rec.Territory || x.Root != master.Keys().Ring().ActiveRoot(time.Now()).ID {
				return errors.New(ref[0] + ": the value is still encrypted with an old key")
			}
		}
		return nil
	})
	servertest.Eventually(t, func() error {
		for _, n := range nodes {
			if got, err := n.Client.Records().Reveal(ctx, "contact", contactID, "national_id", "checking a passport"); err != nil || got != offlineNationalID {
				return errors.Join(err, errors.New(string(n.Identity().Role)+" reveals "+got))
			}
			found, _, err := n.Client.Records().Page(ctx, "contact", client.Query{Filter: `national_id == "x7q 55019 offline"`})
			if err != nil || len(found.Items) != 1 || found.Items[0].ID != contactID {
				return errors.Join(err, errors.New(string(n.Identity().Role)+" does not find the contact"))
			}
		}
		return nil
	})
	if got, err := master.Client.Records().Reveal(ctx, "account", customer.Item.ID, "bank_account", "a refund"); got != bankAccount {
		t.Errorf("Reveal after moving the account: got %q, %v", got, err)
	}

	exported := master.Keys().Ring()
	backup := filepath.Join(t.TempDir(), "backup")
	f, err := os.Create(backup)
	must(t, err)
	must(t, errors.Join(master.WriteSnapshot(ctx, f), f.Close()))
	for _, dir := range []string{master.Settings.Dir, branch.Settings.Dir, filepath.Dir(backup), filepath.Dir(logs)} {
		servertest.WantNoLeaks(t, dir, offlineNationalID, importedNationalID, rejectedNationalID, bankAccount, taxID)
	}

	if b, err := os.ReadFile(filepath.Join(master.Settings.Dir, "master.db")); err != nil || !bytes.Contains(b, []byte(surname)) {
		t.Errorf("the surname is not in master.db before the erasure, so the later check would prove nothing: %v", err)
	}
	latestValue := encryptedValue(t, master, "contact", contactID, "national_id")
	erasure, err := master.Client.Privacy().Erase(ctx, api.ErasureRequest{Records: []string{"contact:" + contactID}, Reason: "a letter of 3 March"})
	must(t, err)
	servertest.Eventually(t, func() error {
		receipt, err := master.Client.Privacy().Receipt(ctx, erasure.Erasures[0])
		if err != nil || !receipt.Complete || len(receipt.Nodes) != len(nodes) {
			return errors.Join(err, errors.New("not all nodes have erased the contact: "+receipt.Text()))
		}
		return nil
	})
	for _, n := range nodes {
		servertest.WantNoLeaks(t, n.Settings.Dir, surname)
	}
	if v := encryptedValue(t, master, "contact", contactID, "national_id"); !v.IsNull() {
		t.Error("the erased record still has the encrypted value")
	}
	master.Stop()
	must(t, recovery.ImportKeys(master.Settings.Dir, exported))
	importedKeys, err := datadir.ReadKeyring(master.Settings.Dir)
	must(t, err)
	for holder, ring := range map[string]*fieldcrypt.Ring{"master": master.Keys().Ring(), "branch": branch.Keys().Ring(), "backup": importedKeys} {
		for _, v := range []crm.Value{originalValue, mergedValue} { // the original value, under the key of the merged record, and the value after the merge
			if got, err := ring.Decrypt(17, 42, v); crm.CodeOf(err) != fieldcrypt.CodeKeyDestroyed {
				t.Errorf("the %s keyring decrypted %q from an erased record: %v", holder, got, err)
			}
		}
		if got, err := ring.Decrypt(17, 42, latestValue); err == nil { // some keyrings do not have this root at all
			t.Errorf("the %s keyring decrypted %q from an erased record", holder, got)
		}
	}
}

func encryptedValue(t *testing.T, r *servertest.Node, entity, id, field string) (v crm.Value) {
	t.Helper()
	rec := r.Record(t, entity, id)
	_, err := r.Backend().Read(t.Context(), crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		v = rec.Value(rd.Schema().Entity(entity).Field(field).ID)
		return nil
	})
	must(t, err)
	return v
}

// A record that moves is re-encrypted without waiting for the daily sweep, even among more changes than a subscriber
// can buffer.
func TestEncryptedFields_MoveDuringBulkWrite(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, _ := newPair(t)
		ctx := t.Context()
		servertest.Eventually(t, master.Keys().CheckCanEncrypt)
		customer, err := master.Client.Records().Create(ctx, "account", api.Fields{"name": "Moving", "bank_account": bankAccount}, 0)
		must(t, err)
		for round, territory := range []string{"nordic", "baltic"} { // the first sweep may cover the first move
			_, err = master.Client.Territories().Add(ctx, territory, territory, 0)
			must(t, err)
			newTerritory := map[string]json.RawMessage{"territory": json.RawMessage(strconv.Quote(territory))}
			ops := []crm.OpJSON{{Op: "patch", Entity: "account", Record: customer.Item.ID, Fields: newTerritory}}
			for batch := range 3 {
				for n := range store.MaxUnreadChanges / 2 {
					fields := map[string]json.RawMessage{"last_name": fmt.Appendf(nil, `"Bulk %d-%d-%d"`, round, batch, n)}
					ops = append(ops, crm.OpJSON{Op: "create", Entity: "contact", Fields: fields})
				}
				_, err = master.Client.Records().Mutate(ctx, api.MutationRequest{Ops: ops}, 0)
				must(t, err)
				ops = nil
			}
			servertest.Eventually(t, func() error {
				x, err := fieldcrypt.ParseEnvelope(encryptedValue(t, master, "account", customer.Item.ID, "bank_account"))
				if err == nil && x.Territory != master.Record(t, "account", customer.Item.ID).Territory {
					err = errors.New("the value is still encrypted for its former territory")
				}
				return err
			})
		}
	})
}

// captureLog returns an option that sends a node's log to a file, and the file's directory.
func captureLog(t *testing.T) (option servertest.Option, dir string) {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	t.Cleanup(func() { must(t, file.Close()) })
	logger := slog.New(slog.NewTextHandler(file, &slog.HandlerOptions{Level: slog.LevelDebug}))
	return func(_ *config.Settings, env *config.Env) { env.Logger = logger }, filepath.Dir(file.Name())
}
