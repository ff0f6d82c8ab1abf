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
type roamer struct {
	name   string
	client *client.Client
	writes atomic.Int64 // acknowledged writes

	made    map[string]bool // acknowledged accounts by name; true if the update was acknowledged too
	moves   int
	unknown int
	failed  []error
	longest time.Duration
}

func (r *roamer) work(ctx context.Context, stop <-chan struct{}) {
	pace := time.NewTicker(25 * time.Millisecond)
	defer pace.Stop()
	for i := 0; ; i++ {
		select {
		case <-stop:
			return
		case <-pace.C:
		}
		name, start := fmt.Sprintf("%s %d", r.name, i), time.Now()
		made, err := r.client.Create(ctx, "account", api.Fields{"name": name}, 0)
		if r.note(start, err) {
			start = time.Now()
			_, err = r.client.Patch(ctx, "account", made.Item.ID, "", api.Fields{"description": "changed"}, 0)
			r.made[name] = r.note(start, err)
		}
	}
}

func (r *roamer) note(start time.Time, err error) (acknowledged bool) {
	switch r.longest = max(r.longest, time.Since(start)); {
	case err == nil:
		r.writes.Add(1)
	case crm.CodeOf(err) == api.CodeOutcomeUnknown:
		r.unknown++
	default:
		r.failed = append(r.failed, err)
	}
	return err == nil
}

// audit counts the acknowledged writes that are missing or duplicated at a node.
func (r *roamer) audit(ctx context.Context, t *testing.T, at *client.Client) (lost, doubled int) {
	t.Helper()
	found := map[string][]string{}
	for it, err := range at.List(ctx, "account", client.Query{Limit: 500}) {
		must(t, err)
		found[it.Text("name")] = append(found[it.Text("name")], it.Text("description"))
	}
	for name, changed := range r.made {
		if len(found[name]) == 0 || changed && found[name][0] != "changed" {
			lost++
		}
		doubled += max(0, len(found[name])-1)
	}
	return lost, doubled
}

// A rollingCluster is a cluster whose nodes all run the binary through one symlink.
type rollingRig struct {
	*Cluster
	nodes []*Process // indexed by node ID minus 1
	link  string
	cli   *Process
}

func newRollingRig(ctx context.Context, t *testing.T) *rollingRig {
	t.Helper()
	bin, err := built()
	must(t, err)
	r := &rollingRig{link: filepath.Join(t.TempDir(), "tradepost"), cli: &Process{Name: "admin", bin: bin}}
	r.install(t, bin)
	r.Cluster, err = NewCluster(ctx, r.link, t.TempDir(), 3, map[string][]string{"lisbon": {"iberia"}, "porto": {"iberia"}})
	t.Cleanup(func() {
		if err := r.Stop(); err != nil {
			t.Error(err)
		}
	})
	must(t, err)
	r.nodes = slices.Concat(r.Masters, r.Replicas)
	for i, p := range r.nodes {
		r.do(ctx, t, fmt.Sprintf("node set %d --url http://%s", i+1, p.http))
	}
	return r
}

func (r *rollingRig) install(t *testing.T, program string) {
	t.Helper()
	must(t, os.Symlink(program, r.link+".new"))
	must(t, os.Rename(r.link+".new", r.link))
}

func (r *rollingRig) do(ctx context.Context, t *testing.T, command string) string {
	t.Helper()
	out, err := r.cli.run(ctx, command, at(r.Masters[0])...)
	must(t, err)
	return out
}

func (r *rollingRig) refuses(ctx context.Context, t *testing.T, command, why string) {
	t.Helper()
	if _, err := r.cli.run(ctx, command, at(r.Masters[0])...); err == nil || !strings.Contains(err.Error(), why) {
		t.Errorf("%s: %v, want %q", command, err, why)
	}
}

// awaitConverged waits until every node has all edits, and returns an admin client for each.
func (r *rollingRig) level(ctx context.Context, t *testing.T) (clients []*client.Client) {
	t.Helper()
	for _, p := range r.nodes {
		conn, err := p.Client()
		must(t, err)
		clients = append(clients, conn)
		must(t, Await(ctx, "an empty outbox at "+p.Name, func() (bool, error) {
			var s api.Status
			err := conn.Status(ctx, &s)
			return err == nil && (s.ReplicaStatus == nil || s.Outbox.Entries == 0), err
		}))
	}
	for _, conn := range clients {
		must(t, Await(ctx, "the leader's state at "+conn.BaseURL, func() (bool, error) {
			_, _, err := conn.Page(ctx, "node", client.Query{Asked: client.Asked{Demand: crm.Demand{Level: crm.Leader}}})
			return err == nil, err
		}))
	}
	return clients
}

// load starts a roaming client at each node. The last client's token is valid only at its own node, so it
// has to wait for that node instead of failing over.
func (r *rollingRig) load(ctx context.Context, t *testing.T) (roamers []*roamer, stop func()) {
	t.Helper()
	token := r.do(ctx, t, "user service-account add shop --role admin")
	stopped := make(chan struct{})
	var working sync.WaitGroup
	for i, conn := range r.level(ctx, t) {
		m := &roamer{name: r.nodes[i].Name, client: conn, made: map[string]bool{}}
		if i < len(r.nodes)-1 {
			conn.Token = token
		}
		conn.Failover = &client.Failover{Refresh: time.Second, Patience: 2 * time.Minute, Moved: func(string) { m.moves++ }}
		roamers = append(roamers, m)
		working.Go(func() { m.work(ctx, stopped) })
	}
	stop = sync.OnceFunc(func() { close(stopped); working.Wait() })
	t.Cleanup(stop)
	return roamers, stop
}

func awaitRoamers(ctx context.Context, t *testing.T, roamers []*roamer) {
	t.Helper()
	for _, m := range roamers {
		had := m.writes.Load()
		must(t, Await(ctx, "writes of "+m.name, func() (bool, error) { return m.writes.Load() > had+2, nil }))
	}
}

// TestRollingUpgrade_UnderLoad drains the first master, installs a new build, and restarts three masters
// and two branches with one command, while a client writes at each node.
func TestRollingUpgrade_UnderLoad(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	const release = "v99.0.0"
	r := newRollingRig(ctx, t)
	next, err := Build(ctx, t.TempDir(), "-ldflags=-s -w -X main.version="+release)
	must(t, err)
	roamers, stop := r.load(ctx, t)
	awaitRoamers(ctx, t, roamers)

	r.do(ctx, t, "node drain 1")
	must(t, Await(ctx, "another leader", func() (bool, error) {
		leader, err := r.Leader(ctx)
		return err == nil && leader != r.Masters[0], err
	}))
	r.refuses(ctx, t, "record list account", "this node is drained")
	r.do(ctx, t, "node resume 1")

	r.install(t, os.DevNull)
	r.refuses(ctx, t, "node restart --all", "would not start")
	r.install(t, next)
	t.Log("node restart --all\n" + r.do(ctx, t, "node restart --all"))
	awaitRoamers(ctx, t, roamers)
	stop()

	for i, client := range r.level(ctx, t) {
		var s api.Status
		must(t, client.Status(ctx, &s))
		m := roamers[i]
		lost, doubled := m.audit(ctx, t, client)
		t.Logf("client of %-8s %4d writes acknowledged, %d lost, %d duplicated, %d failed, %d unanswered; changed nodes %d times, longest write %v",
			m.name, m.writes.Load(), lost, doubled, len(m.failed), m.unknown, m.moves, m.longest.Round(time.Millisecond))
		// A client that is not scheduled during the whole lame-duck period may write to a closing connection, or
		// fail over to a node that does not have its record yet.
		early := len(m.failed) == 1 && crm.CodeOf(m.failed[0]) == crm.CodeNotFound
		if lost+doubled > 0 || len(m.failed) > 0 && !early || m.unknown > 1 || s.Version != release || r.nodes[i].hasExited() {
			t.Errorf("%s runs %s; first errors: %v", m.name, s.Version, m.failed[:min(3, len(m.failed))])
		}
	}

	must(t, r.Masters[2].Stop())
	r.nodes = r.Masters[:2]
	r.level(ctx, t)
	r.refuses(ctx, t, "node restart 2", "the quorum would be lost")
}
