package e2e

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

var (
	replicaKills = flag.Int("replica-kills", 5, "how often to kill the replica")
	leaderKills  = flag.Int("leader-kills", 3, "how often to kill the leader")
)

// A writer continuously sends edits to one node and records which were acknowledged. Each edit creates an
// activity and increments a contact's counter in one mutation, so a lost or duplicated edit is visible in
// two places.
type writer struct {
	paced bool // pause after every edit

	client  *client.Client
	name    string
	account string
	contact string
	wait    client.Wait

	mu       sync.Mutex
	acked    map[string]bool
	attempts int
}

// run makes edits until ctx is done. Their keys start with keyPrefix.
func (w *writer) run(ctx context.Context, keyPrefix string) {
	for i := 0; ctx.Err() == nil; i++ {
		key := fmt.Sprintf("%s-%d", keyPrefix, i)
		_, err := w.client.Records().Mutate(ctx, w.edit(key), w.wait)
		w.mu.Lock()
		w.attempts++
		if err == nil {
			w.acked[key] = true
		}
		w.mu.Unlock()
		if err != nil || w.paced {
			w.pause(ctx)
		}
	}
}

// pause waits briefly, to avoid retrying a dead node in a tight loop.
func (w *writer) pause(ctx context.Context) {
	t := time.NewTimer(20 * time.Millisecond)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
}

// noteIntent is the intent that the server gives a writer's mutations.
const noteIntent = "mutation"

func (w *writer) edit(key string) api.MutationRequest {
	raw := func(v any) json.RawMessage { b, _ := json.Marshal(v); return b }
	return api.MutationRequest{Ops: []crm.OpJSON{
		{Op: "create", Entity: "activity", Fields: map[string]json.RawMessage{
			"external_id": raw(key),
			"kind":        raw("note"),
			"subject":     raw("written by " + w.name),
			"at":          raw("2026-11-21T09:00:00Z"),
			"account":     raw(w.account),
		}},
		{Op: "counter-add", Entity: "contact", Record: w.contact, Fields: map[string]json.RawMessage{"points": raw(1)}},
	}}
}

func (w *writer) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.acked)
}

func newCluster(t *testing.T, masters int) (context.Context, *Cluster) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Duration(90+8*(*replicaKills+*leaderKills))*time.Second)
	t.Cleanup(cancel)
	return ctx, startCluster(ctx, t, t.TempDir(), masters, map[string][]string{"lisbon": {"iberia"}})
}

func newWriter(ctx context.Context, t *testing.T, node *Process, name string, wait client.Wait) *writer {
	t.Helper()
	c, err := node.Client()
	if err != nil {
		t.Fatal(err)
	}
	a, err := c.Records().Create(ctx, "account", api.Fields{"name": name, "territory": "iberia"}, client.Wait(20*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	p, err := c.Records().Create(ctx, "contact", api.Fields{"last_name": name, "account": a.Item.ID}, client.Wait(20*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	return &writer{client: c, name: name, account: a.Item.ID, contact: p.Item.ID, wait: wait, acked: map[string]bool{}}
}

// TestKill_Replica repeatedly kills a branch during a write loop. No acknowledged edit may be lost.
func TestKill_Replica(t *testing.T) {
	ctx, c := newCluster(t, 1)
	branch := c.Replicas[0]
	w := newWriter(ctx, t, branch, "branch", 0)
	loopCtx, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for i := range 4 {
		wg.Go(func() { w.run(loopCtx, fmt.Sprintf("worker%d", i)) })
	}
	for i := range *replicaKills {
		want := w.count() + 20 + rand.IntN(60)
		must(t, Await(ctx, "acknowledged edits", func() (bool, error) { return w.count() >= want, nil }))
		must(t, branch.Kill())
		must(t, branch.Start())
		must(t, branch.AwaitReady(ctx))
		if (i+1)%10 == 0 {
			t.Logf("%d kills, %d edits acknowledged", i+1, w.count())
		}
	}
	stop()
	wg.Wait()
	verify(ctx, t, c, w, *replicaKills)
}

// TestKill_Leader kills the leader while a branch's edits are being committed.
func TestKill_Leader(t *testing.T) {
	ctx, c := newCluster(t, 3)
	w := newWriter(ctx, t, c.Replicas[0], "through", client.Wait(30*time.Second))
	loopCtx, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { w.run(loopCtx, "worker") })
	for i := range *leaderKills {
		want := w.count() + 30
		must(t, Await(ctx, "committed edits", func() (bool, error) { return w.count() >= want, nil }))
		leader, err := c.Leader(ctx)
		must(t, err)
		must(t, leader.Kill())
		if _, err := c.Leader(ctx); err != nil {
			t.Fatal(err)
		}
		must(t, leader.Start())
		must(t, leader.AwaitReady(ctx))
		if (i+1)%10 == 0 {
			t.Logf("%d kills, %d edits committed", i+1, w.count())
		}
	}
	stop()
	wg.Wait()
	verify(ctx, t, c, w, *leaderKills)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// verify waits until the branch has shipped all edits, and then compares every node with the acknowledged
// edits.
func verify(ctx context.Context, t *testing.T, c *Cluster, w *writer, kills int) {
	t.Helper()
	converge(ctx, t, c, w)
	must(t, c.Stop())
	compareDigests(t, c)
	t.Logf("%d kills: %d edits acknowledged of %d tried, 0 lost, 0 applied twice, digests equal", kills, w.count(), w.attempts)
}

// converge waits until every node has all edits, and checks each node.
func converge(ctx context.Context, t *testing.T, c *Cluster, w *writer) {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, convergeTimeout)
	defer cancel()
	must(t, Await(ctx, "the outbox to drain", func() (bool, error) {
		out, err := w.client.Diagnostics().Outbox(ctx)
		return err == nil && len(out) == 0, err
	}))
	head := headOf(ctx, t, c)
	for _, p := range slices.Concat(c.Masters, c.Replicas) {
		client, err := p.Client()
		must(t, err)
		must(t, awaitRev(ctx, client, head))
		checkNode(ctx, t, p.Name, client, w)
	}
}

// headOf returns the highest revision on any node. The leader's may be lower: it reports a revision only
// once that is in its own file, and by then a follower may have written it and sent it to a replica.
func headOf(ctx context.Context, t *testing.T, c *Cluster) (head crm.Rev) {
	t.Helper()
	must(t, c.awaitNodeReports(ctx))
	for _, p := range slices.Concat(c.Masters, c.Replicas) {
		client, err := p.Client()
		must(t, err)
		var s struct{ Revision, Cursor crm.Rev }
		must(t, client.Diagnostics().Status(ctx, &s))
		head = max(head, s.Revision, s.Cursor)
	}
	return head
}

func awaitRev(ctx context.Context, conn *client.Client, head crm.Rev) error {
	return Await(ctx, "the latest revision", func() (bool, error) {
		var s struct{ Revision, Cursor crm.Rev }
		err := conn.Diagnostics().Status(ctx, &s)
		return err == nil && max(s.Cursor, s.Revision) >= head && (s.Cursor == 0 || s.Cursor >= head), err
	})
}

func checkNode(ctx context.Context, t *testing.T, name string, conn *client.Client, w *writer) {
	t.Helper()
	found := map[string]int{}
	for item, err := range conn.Records().List(ctx, "activity", client.Query{Filter: fmt.Sprintf("account == %q", w.account), Limit: 1000}) {
		must(t, err)
		var key string
		must(t, json.Unmarshal(item.Fields["external_id"], &key))
		found[key]++
	}
	for key := range maps.Keys(w.acked) {
		if found[key] != 1 {
			t.Errorf("%s: acknowledged edit %s exists %d times", name, key, found[key])
		}
	}
	contact, _, err := conn.Records().Get(ctx, "contact", w.contact, client.ReadOptions{})
	must(t, err)
	points, err := strconv.Atoi(string(contact.Fields["points"]))
	must(t, err)
	if points != len(found) {
		t.Errorf("%s: %d activities, but the counter is %d: an edit was applied twice or partially", name, len(found), points)
	}
	findings, err := conn.Diagnostics().Check(ctx)
	must(t, err)
	for _, f := range findings {
		t.Errorf("%s: check: %s %s: %s", name, f.Kind, f.Item, f.Message)
	}
}

// compareDigests reads the stopped nodes' files and checks that every territory has the same digest as on
// the first master. Nodes stop one at a time and may update their own node records until then, so those
// records are ignored if two nodes stopped at different revisions.
func compareDigests(t *testing.T, c *Cluster) {
	t.Helper()
	want := digestsOf(t, filepath.Join(c.Masters[0].Dir, "master.db"))
	compare := func(p *Process, file string, minTerritories int) {
		got := digestsOf(t, filepath.Join(p.Dir, file))
		if len(got.byTerritory) < minTerritories {
			t.Errorf("%s: got %d territories, want at least %d", p.Name, len(got.byTerritory), minTerritories)
		}
		for territory, d := range got.byTerritory {
			onlyNodeRecordsDiffer := territory == crm.Shared && got.rev != want.rev && got.withoutNodes == want.withoutNodes
			if d != want.byTerritory[territory] && !onlyNodeRecordsDiffer {
				t.Errorf("%s at rev %d: territory %d has digest %x, but %s at rev %d has %x",
					p.Name, got.rev, territory, d, c.Masters[0].Name, want.rev, want.byTerritory[territory])
			}
		}
	}
	for _, p := range c.Masters[1:] {
		compare(p, "master.db", len(want.byTerritory))
	}
	for _, p := range c.Replicas {
		compare(p, "base.db", 2)
	}
}

type digests struct {
	rev          crm.Rev
	byTerritory  map[crm.TerritoryID]store.Digest
	withoutNodes store.Digest // digest of the shared territory, excluding node records
}

func digestsOf(t *testing.T, path string) digests {
	t.Helper()
	db, err := store.Open(path, store.Options{ReadOnly: true})
	must(t, err)
	defer db.Close()
	out := digests{byTerritory: map[crm.TerritoryID]store.Digest{}}
	must(t, db.View(func(tx *store.Tx) error {
		for territory := range tx.Territories() {
			out.byTerritory[territory], err = tx.Digest(territory)
			must(t, err)
		}
		var shared []byte
		for _, e := range tx.Schema().Entities {
			for rec, err := range tx.Scan(e.ID) {
				if must(t, err); rec.Territory == crm.Shared && e.ID != crm.EntityNode {
					shared = crm.AppendRecord(append(shared, rec.ID[:]...), rec)
				}
			}
		}
		out.withoutNodes = sha256.Sum256(shared)
		out.rev, err = tx.Rev()
		return err
	}))
	return out
}
