package processtest

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/httpapi"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// branchCircle is the commit of the first working whole, whose nodes speak
// version 1 of the protocol.
const branchCircle = "c35aedb"

// buildOld builds the program of a commit from the history of this repository.
func buildOld(ctx context.Context, t *testing.T, commit string) string {
	t.Helper()
	source, archive := t.TempDir(), filepath.Join(t.TempDir(), "source.tar")
	out, err := exec.CommandContext(ctx, "git", "-C", "..", "archive", "--output", archive, commit).CombinedOutput()
	if err != nil {
		t.Skipf("the history that holds %s is not here: %v: %s", commit, err, strings.TrimSpace(string(out)))
	}
	must(t, tool(ctx, "tar", "-xf", archive, "-C", source))
	bin, err := Build(ctx, t.TempDir(), "-C", source)
	must(t, err)
	return bin
}

// TestUpgrade_FromTheBranchCircle starts a cluster of the program of then and
// replaces it by today's, node by node, each with the directory that it has, while
// clerks edit at two branches. One branch is replaced between the masters, the other
// last, with a full outbox, while too few masters run to decide. In the end all speak
// the newest version, every edit is there once, and the branches write invoices, which
// the program of then did not know.
func TestUpgrade_FromTheBranchCircle(t *testing.T) {
	t.Parallel()
	old := buildOld(t.Context(), t, branchCircle)
	today, err := built()
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	c, err := NewCluster(ctx, old, t.TempDir(), 3, map[string][]string{"lisbon": {"iberia"}, "porto": {"iberia"}})
	t.Cleanup(func() {
		if err := c.Stop(); err != nil {
			t.Error(err)
		}
	})
	must(t, err)
	early, late := newBranch(ctx, t, c.Replicas[0], 1), newBranch(ctx, t, c.Replicas[1], 1)
	// The clerks work all through long waits, and must leave the processors to other tests.
	early.paced.Store(true)
	late.paced.Store(true)
	upgrade := func(p *Process) {
		t.Helper()
		must(t, p.Stop())
		p.bin = today
		_, err := p.run(ctx, "check", "--dir", p.Dir)
		must(t, err)
		must(t, p.Start())
		must(t, p.AwaitReady(ctx))
	}
	for _, p := range []*Process{c.Masters[0], early.process, c.Masters[1], c.Masters[2]} {
		upgrade(p)
		for _, b := range []*branch{early, late} {
			b.awaitEdits(ctx, t, 30)
			b.awaitDecided(ctx, t)
		}
	}
	awaitLevel(ctx, t, c.Masters, syncproto.MaxVersion)
	awaitTold(ctx, t, c.Masters[0], "lisbon")
	late.awaitEdits(ctx, t, 30)
	late.awaitDecided(ctx, t) // it cannot read what the stock catalogue has today
	if failed := late.failed(); failed > 0 {
		t.Errorf("%d edits failed at a branch while only other nodes were replaced", failed)
	}
	for _, p := range c.Masters[1:] {
		must(t, p.Stop())
	}
	late.awaitEdits(ctx, t, 100)
	upgrade(late.process)
	for _, p := range c.Masters[1:] {
		must(t, p.Start())
	}
	bills(ctx, t, early.process)
	for _, b := range []*branch{early, late} {
		b.awaitEdits(ctx, t, 30)
		b.stop()
		settle(ctx, t, c, b.writer)
		t.Logf("%s: %d edits acknowledged of %d tried", b.process.Name, b.count(), b.tried)
	}
	must(t, c.Stop())
	compareDigests(t, c)
}

// bills writes an invoice at a branch, whose total follows from its line.
func bills(ctx context.Context, t *testing.T, p *Process) {
	t.Helper()
	client, err := p.Client()
	must(t, err)
	must(t, Await(ctx, "invoices at "+p.Name, func() (bool, error) {
		_, _, err := client.Page(ctx, "payment", httpapi.Query{}) // the last that is added
		return err == nil, nil
	}))
	create := func(entity string, fields httpapi.Fields) string {
		t.Helper()
		made, err := client.Create(ctx, entity, fields, 0)
		must(t, err)
		return made.Item.ID
	}
	account := create("account", httpapi.Fields{"name": "Acme"})
	invoice := create("invoice", httpapi.Fields{"account": account, "invoice_date": "2026-01-05"})
	create("invoice_line", httpapi.Fields{"invoice": invoice, "quantity": "3", "unit_price": "4 EUR"})
	must(t, Await(ctx, "the invoice's total at "+p.Name, func() (bool, error) {
		got, _, err := client.Get(ctx, "invoice", invoice, httpapi.Asked{})
		return strings.Contains(string(got.Fields["total"]), "12.00"), err
	}))
}

// failed returns how many edits were not acknowledged.
func (w *writer) failed() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.tried - len(w.acked)
}

// awaitTold waits until a master knows which version the replica of a site speaks.
func awaitTold(ctx context.Context, t *testing.T, at *Process, site string) {
	t.Helper()
	client, err := at.Client()
	must(t, err)
	must(t, Await(ctx, "the version of the node at "+site, func() (bool, error) {
		nodes, err := client.Nodes(ctx)
		return slices.ContainsFunc(nodes, func(n httpapi.NodeText) bool { return n.Site == site && n.Protocol == syncproto.MaxVersion }), err
	}))
}

// awaitLevel waits until the masters' log has activated a version of the protocol.
func awaitLevel(ctx context.Context, t *testing.T, masters []*Process, level uint16) {
	t.Helper()
	for _, p := range masters {
		client, err := p.Client()
		must(t, err)
		must(t, Await(ctx, fmt.Sprintf("version %d at %s", level, p.Name), func() (bool, error) {
			var s master.Status
			err := client.Status(ctx, &s)
			return s.Level == level, err
		}))
	}
}
