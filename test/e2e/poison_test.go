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

// A poisonous edit gives a record one of these names. In the binary of
// buildPoisoned a master that judges the one runs out of memory, from which no
// program recovers, and the other is judged without end.
const (
	poisonName  = "poison"
	endlessName = "endless"
)

// bugs are what buildPoisoned replaces, by file. A master need not wait as long for
// a decision as in earnest.
var bugs = map[string]struct{ sound, spoiled string }{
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
	"../../master/rehearsal.go": {"judgeLimit = 30 * time.Second", "judgeLimit = 2 * time.Second"},
}

// buildPoisoned builds a binary with the bugs, by an overlay of the source.
func buildPoisoned(ctx context.Context, t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	replace := map[string]string{}
	for name, bug := range bugs {
		path, err := filepath.Abs(name)
		must(t, err)
		source := string(readFile(t, path))
		if strings.Count(source, bug.sound) != 1 {
			t.Fatalf("%s does not read as it did: put the bug where the code went", path)
		}
		replace[path] = filepath.Join(dir, filepath.Base(name))
		must(t, os.WriteFile(replace[path], []byte(strings.Replace(source, bug.sound, bug.spoiled, 1)), 0o600))
	}
	list, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	must(t, err)
	overlay := filepath.Join(dir, "overlay.json")
	must(t, os.WriteFile(overlay, list, 0o600))
	bin, err := Build(ctx, dir, "-overlay", overlay)
	must(t, err)
	return bin
}

// supervise starts each process again whenever it ends by itself, until ctx
// ends, and counts how often.
func supervise(ctx context.Context, t *testing.T, list []*Process) (deaths *atomic.Int64, wait func()) {
	var wg sync.WaitGroup
	deaths = new(atomic.Int64)
	for _, p := range list {
		wg.Go(func() {
			for {
				select {
				case <-ctx.Done():
					return
				case <-p.exited:
				}
				deaths.Add(1)
				if err := p.Start(); err != nil {
					t.Errorf("start %s: %v", p.Name, err)
					return
				}
			}
		})
	}
	return deaths, wg.Wait
}

// TestPoison: edits that end the process of every master that judges them, or are
// judged without end, at the head and in the middle of a branch's queue. All others are decided, each
// poisonous one is rejected once and shown at the branch with its values, and the
// masters can be started again afterwards.
func TestPoison(t *testing.T) {
	bin := buildPoisoned(t.Context(), t) // compiling takes minutes with a cold cache, so it is outside the timeout
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	const edits, masters = 24, 3
	poisonous := map[int]string{0: poisonName, edits / 3: endlessName, edits / 2: poisonName}
	c, err := NewCluster(ctx, bin, t.TempDir(), masters, map[string][]string{"lisbon": {"iberia"}})
	t.Cleanup(func() {
		if err := c.Stop(); err != nil {
			t.Error(err)
		}
	})
	must(t, err)
	branch, err := c.Replicas[0].Client()
	must(t, err)
	_, err = branch.Create(ctx, "account", api.Fields{"name": "before", "territory": "iberia"}, client.Wait(20*time.Second))
	must(t, err)
	for _, p := range c.Masters {
		must(t, p.Kill())
	}
	for i := range edits {
		name := fmt.Sprint("edit ", i)
		if poisonous[i] != "" {
			name = poisonous[i]
		}
		_, err := branch.Create(ctx, "account", api.Fields{"name": name, "territory": "iberia"}, 0)
		must(t, err)
	}
	for _, p := range c.Masters {
		must(t, p.Start())
	}

	start := time.Now()
	supervision, stop := context.WithCancel(ctx)
	deaths, wait := supervise(supervision, t, c.Masters)
	err = Await(ctx, "the outbox to drain", func() (bool, error) {
		out, err := branch.Outbox(ctx)
		return err == nil && len(out) == 0, err
	})
	took := time.Since(start)
	stop()
	wait()
	must(t, err)
	// Each master finds out by itself, but one that knows is enough.
	if n, most := int(deaths.Load()), 2*masters*len(poisonous); n < 2*len(poisonous) || n > most {
		t.Errorf("masters died %d times, want %d to %d", n, 2*len(poisonous), most)
	}
	t.Logf("%d edits, of which %d end a master: decided after %v and %d deaths of masters", edits, len(poisonous), took.Round(time.Millisecond), deaths.Load())

	for _, p := range c.Masters { // they replay the log
		if !p.hasExited() {
			must(t, p.Kill())
		}
		must(t, p.Start())
	}
	for _, p := range c.Masters {
		must(t, p.AwaitReady(ctx))
	}
	wantPoison(ctx, t, branch, edits, len(poisonous))
	head := headOf(ctx, t, c)
	for _, p := range c.Masters {
		m, err := p.Client()
		must(t, err)
		must(t, awaitRev(ctx, m, head))
		wantPoison(ctx, t, m, edits, len(poisonous))
	}
	must(t, c.Stop())
	compareDigests(t, c)
}

// wantPoison wants every edit but the poisonous ones at a node, and of those one
// rejection each.
func wantPoison(ctx context.Context, t *testing.T, at *client.Client, edits, poison int) {
	t.Helper()
	found := 0
	for item, err := range at.List(ctx, "account", client.Query{Limit: 1000}) {
		must(t, err)
		var name string
		must(t, json.Unmarshal(item.Fields["name"], &name))
		if name == poisonName || name == endlessName {
			t.Error("a poisonous edit took effect")
		}
		if strings.HasPrefix(name, "edit ") {
			found++
		}
	}
	if found != edits-poison {
		t.Errorf("%d accounts, want %d", found, edits-poison)
	}
	list, err := at.Attention(ctx, client.Watch{})
	must(t, err)
	if len(list.Items) != poison {
		t.Errorf("%d entries on the attention list, want %d", len(list.Items), poison)
	}
	for _, a := range list.Items {
		if a.Kind != "rejected" || a.Code != crm.CodePoison || len(a.Ops) != 1 || !slices.Contains([]string{`"` + poisonName + `"`, `"` + endlessName + `"`}, string(a.Ops[0].Fields["name"])) {
			t.Errorf("on the attention list: %+v", a)
		}
	}
}
