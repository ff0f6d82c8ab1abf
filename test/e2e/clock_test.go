package e2e

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
)

// buildWithSkewedClock builds a binary whose clock is offset by the duration in the file that the
// BAD_CLOCK environment variable names. The product has no such option, so the build overlays main.go.
func buildWithSkewedClock(ctx context.Context, t *testing.T) string {
	t.Helper()
	const clock = "Now: time.Now,"
	path, err := filepath.Abs("../../cmd/tradepost/main.go")
	must(t, err)
	source, err := os.ReadFile(path)
	must(t, err)
	if n := strings.Count(string(source), clock); n != 1 {
		t.Fatalf("%s contains %q %d times, want 1: update this test to match the source", path, clock, n)
	}
	dir := t.TempDir()
	patchedPath := filepath.Join(dir, "main.go")
	must(t, os.WriteFile(patchedPath, []byte(strings.Replace(string(source), clock,
		`Now: func() time.Time {
			text, err := os.ReadFile(os.Getenv("BAD_CLOCK"))
			if err != nil {
				panic(err)
			}
			off, err := time.ParseDuration(string(text))
			if err != nil {
				panic(err)
			}
			return time.Now().Add(off).Round(0)
		},`, 1)), 0o600))
	list, err := json.Marshal(map[string]map[string]string{"Replace": {path: patchedPath}})
	must(t, err)
	overlay := filepath.Join(dir, "overlay.json")
	must(t, os.WriteFile(overlay, list, 0o600))
	bin, err := Build(ctx, dir, "-overlay", overlay)
	must(t, err)
	return bin
}

// TestClockSkew skews the clocks of two running branches by 4 minutes in opposite directions. Both change
// the same field while the master is down. The later change in master time must win regardless of the
// local clocks, and the earlier one must be kept as a conflict. Each branch must report its clock offset.
// With a larger one, it would take the master's time.
// The cluster is created three hours in the past, so that its certificates are valid on every clock.
func TestClockSkew(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	bin := buildWithSkewedClock(ctx, t)
	clockDir, offsets := t.TempDir(), map[string]time.Duration{"m1": 0, "r-lisbon": 4 * time.Minute, "r-madrid": -4 * time.Minute}
	setClock := func(name string, offset time.Duration) {
		file := filepath.Join(clockDir, name)
		must(t, os.WriteFile(file+".new", []byte(offset.String()), 0o600))
		must(t, os.Rename(file+".new", file))
	}
	c, err := NewClusterAt(ctx, bin, t.TempDir(), 1, map[string][]string{"lisbon": {"iberia"}, "madrid": {"iberia"}}, func(name string) (Location, error) {
		setClock(name, -3*time.Hour)
		return Location{Prefix: []string{"env", "BAD_CLOCK=" + filepath.Join(clockDir, name)}}, nil
	})
	t.Cleanup(func() {
		if err := c.Stop(); err != nil {
			t.Error(err)
		}
	})
	must(t, err)
	fast, slow := c.replica(t, "r-lisbon"), c.replica(t, "r-madrid")
	editOrders := map[string][2]*Process{"the fast clock first": {fast, slow}, "the slow clock first": {slow, fast}}
	contacts := map[string]string{}
	w := newWriter(ctx, t, fast, "branch", client.Wait(20*time.Second))
	for name := range editOrders {
		created, err := w.client.Records().Create(ctx, "contact", api.Fields{"last_name": name, "account": w.account}, client.Wait(20*time.Second))
		must(t, err)
		contacts[name] = created.Item.ID
	}
	for _, p := range c.Replicas {
		awaitContacts(ctx, t, p, contacts)
	}

	for name, offset := range offsets {
		setClock(name, offset)
	}
	must(t, c.Masters[0].Kill())
	for i, title := range []string{"earlier", "later"} {
		for name, order := range editOrders {
			conn, err := order[i].Client()
			must(t, err)
			_, err = conn.Records().Patch(ctx, "contact", contacts[name], "", api.Fields{"title": title}, 0)
			must(t, err)
		}
		writtenAt := time.Now()
		must(t, Await(ctx, "the gap between the edits", func() (bool, error) { // longer than the error of an offset estimate, which is half a round trip
			return time.Since(writtenAt) > 2*time.Second, nil
		}))
	}
	must(t, c.Masters[0].Start())
	must(t, c.Masters[0].AwaitReady(ctx))

	for _, p := range c.Replicas {
		conn, err := p.Client()
		must(t, err)
		must(t, Await(ctx, p.Name+" to have its edits committed", func() (bool, error) {
			out, err := conn.Diagnostics().Outbox(ctx)
			return err == nil && len(out) == 0, err
		}))
		var s struct {
			Offset float64 `json:"offset_ms"`
		}
		must(t, conn.Diagnostics().Status(ctx, &s))
		reportedOffset := time.Duration(s.Offset * float64(time.Millisecond))
		if estimateError := reportedOffset + offsets[p.Name]; estimateError.Abs() > time.Second {
			t.Errorf("%s reports that the master's clock is ahead by %v, but its own clock is ahead by %v", p.Name, reportedOffset, offsets[p.Name])
		}
	}
	head := headOf(ctx, t, c)
	for _, p := range append(c.Masters, c.Replicas...) {
		conn, err := p.Client()
		must(t, err)
		must(t, awaitRev(ctx, conn, head))
		for name, id := range contacts {
			it, _, err := conn.Records().Get(ctx, "contact", id, client.ReadOptions{})
			must(t, err)
			if got := string(it.Fields["title"]); got != `"later"` {
				t.Errorf("%s, %s: got title %s, want the later value", p.Name, name, got)
			}
			reviews, err := conn.Reviews().Page(ctx, client.ReviewQuery{Record: id})
			must(t, err)
			if len(reviews.Items) != 1 || string(reviews.Items[0].Lost.Value) != `"earlier"` {
				t.Errorf("%s, %s: the earlier title is not kept as one conflict: %+v", p.Name, name, reviews.Items)
			}
		}
	}
	must(t, c.Stop())
	compareDigests(t, c)
}

func (c *Cluster) replica(t *testing.T, name string) *Process {
	t.Helper()
	for _, p := range c.Replicas {
		if p.Name == name {
			return p
		}
	}
	t.Fatalf("there is no replica %s", name)
	return nil
}

func awaitContacts(ctx context.Context, t *testing.T, p *Process, contacts map[string]string) {
	t.Helper()
	conn, err := p.Client()
	must(t, err)
	for name, id := range contacts {
		must(t, Await(ctx, p.Name+" to hold the contact of "+name, func() (bool, error) {
			_, _, err := conn.Records().Get(ctx, "contact", id, client.ReadOptions{})
			return err == nil, err
		}))
	}
}
