package server

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

// A person who was erased after the backup is erased again before the restored master serves any request.
// Other records are kept.
func TestRestore_ErasesAgain(t *testing.T) { inVirtualTime(t, testRestoreErasesAgain) }

func testRestoreErasesAgain(t *testing.T) {
	s, _ := newStoppedMaster(t)
	m, ctx := startNode(t, s), t.Context()
	var contactIDs []string
	for _, name := range []string{"Xylandersson", "Silva"} {
		var c client.EditResult
		eventually(t, func() (err error) {
			fields := api.Fields{"first_name": "Bo", "last_name": name, "description": "Bo Xylandersson"}
			c, err = m.api.Records().Create(ctx, "contact", fields, client.Wait(10*time.Second))
			return err
		})
		contactIDs = append(contactIDs, c.Item.ID)
	}
	file := m.mustCreate(t, "file", api.Fields{"entity": "contact", "record": contactIDs[1], "name": "Bo Xylandersson.png", "size": 1})
	backup := filepath.Join(t.TempDir(), "before.db")
	_, err := SaveBackup(ctx, backup, func(w io.Writer) error { return m.WriteSnapshot(ctx, w) })
	must(t, err)
	request := api.ErasureRequest{Records: []string{"contact:" + contactIDs[0]}, Reason: "asked", Preview: true}
	preview, err := m.api.Privacy().Erase(ctx, request)
	must(t, err)
	for _, r := range preview.Records {
		if r.ID == file {
			request.Select, request.Preview = []string{r.Matches[len(r.Matches)-1].ID}, false
		}
	}
	_, err = m.api.Privacy().Erase(ctx, request)
	must(t, err)
	eventually(t, func() error {
		if recorded, err := datadir.ReadErased(s); err != nil || len(recorded) != 2 {
			return errors.Join(err, errors.New("the erasure is not recorded yet"))
		}
		return nil
	})
	m.stop()
	for round := range 2 {
		result, err := recovery.Restore(ctx, s, backup, config.Env{Logger: testEnv.Logger, Now: time.Now})
		if err != nil || result.ErasedAgain != 1-round {
			t.Fatalf("Restore = %+v, %v, want ErasedAgain %d", result, err, 1-round)
		}
		m = startNode(t, s)
		if rec := m.record(t, "contact", contactIDs[0]); !rec.Erased() {
			t.Errorf("the erased contact is back after the restore: %v", rec)
		}
		if _, _, err := m.api.Records().Get(ctx, "contact", contactIDs[1], client.ReadOptions{}); err != nil {
			t.Errorf("get the contact that was not erased: %v", err)
		}
		if !m.record(t, "file", file).Erased() {
			t.Error("the selected file is back after the restore")
		}
		if got := string(crm.AppendRecord(nil, m.record(t, "contact", contactIDs[1]))); strings.Contains(got, "Xylandersson") {
			t.Errorf("a mention is back after the restore: %q", got)
		}
		backup = filepath.Join(t.TempDir(), "after.db")
		_, err = SaveBackup(ctx, backup, func(w io.Writer) error { return m.WriteSnapshot(ctx, w) })
		must(t, err)
		m.stop()
	}
	if recorded, err := datadir.ReadErased(s); err != nil || strings.Join(recorded, " ") != "contact:"+contactIDs[0]+" file:"+file {
		t.Errorf("erased list: got %v, %v", recorded, err)
	}
}

// The masters finish an erasure when its retention hold ends. They still know the email address, which only the invoice has.
func TestErasure_FinishesAfterItsHold(t *testing.T) {
	inVirtualTime(t, testErasureFinishesAfterItsHold)
}

func testErasureFinishesAfterItsHold(t *testing.T) {
	s, _ := newStoppedMaster(t)
	m, ctx := startNode(t, s), t.Context()
	eventually(t, m.app.Env().Keys.CheckCanEncrypt)
	create := func(entity string, fields api.Fields) string {
		created, err := m.api.Records().Create(ctx, entity, fields, client.Wait(10*time.Second))
		must(t, err)
		return created.Item.ID
	}
	account := create("account", api.Fields{"name": "Acme"})
	contact := create("contact", api.Fields{"first_name": "Ann", "last_name": "Torvik", "email": "at@x.example", "account": account})
	invoice := create("invoice", api.Fields{"account": account, "contact": contact, "currency": "EUR", "description": "For at@x.example, Ms Torvik",
		"invoice_date": time.Now().AddDate(-10, 0, 20).Format(time.DateOnly)})
	request := api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "Ann Torvik asked"}
	if _, err := m.api.Privacy().Erase(ctx, request); err == nil {
		t.Error("a reason with the person's name was accepted")
	}
	request.Reason = "asked"
	result, err := m.api.Privacy().Erase(ctx, request)
	must(t, err)
	wantReceipt := func(want string) {
		t.Helper()
		receipt, err := m.api.Privacy().Receipt(ctx, result.Erasures[0])
		if err != nil || receipt.Complete || !strings.Contains(receipt.Text(), want) {
			t.Errorf("got %v and the receipt\n%s\nwant it incomplete, with %q", err, receipt.Text(), want)
		}
	}
	wantReceipt("retained until " + result.Due + ": invoice:" + invoice)

	m.stop()
	env := testEnv
	env.Now = func() time.Time { return time.Now().AddDate(0, 0, 35) }
	m = startNodeWithEnv(t, s, env)
	m.awaitJob(t, "erasure", api.QueuedDone)
	wantReceipt("not erased: invoice:" + invoice + ", only part of a name")
	got := string(crm.AppendRecord(crm.AppendRecord(nil, m.record(t, "invoice", invoice)), m.record(t, "contact", contact)))
	if !strings.Contains(got, "For (erased), Ms Torvik") || strings.Contains(got, "Ann") {
		t.Errorf("got %q, want only the uncertain match left", got)
	}
}

// Key maintenance and the purging of job files run concurrently, and both update the list of erased
// persons.
func TestRecordErased_Concurrent(t *testing.T) {
	n := &Node{settings: config.Settings{Dir: t.TempDir()}}
	keys := keySync{node: n}
	var wg sync.WaitGroup
	for i := range 20 {
		wg.Go(func() {
			if err := keys.recordErased([]string{fmt.Sprint("contact:", i)}); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if recorded, err := datadir.ReadErased(n.settings); err != nil || len(recorded) != 20 {
		t.Errorf("recorded %d of 20 persons, %v", len(recorded), err)
	}
}
