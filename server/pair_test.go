package server_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/integrity"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// newPair starts a master, and a replica that has created the account Acme and verified its state.
func newPair(t *testing.T, options ...servertest.Option) (master, replica *servertest.Node) {
	t.Helper()
	master, replica = servertest.NewPair(t, options...)
	replica.Create(t, "account", api.Fields{"name": "Acme"})
	servertest.Eventually(t, func() error {
		if s := replica.Replica().Status(); s.Outbox.Entries > 0 || s.VerifiedRev == 0 {
			return fmt.Errorf("the replica's edit is not committed and verified: %+v", s)
		}
		return nil
	})
	return master, replica
}

// withIdleQueue saves CPU time in a test that awaits no queued job and lets much virtual time pass.
func withIdleQueue(_ *config.Settings, env *config.Env) { env.QueuePollInterval = time.Minute }

func TestPair(t *testing.T) {
	t.Parallel()
	master, replica := newPair(t)
	t.Run("Metrics", func(t *testing.T) {
		lintMetrics(t, master, "tradepost_raft_is_leader", "tradepost_raft_commit_duration_seconds",
			"tradepost_replication_sessions", "tradepost_review_items_open", "tradepost_store_size_bytes")
		lintMetrics(t, replica, "tradepost_outbox_depth", "tradepost_outbox_oldest_age_seconds",
			"tradepost_replication_lag_seconds", "tradepost_replication_lag_entries",
			"tradepost_write_visible_seconds", "tradepost_wan_rtt_seconds", "tradepost_state_hash_mismatch_total")
	})
	t.Run("Status", func(t *testing.T) { testStatus(t, master, replica) })
	t.Run("Nodes", func(t *testing.T) { testNodes(t, replica) })
	t.Run("Unauthorized", func(t *testing.T) { testUnauthorized(t, replica) })
	t.Run("AuditHeads", func(t *testing.T) { testAuditHeads(t, master, replica) })
	replica.Stop()
	master.Stop()
	t.Run("CheckDir", func(t *testing.T) { testCheckDir(t, master.Settings.Dir, replica.Settings.Dir) })
	t.Run("CheckDirDetectsTampering", func(t *testing.T) { testTamperedAuditLog(t, replica.Settings.Dir) })
	t.Run("WrongFiles", func(t *testing.T) { testWrongFiles(t, master.Settings, replica.Settings) })
}

// testAuditHeads checks that each node has an audit log and that the other node learns its tree head.
func testAuditHeads(t *testing.T, master, replica *servertest.Node) {
	servertest.Eventually(t, func() error {
		if _, err := replica.Replica().AnnounceAuditHead(t.Context()); err != nil {
			return err
		}
		return errors.Join(checkAuditHead(t, master, replica), checkAuditHead(t, replica, master))
	})
}

// checkAuditHead returns an error if observer does not have a tree head of other's audit log.
func checkAuditHead(t *testing.T, observer, other *servertest.Node) error {
	nodes, _, err := observer.Client.Records().Page(t.Context(), "node", client.Query{Filter: `role == "` + string(other.Identity().Role) + `"`})
	if err != nil || len(nodes.Items) != 1 || nodes.Items[0].Text("audit_head") == "" {
		return errors.Join(err, fmt.Errorf("the %s has no tree head of the %s's audit log", observer.Identity().Role, other.Identity().Role))
	}
	h, err := audit.ParseHead(nodes.Items[0].Text("audit_head"))
	if err == nil && (h.Size == 0 || h.Size > other.App().Env().Audit.Head().Size) {
		t.Errorf("the %s received tree head %s, but the %s has %s", observer.Identity().Role, h, other.Identity().Role, other.App().Env().Audit.Head())
	}
	return err
}

// testTamperedAuditLog checks that CheckDir detects a modified byte in the audit log.
func testTamperedAuditLog(t *testing.T, dir string) {
	path := filepath.Join(dir, "audit", "0000000000000000.log")
	original, err := os.ReadFile(path)
	must(t, err)
	forged := slices.Clone(original)
	forged[len(forged)/2] ^= 1
	must(t, os.WriteFile(path, forged, 0o600))
	found, err := integrity.CheckDir(t.Context(), dir, t.TempDir())
	if err != nil || len(found) != 1 || found[0].Kind != "audit" {
		t.Errorf("CheckDir = %+v, %v, want one audit finding", found, err)
	}
	must(t, os.WriteFile(path, original, 0o600))
}

// lintMetrics scrapes a node, lints its metrics, and checks that the named ones are present.
func lintMetrics(t *testing.T, n *servertest.Node, names ...string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), "GET", n.Client.BaseURL+"/metrics", nil)
	must(t, err)
	req.Header.Set("Authorization", "Bearer "+n.Client.Token)
	resp, err := http.DefaultClient.Do(req)
	must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(t, err)
	problems, err := promlint.New(strings.NewReader(string(body))).Lint()
	must(t, err)
	for _, p := range problems {
		t.Errorf("%s: %s: %s", n.Identity().Role, p.Metric, p.Text)
	}
	var exported []string
	for line := range strings.Lines(string(body)) {
		name, ok := strings.CutPrefix(line, "# TYPE ")
		if !ok {
			continue
		}
		name, _, _ = strings.Cut(name, " ")
		exported = append(exported, name)
		if !strings.HasPrefix(name, "tradepost_") && !strings.HasPrefix(name, "go_") && !strings.HasPrefix(name, "process_") {
			t.Errorf("%s: %s lacks the prefix tradepost_", n.Identity().Role, name)
		}
	}
	names = append(names, "tradepost_build_info", "tradepost_http_request_duration_seconds",
		"tradepost_query_duration_seconds", "tradepost_write_ack_duration_seconds",
		"tradepost_store_commit_duration_seconds", "tradepost_replication_applied_index")
	for _, name := range names {
		if !slices.Contains(exported, name) {
			t.Errorf("%s: metric %s is missing", n.Identity().Role, name)
		}
	}
}

func testStatus(t *testing.T, master, replica *servertest.Node) {
	var m, r api.Status
	must(t, master.Client.Diagnostics().Status(t.Context(), &m))
	must(t, replica.Client.Diagnostics().Status(t.Context(), &r))
	if m.Role != "master" || m.ReplicaStatus != nil || !m.Ready || !m.IsLeader || m.Store.Bytes == 0 || m.Version != "v1-test" {
		t.Errorf("unexpected master status: %+v", m)
	}
	identified := r.Role == "replica" && r.Site == "lisbon" && r.Cluster == m.Cluster
	if !identified || r.MasterStatus != nil || !r.Ready || r.Seq == 0 || r.CommittedSeq == 0 || r.Cursor == 0 {
		t.Errorf("unexpected replica status: %+v", r)
	}
}

// testNodes checks that, without gossip, a replica lists its upstream master and itself, and leaves
// unknown values empty.
func testNodes(t *testing.T, replica *servertest.Node) {
	list, err := replica.Client.Nodes().List(t.Context())
	must(t, err)
	if len(list) != 2 ||
		list[0].Self || list[0].LastSeenSeconds == nil || *list[0].LastSeenSeconds > 60 || list[0].Since != nil ||
		!list[1].Self || list[1].RTTMillis != 0 || list[1].LastSeenSeconds != nil {
		t.Errorf("got nodes %+v, want the recently seen master and the replica itself", list)
	}
}

// testUnauthorized checks that an authentication error says what is wrong with the token.
func testUnauthorized(t *testing.T, n *servertest.Node) {
	for token, want := range map[string]string{
		"":                              auth.CodeTokenMissing,
		"nonsense":                      auth.CodeTokenMalformed,
		"tp_" + strings.Repeat("A", 43): auth.CodeTokenUnknown,
	} {
		api := &client.Client{BaseURL: n.Client.BaseURL, Token: token}
		_, err := api.Nodes().List(t.Context())
		e, ok := errors.AsType[*crm.Error](err)
		if !ok || e.Code != crm.CodeUnauthorized || e.Item != want {
			t.Errorf("token %q: got %v, want unauthorized with item %s", token, err, want)
		}
	}
}

func testCheckDir(t *testing.T, master, replica string) {
	for _, dir := range []string{master, replica} {
		found, err := integrity.CheckDir(t.Context(), dir, t.TempDir())
		if err != nil || len(found) > 0 {
			t.Errorf("CheckDir(%s) = %v, %v, want no findings", dir, found, err)
		}
	}
	before := fileSizes(t, replica)
	// The site name in node.json determines which territories the node may hold. A check of the store alone
	// would miss a mismatch.
	other := cloneDir(t, replica)
	id := mustIdentity(t, replica)
	wrongSite := datadir.Identity{Cluster: id.Cluster, Role: auth.RoleReplica, Site: "hq", Node: id.Node}
	must(t, datadir.WriteIdentity(other, wrongSite))
	found, err := integrity.CheckDir(t.Context(), other, t.TempDir())
	if err != nil || !slices.ContainsFunc(found, func(f api.Finding) bool { return f.Kind == "base/live" && f.Item == "iberia" }) {
		t.Errorf("territory not granted to the site: got %v, %v, want a base/live finding for iberia", found, err)
	}
	for _, name := range []string{"base.db", "journal.db"} {
		incompleteDir := cloneDir(t, replica)
		must(t, os.Remove(filepath.Join(incompleteDir, name)))
		if _, err := integrity.CheckDir(t.Context(), incompleteDir, t.TempDir()); crm.CodeOf(err) != crm.CodeCorrupt || !strings.Contains(err.Error(), name) {
			t.Errorf("%s missing: got %v, want a corrupt error that names the file", name, err)
		}
		truncatedDir := cloneDir(t, replica)
		must(t, os.Truncate(filepath.Join(truncatedDir, name), 20_000))
		if _, err := integrity.CheckDir(t.Context(), truncatedDir, t.TempDir()); crm.CodeOf(err) != crm.CodeCorrupt {
			t.Errorf("%s truncated: got %v, want corrupt", name, err)
		}
		if after := fileSizes(t, truncatedDir); after[name] != 20_000 {
			t.Errorf("CheckDir modified %s", name)
		}
	}
	if after := fileSizes(t, replica); len(after) != len(before) || after["base.db"] != before["base.db"] {
		t.Errorf("CheckDir modified files: got sizes %v, want %v", after, before)
	}
}

// testWrongFiles checks that Open rejects a directory with inconsistent files.
func testWrongFiles(t *testing.T, master, replica config.Settings) {
	for name, c := range map[string]struct {
		base config.Settings
		edit func(dir string) error
		code crm.Code
		want string
	}{
		"IdentityOfOtherNode": {replica, func(dir string) error {
			id := mustIdentity(t, dir)
			id.Node = 77
			return datadir.WriteIdentity(dir, id)
		}, crm.CodeInvalid, "files of two nodes"},
		"IdentityWithoutRole": {replica, func(dir string) error {
			return os.WriteFile(filepath.Join(dir, "node.json"), []byte(`{"format":2,"cluster":"c","site":"s","node":1}`), 0o600)
		}, crm.CodeCorrupt, "neither master nor replica"},
		"IdentityTruncated": {replica, func(dir string) error {
			return os.Truncate(filepath.Join(dir, "node.json"), 10)
		}, crm.CodeCorrupt, "restore it from your saved copy"},
		"FormatZero": {replica, func(dir string) error {
			return os.WriteFile(filepath.Join(dir, "node.json"), []byte(`{"format":0}`), 0o600)
		}, crm.CodeCorrupt, "format 0 does not exist"},
	} {
		t.Run(name, func(t *testing.T) {
			s := c.base
			s.Dir = cloneDir(t, s.Dir)
			must(t, c.edit(s.Dir))
			before := fileSizes(t, s.Dir)
			n, err := server.Open(s, servertest.Env())
			if err == nil {
				must(t, n.Close())
			}
			if crm.CodeOf(err) != c.code || !strings.Contains(err.Error(), c.want) {
				t.Fatalf("got %v, want %q [%s]", err, c.want, c.code)
			}
			if after := fileSizes(t, s.Dir); len(after) != len(before) {
				t.Errorf("Open failed but created files: %v", after)
			}
		})
	}
}

func mustIdentity(t *testing.T, dir string) datadir.Identity {
	t.Helper()
	id, err := datadir.ReadIdentity(dir)
	must(t, err)
	return id
}

func cloneDir(t *testing.T, dir string) string {
	t.Helper()
	to := filepath.Join(t.TempDir(), "clone")
	must(t, os.CopyFS(to, os.DirFS(dir)))
	for _, name := range []string{"node.key", "ca.key", "tokens.json", "admin.token"} { // CopyFS does not preserve modes
		if path := filepath.Join(to, name); !datadir.Missing(path) {
			must(t, os.Chmod(path, 0o600))
		}
	}
	return to
}

// fileSizes returns the sizes of a directory's files.
func fileSizes(t *testing.T, dir string) map[string]int64 {
	t.Helper()
	out := map[string]int64{}
	must(t, filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			name, _ := filepath.Rel(dir, path)
			out[name] = info.Size()
		}
		return err
	}))
	return out
}
