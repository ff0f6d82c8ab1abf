package server_test

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

// A rejected restore changes nothing. It is rejected if the master is running, the directory belongs to a
// replica or to no node, or the file is not a backup.
func TestRestore_Refuses(t *testing.T) {
	s := config.Default()
	s.Dir = filepath.Join(t.TempDir(), "n")
	if _, err := recovery.Restore(t.Context(), s, "b.db", config.Env{}); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("directory without a node: got %v, want invalid", err)
	}
	id, err := server.Init(t.Context(), server.InitOptions{Settings: s, Site: "hq"}, config.Env{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := recovery.Promote(t.Context(), s, config.Env{}); crm.CodeOf(err) != crm.CodeNotFound {
		t.Errorf("promote a master without data: got %v, want not_found", err)
	}
	db, err := store.Open(s.Path("master.db"), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for name, recoverMaster := range map[string]func() error{
		"restore": func() error { _, err := recovery.Restore(t.Context(), s, "b.db", config.Env{}); return err },
		"promote": func() error { _, err := recovery.Promote(t.Context(), s, config.Env{}); return err },
	} {
		if err := recoverMaster(); crm.CodeOf(err) != crm.CodeLocked {
			t.Errorf("%s a running master: got %v, want locked", name, err)
		}
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	corruptBackup := filepath.Join(t.TempDir(), "b.db")
	if err := os.WriteFile(corruptBackup, make([]byte, 1<<16), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := recovery.Restore(t.Context(), s, corruptBackup, config.Env{}); crm.CodeOf(err) != crm.CodeCorrupt {
		t.Errorf("corrupt backup file: got %v, want corrupt", err)
	}
	if _, err := os.Stat(s.Path("master.db")); err != nil {
		t.Errorf("the existing database is gone: %v", err)
	}
	if leftovers, err := filepath.Glob(s.Path("before-*")); err != nil || len(leftovers) > 0 {
		t.Errorf("got before-* directories %v, %v, want none", leftovers, err)
	}
	id.Role = auth.RoleReplica
	if err := datadir.WriteIdentity(s.Dir, id); err != nil {
		t.Fatal(err)
	}
	if _, err := recovery.Restore(t.Context(), s, corruptBackup, config.Env{}); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("replica directory: got %v, want invalid", err)
	}
}

// allocateNumbers makes the master allocate a document number, a territory number and a node ID. It
// returns them along with the sequence number of the master's last edit.
func allocateNumbers(t *testing.T, m *servertest.Node, name string) map[string]string {
	t.Helper()
	ctx := t.Context()
	numbers := map[string]string{}
	create := func(entity string, f api.Fields) api.Record {
		var created client.EditResult
		servertest.Eventually(t, func() (err error) {
			created, err = m.Client.Records().Create(ctx, entity, f, client.Wait(10*time.Second))
			return err
		})
		return *created.Item
	}
	number := func(rec api.Record) string { return string(rec.Fields["number"]) }
	var territory client.EditResult
	servertest.Eventually(t, func() (err error) {
		territory, err = m.Client.Territories().Add(ctx, name, name, client.Wait(10*time.Second))
		return err
	})
	numbers["territory"] = number(*territory.Item)
	account := create("account", api.Fields{"name": name, "territory": name}).ID
	numbers["order"] = number(create("order", api.Fields{"account": account, "order_date": "2026-01-01"}))
	_, err := m.Client.Sites().Add(ctx, api.NewSite{Name: name, Territories: []string{name}}, 0)
	must(t, err)
	token, err := m.Client.Nodes().Add(ctx, api.NewNode{Site: name})
	must(t, err)
	id, err := server.Join(ctx, servertest.Settings(t), token.Token, servertest.Env())
	must(t, err)
	numbers["node"] = fmt.Sprint(id.Node)
	nodes, err := m.Master().Members(ctx)
	must(t, err)
	numbers["edit"] = fmt.Sprint(nodes[0].LastSeq)
	return numbers
}

// Records created after the backup are lost, but their numbers are already in use on printed documents, in
// certificates and on replicas. No number is reused, even after more restores from the same backup.
func TestRestore_NeverReusesNumbers(t *testing.T) {
	servertest.InVirtualTime(t, testRestoreNeverReusesNumbers)
}

func testRestoreNeverReusesNumbers(t *testing.T) {
	s, backup := newStoppedMaster(t)
	issued := map[string]bool{}
	now := time.Now()
	allocate := func(name string) {
		m := servertest.Start(t, s)
		for kind, number := range allocateNumbers(t, m, name) {
			if issued[kind+number] {
				t.Errorf("%s: %s %s was reused", name, kind, number)
			}
			issued[kind+number] = true
		}
		m.Stop()
	}
	restoreAt := func(clock time.Time) {
		env := config.Env{Logger: servertest.Env().Logger, Now: func() time.Time { return clock }}
		_, err := recovery.Restore(t.Context(), s, backup, env)
		must(t, err)
	}
	allocate("original")
	restoreAt(now)
	allocate("restored")
	restoreAt(now)
	allocate("same-second")
	must(t, os.WriteFile(s.Path("master.db"), make([]byte, 1<<16), 0o600))
	restoreAt(now.Add(time.Hour))
	allocate("unreadable-database")
	restoreAt(now)
	allocate("clock-behind")
}

func TestRestore_ContinuesAfterAGivenNumber(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq := servertest.NewMaster(t)
		_, err := hq.Client.Territories().Add(t.Context(), "north", "North", 0)
		must(t, err)
		d, account := &restoreDrill{T: t, hq: hq}, hq.Create(t, "account", api.Fields{"name": "Acme", "territory": "north"})
		d.issueInvoice(account, "1.00 EUR")
		backup := hq.SaveSnapshot(t)
		_, lost := d.issueInvoice(account, "2.00 EUR")
		hq.Stop()
		for _, wrong := range []string{"invoice=INV-000001", "invoice=ORD-000002", "invoice", "user=2"} {
			if _, err := recovery.Restore(t.Context(), hq.Settings, backup, servertest.Env(), wrong); crm.CodeOf(err) != crm.CodeInvalid {
				t.Errorf("%s: got %v, want invalid", wrong, err)
			}
		}
		for _, lastNumbers := range [][]string{nil, {"invoice=" + lost}} { // the second restore removes the gap that the first left
			_, err = recovery.Restore(t.Context(), hq.Settings, backup, servertest.Env(), lastNumbers...)
			must(t, err)
		}
		hq.Restart(t)
		if _, next := d.issueInvoice(account, "3.00 EUR"); next != "INV-000003" {
			t.Errorf("the next invoice is %s, want INV-000003", next)
		}
	})
}

// A join token that was unused at the time of the backup may have been used since, so a restore
// invalidates it. A token created after the backup is invalid too.
func TestRestore_InvalidatesJoinTokens(t *testing.T) {
	servertest.InVirtualTime(t, testRestoreInvalidatesJoinTokens)
}

func testRestoreInvalidatesJoinTokens(t *testing.T) {
	s, _ := newStoppedMaster(t)
	m := servertest.Start(t, s)
	var tokens []string
	token := func() {
		servertest.Eventually(t, func() error {
			created, err := m.Client.Nodes().Add(t.Context(), api.NewNode{Site: "hq"})
			if err == nil {
				tokens = append(tokens, created.Token)
			}
			return err
		})
	}
	token()
	backup := filepath.Join(t.TempDir(), "later.db")
	_, err := server.SaveBackup(t.Context(), backup, func(w io.Writer) error { return m.WriteSnapshot(t.Context(), w) })
	must(t, err)
	token()
	m.Stop()
	result, err := recovery.Restore(t.Context(), s, backup, servertest.Env())
	if err != nil || result.InvalidatedTokens != 1 {
		t.Fatalf("Restore = %+v, %v, want 1 invalidated token", result, err)
	}
	m = servertest.Start(t, s)
	for i, want := range []crm.Code{master.CodeJoinUsed, master.CodeJoinToken} {
		servertest.Eventually(t, func() error {
			_, err := server.Join(t.Context(), servertest.Settings(t), tokens[i], servertest.Env())
			if crm.CodeOf(err) != want {
				return fmt.Errorf("token %d: %w, want %s", i, err, want)
			}
			return nil
		})
	}
}
