package e2e

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/test/faultnet"
)

// faultScripts are run on the link between a branch and its master during writes, each after the branch
// has recovered from the previous one. A reset follows each black hole, because the branch would otherwise
// need three missed heartbeats to detect it.
var faultScripts = []struct {
	script string
	// effect counts what the fault does. If it is set, the fault lasts until the count rises, because a slow
	// machine may send nothing within a fixed time.
	effect func(faultnet.Counts) int64
}{
	{"at 0s * up truncate 1kB", truncations},
	{"at 0s * down truncate 1kB", truncations},
	{"at 0s * up blackhole", func(n faultnet.Counts) int64 { return n.Up.Discarded }},
	{"at 0s * down blackhole", func(n faultnet.Counts) int64 { return n.Down.Discarded }}, // edits are committed, but the branch gets no confirmation
	{"at 0s * delay 20ms 1s \n at 0s * jitter 20ms 1s \n at 0s * loss 10% 1s \n at 500ms * reset", nil},
	{"at 0s * cut 500ms", nil},
	{"at 0s * rate 20kB 1s \n at 500ms * reset", nil},
}

func truncations(n faultnet.Counts) int64 { return int64(n.Truncated) }

// TestUnreliableLink runs a branch over a link that truncates, resets, drops and stalls its sessions in
// the middle of frames. Every edit must be committed exactly once.
func TestUnreliableLink(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	pid := os.Getpid()
	host := fmt.Sprintf("127.77.%d.%d", pid>>8&0xff, pid&0xff|1) // a loopback address unique to this test
	proxy, err := faultnet.Open(faultnet.Config{Listen: host + ":7500", Target: host + ":7400", Seed: 1})
	must(t, err)
	defer func() { must(t, proxy.Close()) }()
	c := startAt(ctx, t, 1, func(name string) (Location, error) {
		if name == "m1" {
			return Location{Host: host, Prefix: []string{"env", "TRADEPOST_ADVERTISE_SYNC=" + proxy.Addr()}}, nil
		}
		return Location{}, nil
	})
	const workers = 2
	b := newBranch(ctx, t, c.Replicas[0], workers)
	run := func(text string) {
		script, err := faultnet.ParseScript(text)
		must(t, err)
		must(t, script.Run(ctx, map[string]*faultnet.Proxy{"wan": proxy}))
	}
	for _, f := range faultScripts {
		// A black hole affects only an open session, and an empty outbox does not prove that there is one.
		// An edit that began after the last reset does, once it is committed.
		b.awaitEdits(ctx, t, workers+1)
		b.awaitCommitted(ctx, t)
		before := proxy.Counts()
		run(f.script)
		if f.effect != nil {
			must(t, Await(ctx, "the effect of "+f.script, func() (bool, error) { return f.effect(proxy.Counts()) > f.effect(before), nil }))
			run("at 0s * heal \n at 0s * reset")
		}
	}
	b.stop()
	verify(ctx, t, c, b.writer, 0)
	n := proxy.Counts()
	if n.Truncated < 2 || n.Resets < 2 || n.Up.Discarded == 0 || n.Down.Discarded == 0 {
		t.Errorf("the proxy injected too few faults: %+v", n)
	}
	t.Logf("%+v", n)
}
