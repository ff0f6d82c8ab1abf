package server_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/integrity"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// Every file of a real data directory is damaged in turn. The node starts, unless the file is listed here, and then the
// error names it.
func TestDamagedFile_BlocksOnlyIfIrreplaceable(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a node for each file and kind of damage")
	}
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	branch.Create(t, "account", api.Fields{"name": "Acme"})
	branch.Sync(t, hq)
	awaitSealed(t, branch, 0)
	branch.Stop()
	hq.Stop()
	identity := []string{"node.json", "ca.crt", "node.key"}
	for n, irreplaceable := range map[*servertest.Node][]string{
		hq:     slices.Concat(identity, []string{"ca.key", "keyring", "seal.key", "master.db", "raft"}),
		branch: slices.Concat(identity, []string{"node.crt", "journal.db"}),
	} {
		names := []string{"sessions.json", "portal/sessions.json", "uses.json", "plugins.json", "erased", "columns.json",
			"gossip.key", "gossip.ring", "jobs/1/job.json", "base.db.scrub", "master.db.scrub"} // created on demand
		must(t, fs.WalkDir(os.DirFS(n.Settings.Dir), ".", func(name string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() && !slices.Contains(names, name) && name != config.FileName { // Open does not read that
				names = append(names, name)
			}
			return err
		}))
		for _, name := range names {
			content, _ := os.ReadFile(n.Settings.Path(name))
			top, _, _ := strings.Cut(name, "/")
			for kind, damaged := range map[string][]byte{
				"empty":     nil,
				"truncated": content[:min(len(content)/2, 10_000)],
				"garbage":   bytes.Repeat([]byte("\x93garbage"), 1+len(content)/8),
			} {
				t.Run(fmt.Sprint(n.Identity().Role, "/", name, "/", kind), func(t *testing.T) {
					s := n.Settings
					s.Dir = filepath.Join(t.TempDir(), "node")
					must(t, datadir.CopyTree(n.Settings.Dir, s.Dir))
					must(t, errors.Join(os.MkdirAll(filepath.Dir(s.Path(name)), 0o700), os.WriteFile(s.Path(name), damaged, 0o600)))
					if slices.Contains(irreplaceable, top) {
						opened, err := server.Open(s, servertest.Env())
						if err != nil {
							hasCode := crm.CodeOf(err) != crm.CodeInternal || auth.CodeOf(err) != ""
							if !hasCode || !strings.Contains(strings.ReplaceAll(err.Error(), s.Dir, ""), top) {
								t.Errorf("the error lacks the file's name or a code: %v", err)
							}
							return
						}
						must(t, opened.Close())
					}
					started := servertest.Start(t, s)
					must(t, started.Client.Diagnostics().Status(t.Context(), new(api.Status)))
					if name != "base.db" { // it is downloaded again
						servertest.Eventually(t, started.App().Ready)
						started.WantCount(t, "account", "", 1)
					}
				})
			}
		}
	}
}

func TestDamagedTokens_FailClosedAndAreReported(t *testing.T) {
	t.Parallel()
	hq := servertest.NewMaster(t)
	_, user := hq.AddUser(t, "sales", "hq")
	for i, name := range []string{"tokens.json", "admin.token"} {
		hq.Stop()
		must(t, os.Truncate(hq.Settings.Path(name), 9))
		hq.Restart(t)
		if err := user.Diagnostics().Status(t.Context(), new(api.Status)); !strings.Contains(fmt.Sprint(err), auth.CodeTokenUnknown) {
			t.Errorf("%s: an earlier token got %v, want it to be unknown", name, err)
		}
		if datadir.Missing(hq.Settings.Path(name + integrity.DamagedSuffix)) {
			t.Errorf("%s was not set aside", name)
		}
		hq.AwaitRecords(t, "review", i)
		hq.WantCount(t, "review", `code == "file_rebuilt"`, i+1)
		user = hq.Client
	}
}

func TestInit_ContinuesAfterInterruption(t *testing.T) {
	t.Parallel()
	o := server.InitOptions{Settings: servertest.Settings(t), Site: "hq"}
	initialize := func() error {
		_, err := server.Init(t.Context(), o, servertest.Env())
		return err
	}
	obstacle := o.Settings.Path(config.FileName)
	must(t, os.MkdirAll(obstacle, 0o700))
	if initialize() == nil {
		t.Fatal("init succeeded without saving the settings")
	}
	must(t, errors.Join(os.Remove(obstacle), initialize(), os.Remove(o.Settings.Path("node.json"))))
	if initialize() == nil {
		t.Fatal("init replaced the keys of a node that has lost node.json")
	}
}
