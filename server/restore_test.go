package server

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
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/store"
)

// A restore that is refused changes nothing: the master runs, the directory is a
// branch's or nobody's, or the file is no backup.
func TestRestore_Refuses(t *testing.T) {
	s := config.Default()
	s.Dir = filepath.Join(t.TempDir(), "n")
	if _, err := recovery.Restore(t.Context(), s, "b.db", config.Env{}); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("nobody's directory: %v", err)
	}
	id, err := Init(t.Context(), InitOptions{Settings: s, Site: "hq"}, config.Env{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := recovery.Promote(t.Context(), s, config.Env{}); crm.CodeOf(err) != crm.CodeNotFound {
		t.Errorf("a master without data is promoted: %v", err)
	}
	db, err := store.Open(s.Path("master.db"), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for name, begin := range map[string]func() error{
		"restore": func() error { _, err := recovery.Restore(t.Context(), s, "b.db", config.Env{}); return err },
		"promote": func() error { _, err := recovery.Promote(t.Context(), s, config.Env{}); return err },
	} {
		if err := begin(); crm.CodeOf(err) != crm.CodeLocked {
			t.Errorf("%s of a master that runs: %v", name, err)
		}
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	bad := filepath.Join(t.TempDir(), "b.db")
	if err := os.WriteFile(bad, make([]byte, 1<<16), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := recovery.Restore(t.Context(), s, bad, config.Env{}); crm.CodeOf(err) != crm.CodeCorrupt {
		t.Errorf("a damaged file: %v", err)
	}
	if _, err := os.Stat(s.Path("master.db")); err != nil {
		t.Errorf("what was there is gone: %v", err)
	}
	if left, err := filepath.Glob(s.Path("before-*")); err != nil || len(left) > 0 {
		t.Errorf("%v, %v", left, err)
	}
	id.Role = auth.RoleReplica
	if err := datadir.WriteIdentity(s.Dir, id); err != nil {
		t.Fatal(err)
	}
	if _, err := recovery.Restore(t.Context(), s, bad, config.Env{}); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("a branch's directory: %v", err)
	}
}

// numbered has head office give one number of each kind, and returns them: of a
// document, a territory and a node, and that of its own last edit.
func numbered(t *testing.T, m *running, name string) map[string]string {
	t.Helper()
	ctx := t.Context()
	made := map[string]string{}
	create := func(entity string, f api.Fields) api.Item {
		var made client.Edited
		eventually(t, func() (err error) {
			made, err = m.api.Create(ctx, entity, f, client.Wait(10*time.Second))
			return err
		})
		return *made.Item
	}
	number := func(of api.Item) string { return string(of.Fields["number"]) }
	made["territory"] = number(create("territory", api.Fields{"code": name, "name": name}))
	account := create("account", api.Fields{"name": name, "territory": name}).ID
	made["order"] = number(create("order", api.Fields{"account": account, "order_date": "2026-01-01"}))
	create("site", api.Fields{"name": name, "territories": []string{name}, "home_territory": name})
	token, err := m.api.CreateToken(ctx, name, "replica", time.Hour)
	must(t, err)
	id, err := Join(ctx, settings(t, filepath.Join(t.TempDir(), name)), auth.RoleReplica, token.Token, quiet)
	must(t, err)
	made["node"] = fmt.Sprint(id.Node)
	nodes, err := m.Master().Members(ctx)
	must(t, err)
	made["edit"] = fmt.Sprint(nodes[0].LastSeq)
	return made
}

// What was numbered after the backup is lost, but the numbers are out: on paper, in
// certificates, in what branches hold. None is given again, also not after a second
// restore from the same backup.
func TestRestore_GivesNoNumberAgain(t *testing.T) { inVirtualTime(t, testRestoreGivesNoNumberAgain) }

func testRestoreGivesNoNumberAgain(t *testing.T) {
	s, backup := newStopped(t)
	given := map[string]bool{}
	for _, name := range []string{"lost", "lost-as-well", "kept"} {
		m := run(t, s)
		for what, number := range numbered(t, m, name) {
			if given[what+number] {
				t.Errorf("%s %s was given before", what, number)
			}
			given[what+number] = true
		}
		m.stop()
		_, err := recovery.Restore(t.Context(), s, backup, config.Env{Logger: quiet.Logger, Now: time.Now})
		must(t, err)
	}
}

// A join token that was open when the backup was taken may have let a node join
// since: it lets none join any more. Nor does one that was made later.
func TestRestore_LeavesNoTokenOpen(t *testing.T) { inVirtualTime(t, testRestoreLeavesNoTokenOpen) }

func testRestoreLeavesNoTokenOpen(t *testing.T) {
	s, _ := newStopped(t)
	m := run(t, s)
	var tokens []string
	token := func() {
		eventually(t, func() error {
			made, err := m.api.CreateToken(t.Context(), "hq", "replica", time.Hour)
			if err == nil {
				tokens = append(tokens, made.Token)
			}
			return err
		})
	}
	token()
	backup := filepath.Join(t.TempDir(), "later.db")
	_, err := SaveBackup(t.Context(), backup, func(w io.Writer) error { return m.writeBackup(t.Context(), w) })
	must(t, err)
	token()
	m.stop()
	done, err := recovery.Restore(t.Context(), s, backup, quiet)
	if err != nil || done.Tokens != 1 {
		t.Fatalf("%+v, %v", done, err)
	}
	m = run(t, s)
	for i, want := range []crm.Code{master.CodeJoinUsed, master.CodeJoinToken} {
		eventually(t, func() error {
			_, err := Join(t.Context(), settings(t, filepath.Join(t.TempDir(), "n")), auth.RoleReplica, tokens[i], quiet)
			if crm.CodeOf(err) != want {
				return fmt.Errorf("token %d: %w, want %s", i, err, want)
			}
			return nil
		})
	}
}
