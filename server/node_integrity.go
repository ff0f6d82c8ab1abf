package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/server/integrity"
	"github.com/tradepost-crm/tradepost/store"
)

// check verifies the store and, if that is intact, the encrypted values in it.
func (n *Node) check(ctx context.Context) ([]api.Finding, error) {
	findings, err := n.checkStore(ctx)
	if err != nil || len(findings) > 0 {
		return findings, err
	}
	unreadable, err := n.keyChecker.findings(ctx)
	damage, contentErr := n.blobs.Check(ctx)
	return append(append(findings, unreadable...), integrity.ContentFindings(damage)...), errors.Join(err, contentErr)
}

func (n *Node) checkStore(ctx context.Context) ([]api.Finding, error) {
	if n.master != nil {
		findings, err := n.master.Check(ctx)
		return integrity.MasterFindings(findings), err
	}
	findings, err := n.replica.Check(ctx)
	return integrity.ReplicaFindings(findings), err
}

func (n *Node) verifyAudit() (audit.VerifyResult, string, error) {
	return integrity.VerifyAudit(n.settings.Dir, n.ca, audit.VerifyOptions{})
}

// scrubbers returns the loops that scrub the node's files.
func (n *Node) scrubbers() (loops []func(context.Context) error) {
	scrub := integrity.NewScrubbers(n.settings, n.env.ScrubRound, n.registry, n.log())
	loops = append(loops, scrub.Blobs(n.blobs))
	if n.master != nil {
		return append(loops, scrub.Database("master", n.master.Scrub, n.master.FileStats))
	}
	journalStats := func() store.Stats { journal, _ := n.replica.FileStats(); return journal }
	baseStats := func() store.Stats { _, base := n.replica.FileStats(); return base }
	return append(loops,
		scrub.Database("journal", n.replica.ScrubJournal, journalStats),
		scrub.Database("base", n.replica.ScrubBase, baseStats))
}

// reportRebuiltFiles raises an alert for each rebuilt file, once the node can commit it.
func reportRebuiltFiles(ctx context.Context, n *Node) error {
	for _, message := range n.rebuiltFiles {
		for n.app.Ready() != nil {
			if !concurrency.Sleep(ctx, 250*time.Millisecond) {
				return nil
			}
		}
		n.app.RaiseAlert(integrity.CodeFileRebuilt, fmt.Sprintf("at node %d (%s), %s", n.id.Node, n.id.Site, message))
	}
	return nil
}
