package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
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
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/test/testport"
)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

var testEnv = config.Env{Logger: slog.New(slog.DiscardHandler), Version: "v1-test"}

// A testNode is a node that runs until stop is called.
type testNode struct {
	*Node
	api  *client.Client
	stop func()
}

func startNode(t *testing.T, s config.Settings) *testNode {
	t.Helper()
	return startNodeWithEnv(t, s, testEnv)
}

func startNodeWithEnv(t *testing.T, s config.Settings, env config.Env) *testNode {
	t.Helper()
	n, err := Open(s, env)
	must(t, err)
	token, err := n.AdminToken()
	must(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- errors.Join(n.Run(ctx), n.Close()) }()
	r := &testNode{Node: n, api: &client.Client{BaseURL: "http://" + n.HTTPAddr(), Token: token}}
	var stopped bool
	r.stop = func() {
		if cancel(); !stopped {
			stopped = true
			must(t, <-done)
		}
	}
	t.Cleanup(r.stop)
	return r
}

// eventually polls until fn returns nil, and fails the test after a minute.
func eventually(t *testing.T, fn func() error) {
	t.Helper()
	tick, limit := time.NewTicker(20*time.Millisecond), time.After(time.Minute)
	defer tick.Stop()
	for {
		err := fn()
		if err == nil {
			return
		}
		select {
		case <-tick.C:
		case <-limit:
			t.Fatal(err)
		}
	}
}

func newTestSettings(t *testing.T, dir string) config.Settings {
	t.Helper()
	s := config.Default()
	s.Dir = dir
	s.Listen = config.Addresses{HTTP: testport.Reserve(t), Sync: testport.Reserve(t), Raft: testport.Reserve(t)}
	return s
}

// newPair starts a master and a replica that is connected to it.
func newPair(t *testing.T) (master, replica *testNode) {
	t.Helper()
	ctx := t.Context()
	masterSettings := newTestSettings(t, filepath.Join(t.TempDir(), "hq"))
	_, err := Init(ctx, InitOptions{Settings: masterSettings, Site: "hq"}, testEnv)
	must(t, err)
	master = startNode(t, masterSettings)
	eventually(t, func() error {
		_, err := master.api.Territories().Add(ctx, "iberia", "Iberia", 0)
		return err
	})
	lisbon := api.NewSite{
		Name:         "lisbon",
		Territories:  []string{"iberia"},
		SiteSettings: api.SiteSettings{HomeTerritory: new("iberia")},
	}
	_, err = master.api.Sites().Add(ctx, lisbon, 0)
	must(t, err)
	token, err := master.api.JoinTokens().Create(ctx, "lisbon", "replica", time.Hour)
	must(t, err)
	replicaSettings := newTestSettings(t, filepath.Join(t.TempDir(), "lisbon"))
	_, err = Join(ctx, replicaSettings, auth.RoleReplica, token.Token, testEnv)
	must(t, err)
	replica = startNode(t, replicaSettings)
	eventually(t, func() error {
		_, err := replica.api.Records().Create(ctx, "account", api.Fields{"name": "Acme"}, 0)
		return err
	})
	eventually(t, func() error {
		var s api.Status
		if err := replica.api.Diagnostics().Status(ctx, &s); err != nil || !s.Connected || s.Outbox.Entries > 0 || s.Verified == 0 {
			return errors.Join(err, fmt.Errorf("the replica's edit is not committed and verified: %+v", s))
		}
		if err := master.api.Diagnostics().Status(ctx, &s); err != nil || !s.Ready {
			return errors.Join(err, errors.New("the cluster is still bootstrapping"))
		}
		return nil
	})
	return master, replica
}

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
	replica.stop()
	master.stop()
	t.Run("CheckDir", func(t *testing.T) { testCheckDir(t, master.settings.Dir, replica.settings.Dir) })
	t.Run("CheckDirDetectsTampering", func(t *testing.T) { testTamperedAuditLog(t, replica.settings.Dir) })
	t.Run("WrongFiles", func(t *testing.T) { testWrongFiles(t, master.settings, replica.settings) })
}

// testAuditHeads checks that each node has an audit log and that the other node learns its tree head.
func testAuditHeads(t *testing.T, master, replica *testNode) {
	eventually(t, func() error {
		if _, err := replica.replica.AnnounceAuditHead(t.Context()); err != nil {
			return err
		}
		return errors.Join(checkAuditHead(t, master, replica), checkAuditHead(t, replica, master))
	})
}

// checkAuditHead returns an error if observer does not have a tree head of other's audit log.
func checkAuditHead(t *testing.T, observer, other *testNode) error {
	nodes, _, err := observer.api.Records().Page(t.Context(), "node", client.Query{Filter: `role == "` + string(other.id.Role) + `"`})
	if err != nil || len(nodes.Items) != 1 || nodes.Items[0].Text("audit_head") == "" {
		return errors.Join(err, fmt.Errorf("the %s has no tree head of the %s's audit log", observer.id.Role, other.id.Role))
	}
	h, err := audit.ParseHead(nodes.Items[0].Text("audit_head"))
	if err == nil && (h.Size == 0 || h.Size > other.audit.Head().Size) {
		t.Errorf("the %s received tree head %s, but the %s has %s", observer.id.Role, h, other.id.Role, other.audit.Head())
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
	found, err := CheckDir(t.Context(), dir, t.TempDir())
	if err != nil || len(found) != 1 || found[0].Kind != "audit" {
		t.Errorf("CheckDir = %+v, %v, want one audit finding", found, err)
	}
	must(t, os.WriteFile(path, original, 0o600))
}

// lintMetrics scrapes a node, lints its metrics, and checks that the named ones are present.
func lintMetrics(t *testing.T, n *testNode, names ...string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), "GET", n.api.BaseURL+"/metrics", nil)
	must(t, err)
	req.Header.Set("Authorization", "Bearer "+n.api.Token)
	resp, err := http.DefaultClient.Do(req)
	must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(t, err)
	problems, err := promlint.New(strings.NewReader(string(body))).Lint()
	must(t, err)
	for _, p := range problems {
		t.Errorf("%s: %s: %s", n.id.Role, p.Metric, p.Text)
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
			t.Errorf("%s: %s lacks the prefix tradepost_", n.id.Role, name)
		}
	}
	names = append(names, "tradepost_build_info", "tradepost_http_request_duration_seconds",
		"tradepost_query_duration_seconds", "tradepost_write_ack_duration_seconds",
		"tradepost_store_commit_duration_seconds", "tradepost_replication_applied_index")
	for _, name := range names {
		if !slices.Contains(exported, name) {
			t.Errorf("%s: metric %s is missing", n.id.Role, name)
		}
	}
}

func testStatus(t *testing.T, master, replica *testNode) {
	var m, r api.Status
	must(t, master.api.Diagnostics().Status(t.Context(), &m))
	must(t, replica.api.Diagnostics().Status(t.Context(), &r))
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
func testNodes(t *testing.T, replica *testNode) {
	list, err := replica.api.Nodes().List(t.Context())
	must(t, err)
	if len(list) != 2 ||
		list[0].Self || list[0].LastSeenSeconds == nil || *list[0].LastSeenSeconds > 60 || list[0].Since != nil ||
		!list[1].Self || list[1].RTTMillis != 0 || list[1].LastSeenSeconds != nil {
		t.Errorf("got nodes %+v, want the recently seen master and the replica itself", list)
	}
}

// testUnauthorized checks that an authentication error says what is wrong with the token.
func testUnauthorized(t *testing.T, n *testNode) {
	for token, want := range map[string]string{
		"":                              auth.CodeTokenMissing,
		"nonsense":                      auth.CodeTokenMalformed,
		"tp_" + strings.Repeat("A", 43): auth.CodeTokenUnknown,
	} {
		api := &client.Client{BaseURL: n.api.BaseURL, Token: token}
		_, err := api.Nodes().List(t.Context())
		e, ok := errors.AsType[*crm.Error](err)
		if !ok || e.Code != crm.CodeUnauthorized || e.Item != want {
			t.Errorf("token %q: got %v, want unauthorized with item %s", token, err, want)
		}
	}
}

func testCheckDir(t *testing.T, master, replica string) {
	for _, dir := range []string{master, replica} {
		found, err := CheckDir(t.Context(), dir, t.TempDir())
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
	found, err := CheckDir(t.Context(), other, t.TempDir())
	if err != nil || !slices.ContainsFunc(found, func(f api.Finding) bool { return f.Kind == "base/live" && f.Item == "iberia" }) {
		t.Errorf("territory not granted to the site: got %v, %v, want a base/live finding for iberia", found, err)
	}
	for _, name := range []string{"base.db", "journal.db"} {
		incompleteDir := cloneDir(t, replica)
		must(t, os.Remove(filepath.Join(incompleteDir, name)))
		if _, err := CheckDir(t.Context(), incompleteDir, t.TempDir()); crm.CodeOf(err) != crm.CodeCorrupt || !strings.Contains(err.Error(), name) {
			t.Errorf("%s missing: got %v, want a corrupt error that names the file", name, err)
		}
		truncatedDir := cloneDir(t, replica)
		must(t, os.Truncate(filepath.Join(truncatedDir, name), 20_000))
		if _, err := CheckDir(t.Context(), truncatedDir, t.TempDir()); crm.CodeOf(err) != crm.CodeCorrupt {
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
			n, err := Open(s, testEnv)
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
