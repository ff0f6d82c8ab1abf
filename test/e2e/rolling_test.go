package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A roamingClient repeatedly creates an account and then updates it, at whichever node service discovery
// selects. It never retries by itself and the nodes assign the IDs, so a write that the client library
// applies twice shows up as a duplicate.
type roamingClient struct {
	name   string
	client *client.Client
	writes atomic.Int64 // acknowledged writes

	accounts        map[string]bool // acknowledged accounts by name; true if the update was acknowledged too
	failovers       int
	unknownOutcomes int
	errs            []error
	maxLatency      time.Duration
}

func (r *roamingClient) work(ctx context.Context, stop <-chan struct{}) {
	ticker := time.NewTicker(25 * time.Millisecond)
	defer ticker.Stop()
	for i := 0; ; i++ {
		select {
		case <-stop:
			return
		case <-ticker.C:
		}
		name, start := fmt.Sprintf("%s %d", r.name, i), time.Now()
		created, err := r.client.Records().Create(ctx, "account", api.Fields{"name": name}, 0)
		if r.recordResult(start, err) {
			start = time.Now()
			_, err = r.client.Records().Patch(ctx, "account", created.Item.ID, "", api.Fields{"description": "changed"}, 0)
			r.accounts[name] = r.recordResult(start, err)
		}
	}
}

func (r *roamingClient) recordResult(start time.Time, err error) (acknowledged bool) {
	switch r.maxLatency = max(r.maxLatency, time.Since(start)); {
	case err == nil:
		r.writes.Add(1)
	case crm.CodeOf(err) == api.CodeOutcomeUnknown:
		r.unknownOutcomes++
	default:
		r.errs = append(r.errs, err)
	}
	return err == nil
}

// countLostAndDuplicated counts the acknowledged writes that are missing or duplicated at a node.
func (r *roamingClient) countLostAndDuplicated(ctx context.Context, t *testing.T, conn *client.Client) (lost, duplicated int) {
	t.Helper()
	found := map[string][]string{}
	for it, err := range conn.Records().List(ctx, "account", client.Query{Limit: 500}) {
		must(t, err)
		found[it.Text("name")] = append(found[it.Text("name")], it.Text("description"))
	}
	for name, changed := range r.accounts {
		if len(found[name]) == 0 || changed && found[name][0] != "changed" {
			lost++
		}
		duplicated += max(0, len(found[name])-1)
	}
	return lost, duplicated
}

// A rollingCluster is a cluster whose nodes all run the binary through one symlink.
type rollingCluster struct {
	*Cluster
	nodes []*Process // indexed by node ID minus 1
	link  string
	cli   *Process
}

func newRollingCluster(ctx context.Context, t *testing.T) *rollingCluster {
	t.Helper()
	bin, err := sharedBinary()
	must(t, err)
	r := &rollingCluster{link: filepath.Join(t.TempDir(), "tradepost"), cli: &Process{Name: "admin", bin: bin}}
	r.install(t, bin)
	r.Cluster, err = NewCluster(ctx, r.link, t.TempDir(), 3, map[string][]string{"lisbon": {"iberia"}, "porto": {"iberia"}})
	t.Cleanup(func() {
		if err := r.Stop(); err != nil {
			t.Error(err)
		}
	})
	must(t, err)
	r.nodes = slices.Concat(r.Masters, r.Replicas)
	return r
}

func (r *rollingCluster) install(t *testing.T, binaryPath string) {
	t.Helper()
	must(t, os.Symlink(binaryPath, r.link+".new"))
	must(t, os.Rename(r.link+".new", r.link))
}

func (r *rollingCluster) runCLI(ctx context.Context, t *testing.T, command string) string {
	t.Helper()
	out, err := r.cli.run(ctx, command, adminArgs(r.Masters[0])...)
	must(t, err)
	return out
}

func (r *rollingCluster) wantError(ctx context.Context, t *testing.T, command, wantMessage string) {
	t.Helper()
	if _, err := r.cli.run(ctx, command, adminArgs(r.Masters[0])...); err == nil || !strings.Contains(err.Error(), wantMessage) {
		t.Errorf("%s: got error %v, want one that contains %q", command, err, wantMessage)
	}
}

// awaitConverged waits until every node has all edits, and returns an admin client for each.
func (r *rollingCluster) awaitConverged(ctx context.Context, t *testing.T) (clients []*client.Client) {
	t.Helper()
	for _, p := range r.nodes {
		conn, err := p.Client()
		must(t, err)
		clients = append(clients, conn)
		must(t, Await(ctx, "an empty outbox at "+p.Name, func() (bool, error) {
			var s api.Status
			err := conn.Diagnostics().Status(ctx, &s)
			return err == nil && (s.ReplicaStatus == nil || s.Outbox.Entries == 0), err
		}))
	}
	for _, conn := range clients {
		must(t, Await(ctx, "the leader's state at "+conn.BaseURL, func() (bool, error) {
			_, _, err := conn.Records().Page(ctx, "node", client.Query{ReadOptions: client.ReadOptions{Consistency: crm.Consistency{Level: crm.Leader}}})
			return err == nil, err
		}))
	}
	return clients
}

// startClients starts a roaming client at each node. The last client's token is valid only at its own
// node, so it has to wait for that node instead of failing over.
func (r *rollingCluster) startClients(ctx context.Context, t *testing.T) (roamingClients []*roamingClient, stop func()) {
	t.Helper()
	token := r.runCLI(ctx, t, "user service-account add shop --role admin")
	stopped := make(chan struct{})
	var wg sync.WaitGroup
	for i, conn := range r.awaitConverged(ctx, t) {
		roaming := &roamingClient{name: r.nodes[i].Name, client: conn, accounts: map[string]bool{}}
		if i < len(r.nodes)-1 {
			conn.Token = token
		}
		conn.Failover = &client.Failover{Refresh: time.Second, WaitTimeout: 2 * time.Minute, OnSwitch: func(string) { roaming.failovers++ }}
		roamingClients = append(roamingClients, roaming)
		wg.Go(func() { roaming.work(ctx, stopped) })
	}
	stop = sync.OnceFunc(func() { close(stopped); wg.Wait() })
	t.Cleanup(stop)
	return roamingClients, stop
}

func awaitWrites(ctx context.Context, t *testing.T, roamingClients []*roamingClient) {
	t.Helper()
	for _, roaming := range roamingClients {
		before := roaming.writes.Load()
		must(t, Await(ctx, "writes of "+roaming.name, func() (bool, error) { return roaming.writes.Load() > before+2, nil }))
	}
}

// TestRollingUpgrade_UnderLoad drains the first master, installs a new build, and restarts three masters
// and two branches with one command, while a client writes at each node.
func TestRollingUpgrade_UnderLoad(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	const release = "v99.0.0"
	r := newRollingCluster(ctx, t)
	newBinary, err := Build(ctx, t.TempDir(), "-ldflags=-s -w -X main.version="+release)
	must(t, err)
	roamingClients, stop := r.startClients(ctx, t)
	awaitWrites(ctx, t, roamingClients)

	r.runCLI(ctx, t, "node drain 1")
	must(t, Await(ctx, "another leader", func() (bool, error) {
		leader, err := r.Leader(ctx)
		return err == nil && leader != r.Masters[0], err
	}))
	r.wantError(ctx, t, "record list account", "this node is drained")
	r.runCLI(ctx, t, "node resume 1")

	r.install(t, os.DevNull)
	r.wantError(ctx, t, "node restart --all", "would not start")
	r.install(t, newBinary)
	t.Log("node restart --all\n" + r.runCLI(ctx, t, "node restart --all"))
	awaitWrites(ctx, t, roamingClients)
	stop()

	for i, client := range r.awaitConverged(ctx, t) {
		var s api.Status
		must(t, client.Diagnostics().Status(ctx, &s))
		roaming := roamingClients[i]
		lost, duplicated := roaming.countLostAndDuplicated(ctx, t, client)
		t.Logf("client of %-8s %4d writes acknowledged, %d lost, %d duplicated, %d failed, %d unanswered; "+
			"changed nodes %d times, longest write %v",
			roaming.name, roaming.writes.Load(), lost, duplicated, len(roaming.errs), roaming.unknownOutcomes,
			roaming.failovers, roaming.maxLatency.Round(time.Millisecond))
		// A client that is not scheduled during the whole lame-duck period may write to a closing connection, or
		// fail over to a node that does not have its record yet.
		toleratedNotFound := len(roaming.errs) == 1 && crm.CodeOf(roaming.errs[0]) == crm.CodeNotFound
		if lost+duplicated > 0 || len(roaming.errs) > 0 && !toleratedNotFound || roaming.unknownOutcomes > 1 || s.Version != release || r.nodes[i].hasExited() {
			t.Errorf("%s: upgrade did not complete cleanly: version %s, first errors: %v", roaming.name, s.Version, roaming.errs[:min(3, len(roaming.errs))])
		}
	}

	must(t, r.Masters[2].Stop())
	r.nodes = r.Masters[:2]
	r.awaitConverged(ctx, t)
	r.wantError(ctx, t, "node restart 2", "the quorum would be lost")
}
