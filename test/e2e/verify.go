package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A Result summarizes the outcome of the workers' edits.
type Result struct {
	Acked             int      // edits that were acknowledged
	AppliedWithoutAck int      // edits that were applied although the response was lost
	Retried           int      // edits that were not applied and were retried
	Violations        []string // invariant violations
}

// Verify waits until all edits are committed and replicated, or ctx is done, and compares each node with
// the workers' tallies. All nodes must be ready and all workers must have finished.
func (r *CrashRun) Verify(ctx context.Context) (Result, error) {
	var result Result
	for _, c := range r.workers {
		result.Acked, result.AppliedWithoutAck, result.Retried = result.Acked+c.acked, result.AppliedWithoutAck+c.appliedWithoutAck, result.Retried+c.retried
		result.Violations = append(result.Violations, c.violations...)
	}
	for _, p := range r.Replicas {
		if err := r.verifyOutbox(ctx, p, &result); err != nil {
			return result, err
		}
	}
	if err := r.Cluster.awaitNodeReports(ctx); err != nil {
		return result, err
	}
	head, err := r.head(ctx)
	if err != nil {
		return result, err
	}
	for _, p := range r.targets() {
		if err := r.verifyNode(ctx, p, head, &result); err != nil {
			return result, fmt.Errorf("compare %s: %w", p.Name, err)
		}
	}
	return result, nil
}

func (result *Result) addViolation(format string, args ...any) {
	result.Violations = append(result.Violations, fmt.Sprintf(format, args...))
}

// verifyOutbox waits until the replica's edits are committed, and checks that the replica assigned exactly
// one sequence number to each of its workers' edits.
func (r *CrashRun) verifyOutbox(ctx context.Context, p *Target, result *Result) error {
	c, err := p.Client()
	if err != nil {
		return err
	}
	var s struct {
		Node         crm.NodeID
		Seq          crm.Seq
		CommittedSeq crm.Seq `json:"committed_seq"`
		Outbox       struct{ Entries int }
	}
	waitCtx, cancel := context.WithTimeout(ctx, convergeTimeout)
	defer cancel()
	err = Await(waitCtx, p.Name+" to have its edits committed", func() (bool, error) {
		err := c.Diagnostics().Status(waitCtx, &s)
		return err == nil && s.Outbox.Entries == 0 && s.CommittedSeq == s.Seq, err
	})
	if err != nil {
		result.addViolation("%s: %d of %d edits are uncommitted: %v", p.Name, s.Seq-s.CommittedSeq, s.Seq, err)
	}
	editCount := 0
	for _, c := range r.workers {
		if c.target == p {
			editCount += int(c.tally.Done)
		}
	}
	reported, err := countSelfEdits(ctx, c, s.Node, r.initialSeq[p], s.Seq)
	if err != nil {
		return err
	}
	if assigned := int(s.Seq-r.initialSeq[p]) - reported; assigned != editCount {
		result.addViolation("%s: its workers made %d edits, but it assigned %d sequence numbers", p.Name, editCount, assigned)
	}
	return ctx.Err()
}

// countSelfEdits counts the edits in (after, last] that the node made to its own record. The node makes
// them in the background, so some may be newer than last.
func countSelfEdits(ctx context.Context, c *client.Client, n crm.NodeID, after, last crm.Seq) (int, error) {
	nodes, err := c.Nodes().List(ctx)
	if err != nil {
		return 0, err
	}
	i := slices.IndexFunc(nodes, func(t api.Node) bool { return t.Node == n })
	if i < 0 {
		return 0, fmt.Errorf("node %d is missing from its own node list", n)
	}
	history, err := c.Records().History(ctx, "node", nodes[i].ID)
	edits := map[crm.Seq]bool{}
	for _, s := range history.Items {
		if s.Node == n && after < s.Seq && s.Seq <= last {
			edits[s.Seq] = true
		}
	}
	return len(edits), err
}

// awaitNodeReports waits until every active master has reported its audit log head, which it does hourly,
// and every node has reported its protocol version. After that, the nodes commit nothing on their own.
func (c *Cluster) awaitNodeReports(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, convergeTimeout)
	defer cancel()
	return Await(ctx, "the nodes to report their audit heads and protocol versions", func() (bool, error) {
		reported := true
		for _, m := range c.Masters { // ask every master, because only its own node record is certain to be up to date there
			conn, err := m.Client()
			if err != nil {
				return false, err
			}
			const filter = `status == "active" && (protocol == null || role == "master" && audit_head == null)`
			unreported, _, err := conn.Records().Page(ctx, "node", client.Query{Filter: filter})
			if err != nil {
				return false, err
			}
			reported = reported && len(unreported.Items) == 0
		}
		return reported, nil
	})
}

// head returns the leader's latest revision.
func (r *CrashRun) head(ctx context.Context) (crm.Rev, error) {
	leader, err := r.Cluster.Leader(ctx)
	if err != nil {
		return 0, err
	}
	c, err := leader.Client()
	if err != nil {
		return 0, err
	}
	var s struct{ Revision crm.Rev }
	err = c.Diagnostics().Status(ctx, &s)
	return s.Revision, err
}

// verifyNode waits until a node has reached head, and compares its records with the tallies.
func (r *CrashRun) verifyNode(ctx context.Context, p *Target, head crm.Rev, result *Result) error {
	conn, err := p.Client()
	if err != nil {
		return err
	}
	conn.HTTP = &http.Client{Timeout: 5 * time.Minute} // the integrity check reads every record
	waitCtx, cancel := context.WithTimeout(ctx, convergeTimeout)
	defer cancel()
	opts := client.ReadOptions{Consistency: crm.Consistency{Level: crm.Session, Session: crm.SessionToken{Rev: head}}}
	for _, c := range r.workers {
		if hasAccount, err := holdsAccount(waitCtx, conn, c.account, opts); err != nil {
			return err
		} else if !hasAccount && (p.IsMaster || p == c.target) {
			result.addViolation("%s: the account of worker %s is lost", p.Name, c.tally.Worker)
		} else if !hasAccount {
			continue // the account is in another territory
		}
		if err := verifyWorker(ctx, conn, p.Name, c, result); err != nil {
			return err
		}
	}
	list, err := conn.Reviews().Page(ctx, client.ReviewQuery{Status: "all", Limit: 10})
	if err != nil {
		return err
	}
	for _, a := range list.Items {
		result.addViolation("%s: unexpected review item: %s %s: %s", p.Name, a.Kind, a.Code, a.Message)
	}
	findings, err := conn.Diagnostics().Check(ctx)
	for _, f := range findings {
		result.addViolation("%s: check: %s %s: %s", p.Name, f.Kind, f.Item, f.Message)
	}
	return err
}

func holdsAccount(ctx context.Context, conn *client.Client, id string, opts client.ReadOptions) (bool, error) {
	opts.Fields = []string{"name"}
	_, _, err := conn.Records().Get(ctx, "account", id, opts)
	if crm.CodeOf(err) == crm.CodeNotFound {
		return false, nil
	}
	return err == nil, err
}

// verifyWorker compares a node with one worker's tally.
func verifyWorker(ctx context.Context, conn *client.Client, node string, c *Worker, result *Result) error {
	states, err := readContacts(ctx, conn, c.account, c.contacts, client.ReadOptions{})
	if err != nil {
		return err
	}
	for _, text := range c.tally.Check(states) {
		result.addViolation("%s: %s", node, text)
	}
	var keys []string
	notesQuery := client.Query{ReadOptions: client.ReadOptions{Fields: []string{"external_id"}}, Filter: fmt.Sprintf("account == %q", c.account), Limit: 1000}
	for it, err := range conn.Records().List(ctx, "activity", notesQuery) {
		if err != nil {
			return err
		}
		var key string
		if err := json.Unmarshal(it.Fields["external_id"], &key); err != nil {
			return err
		}
		keys = append(keys, key)
	}
	for _, text := range c.tally.CheckNotes(keys) {
		result.addViolation("%s: %s", node, text)
	}
	return nil
}
