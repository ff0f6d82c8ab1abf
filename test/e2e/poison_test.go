package e2e

import (
	"context"
	"encoding/json"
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

// A poison edit sets a record's name to one of these values. In the binary from buildPoisoned, a master
// that evaluates the first runs out of memory, which is unrecoverable. Evaluating the second never
// finishes.
const (
	poisonName  = "poison"
	endlessName = "endless"
)

// bugs lists the source replacements that buildPoisoned makes, by file. The evaluation timeout is
// shortened to speed up the test.
var bugs = map[string]struct{ original, replacement string }{
	"../../crm/decide/decide.go": {"	d := newDecider(v, m, env)\n", `	for _, op := range m.Ops {
		for _, c := range op.Cells {
			for env.Rev != crm.Pending && c.Value.Str() == "` + endlessName + `" {
			}
			if env.Rev != crm.Pending && c.Value.Str() == "` + poisonName + `" {
				panic(string(make([]byte, int64(1)<<46)))
			}
		}
	}
	d := newDecider(v, m, env)
`},
	"../../master/fsm/dryrun.go": {"dryRunTimeout = 30 * time.Second", "dryRunTimeout = 2 * time.Second"},
}

// buildPoisoned builds a binary that contains the bugs, using a source overlay.
func buildPoisoned(ctx context.Context, t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	replace := map[string]string{}
	for name, bug := range bugs {
		path, err := filepath.Abs(name)
		must(t, err)
		source := string(readFile(t, path))
		if strings.Count(source, bug.original) != 1 {
			t.Fatalf("%s no longer contains the code to replace exactly once: update bugs to match the source", path)
		}
		replace[path] = filepath.Join(dir, filepath.Base(name))
		must(t, os.WriteFile(replace[path], []byte(strings.Replace(source, bug.original, bug.replacement, 1)), 0o600))
	}
	list, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	must(t, err)
	overlay := filepath.Join(dir, "overlay.json")
	must(t, os.WriteFile(overlay, list, 0o600))
	bin, err := Build(ctx, dir, "-overlay", overlay)
	must(t, err)
	return bin
}

// supervise restarts each process whenever it exits, until ctx is done, and counts the exits.
func supervise(ctx context.Context, t *testing.T, list []*Process) (crashes *atomic.Int64, wait func()) {
	var wg sync.WaitGroup
	crashes = new(atomic.Int64)
	for _, p := range list {
		wg.Go(func() {
			for {
				select {
				case <-ctx.Done():
					return
				case <-p.exited:
				}
				crashes.Add(1)
				if err := p.Start(); err != nil {
					t.Errorf("start %s: %v", p.Name, err)
					return
				}
			}
		})
	}
	return crashes, wg.Wait
}

// TestPoison queues edits that crash or hang every master that evaluates them, at the front and in the
// middle of a branch's outbox. All other edits must be committed. Each poison edit must be rejected once
// and appear at the branch with its values, and the masters must be able to restart afterward.
func TestPoison(t *testing.T) {
	bin := buildPoisoned(t.Context(), t) // compiling takes minutes with a cold cache, so it is outside the timeout
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	const edits, masters = 24, 3
	poisonEdits := map[int]string{0: poisonName, edits / 3: endlessName, edits / 2: poisonName}
	c, err := NewCluster(ctx, bin, t.TempDir(), masters, map[string][]string{"lisbon": {"iberia"}})
	t.Cleanup(func() {
		if err := c.Stop(); err != nil {
			t.Error(err)
		}
	})
	must(t, err)
	branch, err := c.Replicas[0].Client()
	must(t, err)
	_, err = branch.Records().Create(ctx, "account", api.Fields{"name": "before", "territory": "iberia"}, client.Wait(20*time.Second))
	must(t, err)
	for _, p := range c.Masters {
		must(t, p.Kill())
	}
	for i := range edits {
		name := fmt.Sprint("edit ", i)
		if poisonEdits[i] != "" {
			name = poisonEdits[i]
		}
		_, err := branch.Records().Create(ctx, "account", api.Fields{"name": name, "territory": "iberia"}, 0)
		must(t, err)
	}
	for _, p := range c.Masters {
		must(t, p.Start())
	}

	start := time.Now()
	superviseCtx, stop := context.WithCancel(ctx)
	crashes, wait := supervise(superviseCtx, t, c.Masters)
	err = Await(ctx, "the outbox to drain", func() (bool, error) {
		out, err := branch.Diagnostics().Outbox(ctx)
		return err == nil && len(out) == 0, err
	})
	took := time.Since(start)
	stop()
	wait()
	must(t, err)
	// Each master detects a poison edit independently, but one detection is enough.
	if n, maxCrashes := int(crashes.Load()), 2*masters*len(poisonEdits); n < 2*len(poisonEdits) || n > maxCrashes {
		t.Errorf("masters died %d times, want %d to %d", n, 2*len(poisonEdits), maxCrashes)
	}
	t.Logf("%d edits, of which %d crash a master: processed after %v and %d master crashes",
		edits, len(poisonEdits), took.Round(time.Millisecond), crashes.Load())

	for _, p := range c.Masters { // restart the masters, so that they replay the Raft log
		if !p.hasExited() {
			must(t, p.Kill())
		}
		must(t, p.Start())
	}
	for _, p := range c.Masters {
		must(t, p.AwaitReady(ctx))
	}
	wantPoisonRejected(ctx, t, branch, edits, len(poisonEdits))
	head := headOf(ctx, t, c)
	for _, p := range c.Masters {
		m, err := p.Client()
		must(t, err)
		must(t, awaitRev(ctx, m, head))
		wantPoisonRejected(ctx, t, m, edits, len(poisonEdits))
	}
	must(t, c.Stop())
	compareDigests(t, c)
}

// wantPoisonRejected checks that a node has every edit except the poison ones, and one rejection for each
// of those.
func wantPoisonRejected(ctx context.Context, t *testing.T, conn *client.Client, edits, poisonCount int) {
	t.Helper()
	found := 0
	for item, err := range conn.Records().List(ctx, "account", client.Query{Limit: 1000}) {
		must(t, err)
		var name string
		must(t, json.Unmarshal(item.Fields["name"], &name))
		if name == poisonName || name == endlessName {
			t.Error("a poison edit was applied")
		}
		if strings.HasPrefix(name, "edit ") {
			found++
		}
	}
	if found != edits-poisonCount {
		t.Errorf("got %d accounts, want %d", found, edits-poisonCount)
	}
	list, err := conn.Reviews().Page(ctx, client.ReviewQuery{})
	must(t, err)
	if len(list.Items) != poisonCount {
		t.Errorf("got %d review items, want %d", len(list.Items), poisonCount)
	}
	quotedNames := []string{`"` + poisonName + `"`, `"` + endlessName + `"`}
	for _, a := range list.Items {
		isPoisonEdit := len(a.Ops) == 1 && slices.Contains(quotedNames, string(a.Ops[0].Fields["name"]))
		if a.Kind != "rejected" || a.Code != crm.CodePoison || !isPoisonEdit {
			t.Errorf("unexpected review item: %+v", a)
		}
	}
}
