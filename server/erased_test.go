package server_test

import (
	"errors"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// A person who was erased after the backup is erased again before the restored master serves any request.
// Other records are kept.
func TestRestore_ErasesAgain(t *testing.T) { servertest.InVirtualTime(t, testRestoreErasesAgain) }

func testRestoreErasesAgain(t *testing.T) {
	m, ctx := servertest.NewMaster(t), t.Context()
	s := m.Settings
	var contactIDs []string
	for _, name := range []string{"Xylandersson", "Silva"} {
		var c client.EditResult
		servertest.Eventually(t, func() (err error) {
			fields := api.Fields{"first_name": "Bo", "last_name": name, "description": "Bo Xylandersson"}
			c, err = m.Client.Records().Create(ctx, "contact", fields, client.Wait(10*time.Second))
			return err
		})
		contactIDs = append(contactIDs, c.Item.ID)
	}
	file := m.Create(t, "file", api.Fields{"entity": "contact", "record": contactIDs[1], "name": "Bo Xylandersson.png", "size": 1})
	backup := filepath.Join(t.TempDir(), "before.db")
	_, err := server.SaveBackup(ctx, backup, func(w io.Writer) error { return m.WriteSnapshot(ctx, w) })
	must(t, err)
	request := api.ErasureRequest{Records: []string{"contact:" + contactIDs[0]}, Reason: "asked", Preview: true}
	preview, err := m.Client.Privacy().Erase(ctx, request)
	must(t, err)
	for _, r := range preview.Records {
		if r.ID == file {
			request.Select, request.Preview = []string{r.Matches[len(r.Matches)-1].ID}, false
		}
	}
	_, err = m.Client.Privacy().Erase(ctx, request)
	must(t, err)
	servertest.Eventually(t, func() error {
		if recorded, err := datadir.ReadErased(s); err != nil || len(recorded) != 2 {
			return errors.Join(err, errors.New("the erasure is not recorded yet"))
		}
		return nil
	})
	m.Stop()
	for round := range 2 {
		result, err := recovery.Restore(ctx, s, backup, config.Env{Logger: servertest.Env().Logger, Now: time.Now})
		if err != nil || result.ErasedAgain != 1-round {
			t.Fatalf("Restore = %+v, %v, want ErasedAgain %d", result, err, 1-round)
		}
		m = servertest.Start(t, s)
		if rec := m.Record(t, "contact", contactIDs[0]); !rec.Erased() {
			t.Errorf("the erased contact is back after the restore: %v", rec)
		}
		if _, _, err := m.Client.Records().Get(ctx, "contact", contactIDs[1], client.ReadOptions{}); err != nil {
			t.Errorf("get the contact that was not erased: %v", err)
		}
		if !m.Record(t, "file", file).Erased() {
			t.Error("the selected file is back after the restore")
		}
		if got := string(crm.AppendRecord(nil, m.Record(t, "contact", contactIDs[1]))); strings.Contains(got, "Xylandersson") {
			t.Errorf("a mention is back after the restore: %q", got)
		}
		backup = filepath.Join(t.TempDir(), "after.db")
		_, err = server.SaveBackup(ctx, backup, func(w io.Writer) error { return m.WriteSnapshot(ctx, w) })
		must(t, err)
		m.Stop()
	}
	if recorded, err := datadir.ReadErased(s); err != nil || strings.Join(recorded, " ") != "contact:"+contactIDs[0]+" file:"+file {
		t.Errorf("erased list: got %v, %v", recorded, err)
	}
}

// The masters finish an erasure when its retention hold ends. They still know the email address, which only the invoice has.
func TestErasure_FinishesAfterItsHold(t *testing.T) {
	servertest.InVirtualTime(t, testErasureFinishesAfterItsHold)
}

func testErasureFinishesAfterItsHold(t *testing.T) {
	m, ctx := servertest.NewMaster(t), t.Context()
	s := m.Settings
	servertest.Eventually(t, m.App().Env().Keys.CheckCanEncrypt)
	create := func(entity string, fields api.Fields) string {
		created, err := m.Client.Records().Create(ctx, entity, fields, client.Wait(10*time.Second))
		must(t, err)
		return created.Item.ID
	}
	account := create("account", api.Fields{"name": "Acme"})
	contact := create("contact", api.Fields{"first_name": "Ann", "last_name": "Torvik", "email": "at@x.example", "account": account})
	invoice := create("invoice", api.Fields{"account": account, "contact": contact, "currency": "EUR", "description": "For at@x.example, Ms Torvik",
		"invoice_date": time.Now().AddDate(-10, 0, 20).Format(time.DateOnly)})
	request := api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "Ann Torvik asked"}
	if _, err := m.Client.Privacy().Erase(ctx, request); err == nil {
		t.Error("a reason with the person's name was accepted")
	}
	request.Reason = "asked"
	result, err := m.Client.Privacy().Erase(ctx, request)
	must(t, err)
	wantReceipt := func(want string) {
		t.Helper()
		receipt, err := m.Client.Privacy().Receipt(ctx, result.Erasures[0])
		if err != nil || receipt.Complete || !strings.Contains(receipt.Text(), want) {
			t.Errorf("got %v and the receipt\n%s\nwant it incomplete, with %q", err, receipt.Text(), want)
		}
	}
	wantReceipt("retained until " + result.Due + ": invoice:" + invoice)

	m.Stop()
	env := servertest.Env()
	env.Now = func() time.Time { return time.Now().AddDate(0, 0, 35) }
	m = servertest.Start(t, s, servertest.WithEnv(env))
	m.ConfirmClock(t)
	m.AwaitQueuedJob(t, "erasure", api.QueuedDone)
	wantReceipt("not erased: invoice:" + invoice + ", only part of a name")
	got := string(crm.AppendRecord(crm.AppendRecord(nil, m.Record(t, "invoice", invoice)), m.Record(t, "contact", contact)))
	if !strings.Contains(got, "For (erased), Ms Torvik") || strings.Contains(got, "Ann") {
		t.Errorf("got %q, want only the uncertain match left", got)
	}
}
