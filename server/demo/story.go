package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A CheckResult is the result of one check of the story. It is printed as one table row.
type CheckResult struct {
	Step        int
	Description string
	Measured    string
	Expected    string
	Passed      bool
}

// storyEdits is the number of edits that the branch makes while it is offline.
const storyEdits = 200

// stepTimeout limits one step of the story.
const stepTimeout = 5 * time.Minute

// Story runs a scripted scenario in which a branch goes offline, keeps working, crashes and reconnects. It
// needs a new cluster with at least 3 masters and 3 branches. It writes a table row to w after each check.
// The error says how many checks failed, or why the story stopped early.
func Story(ctx context.Context, c *Cluster, w io.Writer) error {
	fmt.Fprintf(w, rowFormat, "", "CHECK", "MEASURED", "EXPECTED", "RESULT")
	rows, err := RunStory(ctx, c, func(r CheckResult) { printRow(w, r) })
	failed := slices.DeleteFunc(rows, func(r CheckResult) bool { return r.Passed })
	switch {
	case err != nil:
		return fmt.Errorf("story: %w", err)
	case len(failed) > 0:
		message := fmt.Sprintf("%d of the checks failed; first failure: %s", len(failed), failed[0].Description)
		return &crm.Error{Code: crm.CodeInternal, Op: "story", Message: message}
	}
	fmt.Fprintln(w, "\nAll checks passed: no acknowledged edit was lost, every conflict was flagged for review, and all nodes agree.")
	return nil
}

const rowFormat = "%2s  %-53s  %-44s  %-44s  %s\n"

func printRow(w io.Writer, r CheckResult) {
	passed := "ok"
	if !r.Passed {
		passed = "FAILED"
	}
	fmt.Fprintf(w, rowFormat, fmt.Sprint(r.Step), r.Description, r.Measured, r.Expected, passed)
}

// RunStory is like Story, but passes each check result to report, in order, and returns all of them. A
// failed check is not an error.
func RunStory(ctx context.Context, c *Cluster, report func(CheckResult)) ([]CheckResult, error) {
	branches := c.Branches()
	if len(branches) < 3 || len(c.Masters()) < 3 {
		return nil, badOption("story", "the story needs at least 3 masters and 3 branches")
	}
	s := &story{c: c, report: report, offlineBranch: branches[0], secondBranch: branches[1], thirdBranch: branches[2], workstations: map[string]*Workstation{}}
	defer s.close()
	steps := []func(context.Context) error{
		s.prepare, s.measureReads, s.goOffline, s.makeEdits, s.queryOffline,
		s.crashAndRestart, s.killLeader, s.reconnect, s.verify,
	}
	for i, step := range steps {
		s.step = i
		if err := s.runStep(ctx, step); err != nil {
			return s.rows, fmt.Errorf("step %d: %w", i, err)
		}
	}
	return s.rows, nil
}

// A story holds the state that the steps of the scenario share.
type story struct {
	c                                        *Cluster
	report                                   func(CheckResult)
	step                                     int
	rows                                     []CheckResult
	offlineBranch, secondBranch, thirdBranch *Member // the branch that goes offline, and two that stay online
	killedLeader                             *Member // the leader that step 6 crashed
	workstations                             map[string]*Workstation

	product, sharedAccount, deletedAccount, opportunity, localAccount string // record IDs
	offlineSeqs                                                       []crm.Seq
	offlineTotals                                                     offlineTotals
}

// offlineTotals counts what the offline branch has created. The results of queries at that branch must
// match these totals.
type offlineTotals struct {
	notes, lines int
	cents        int64 // sum of quantity × unit price over all order lines
}

func (s *story) runStep(ctx context.Context, step func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return step(ctx)
}

func (s *story) close() {
	for _, workstation := range s.workstations {
		workstation.Close()
	}
}

func (s *story) addRow(passed bool, description, measured, expected string) {
	r := CheckResult{Step: s.step, Description: description, Measured: measured, Expected: expected, Passed: passed}
	s.rows = append(s.rows, r)
	s.report(r)
}

// client returns a client that calls target from the city of origin.
func (s *story) client(origin, target *Member) (*client.Client, error) {
	if s.workstations[origin.Name] == nil {
		s.workstations[origin.Name] = s.c.NewWorkstation(origin)
	}
	return s.workstations[origin.Name].Client(target)
}

// localClient returns a client that calls m from m's own city.
func (s *story) localClient(m *Member) (*client.Client, error) { return s.client(m, m) }

// leaderClient returns a client that calls the leader from the leader's city, like a user at head office.
func (s *story) leaderClient(ctx context.Context) (*client.Client, error) {
	m, err := s.c.Leader(ctx)
	if err != nil {
		return nil, err
	}
	return s.localClient(m)
}

// waitForCommit makes a write wait until the masters have committed it.
const waitForCommit = client.Wait(20 * time.Second)

// prepare creates the records that several sites will edit. They are in KeyAccountsTerritory, which every
// branch holds.
func (s *story) prepare(ctx context.Context) error {
	leaderClient, err := s.leaderClient(ctx)
	if err != nil {
		return err
	}
	create := func(id *string, entity string, fields api.Fields) {
		if err != nil {
			return
		}
		var created client.EditResult
		if created, err = leaderClient.Records().Create(ctx, entity, fields, waitForCommit); err == nil && created.Item != nil {
			*id = created.Item.ID
		}
	}
	create(&s.product, "product", api.Fields{"code": "STORY-1", "name": "Brass sextant", "unit_price": euros(priceCents)})
	create(&s.sharedAccount, "account", api.Fields{"name": "Meridian Instruments", "territory": KeyAccountsTerritory, "phone": "+44 20 7946 0100"})
	create(&s.deletedAccount, "account", api.Fields{"name": "Old Quay Traders", "territory": KeyAccountsTerritory})
	create(&s.opportunity, "opportunity", api.Fields{"name": "Meridian rollout", "account": s.sharedAccount, "stage": "Negotiation"})
	if err != nil {
		return err
	}
	return s.awaitSync(ctx)
}

// awaitSync waits until every running node is at the leader's revision and has no pending edits.
func (s *story) awaitSync(ctx context.Context) error {
	return s.c.await(ctx, "the branches to catch up", func() error {
		_, err := s.c.checkCaughtUp(ctx)
		return err
	})
}

const priceCents = 12_50

func euros(cents int64) map[string]string {
	return map[string]string{"amount": crm.DecimalValue(cents, 2, "").String(), "currency": "EUR"}
}

// goOffline is step 2: the branch goes offline and can still read.
func (s *story) goOffline(ctx context.Context) error {
	if err := s.c.Cut(s.offlineBranch.Name); err != nil {
		return err
	}
	conn, err := s.localClient(s.offlineBranch)
	if err != nil {
		return err
	}
	shortCtx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	_, _, err = conn.Records().Get(shortCtx, "account", s.sharedAccount, client.ReadOptions{Consistency: crm.Consistency{Level: crm.Leader}})
	const want = "no response from the masters"
	got := describeResult(err, want)
	s.addRow(err != nil, s.offlineBranch.Name+" goes offline and cannot reach the masters", got, want)
	start := time.Now()
	_, _, err = conn.Records().Get(ctx, "account", s.sharedAccount, client.ReadOptions{})
	got = describeResult(err, "") + formatDuration(time.Since(start))
	s.addRow(err == nil, s.offlineBranch.Name+" can still read a record", got, "served from the local disk")
	return nil
}

// describeResult returns the text for the MEASURED column. wantFailure describes the expected failure, or
// is "" if the request should succeed. The result is wantFailure for an expected failure, "" for an
// expected success, and otherwise a description of what happened instead.
func describeResult(err error, wantFailure string) string {
	switch {
	case err != nil && wantFailure != "":
		return wantFailure
	case err != nil:
		return err.Error()
	case wantFailure != "":
		return "the request succeeded"
	}
	return ""
}

// crashAndRestart is step 5: the offline branch crashes and restarts with all its edits.
func (s *story) crashAndRestart(ctx context.Context) error {
	if err := s.offlineBranch.Crash(); err != nil {
		return err
	}
	start := time.Now()
	if err := s.c.startAndAwaitReady(ctx, s.offlineBranch); err != nil {
		return err
	}
	elapsed := time.Since(start)
	client, err := s.localClient(s.offlineBranch)
	if err != nil {
		return err
	}
	pending, err := client.Diagnostics().Outbox(ctx)
	if err != nil {
		return err
	}
	pending = slices.DeleteFunc(pending, func(e api.OutboxEntry) bool { return e.Intent == "node.announce" }) // written by the node itself, not by a user
	s.addRow(sameSeqs(pending, s.offlineSeqs), s.offlineBranch.Name+" crashes and restarts with all its edits",
		fmt.Sprintf("%d edits, ready after %s", len(pending), formatDuration(elapsed)), fmt.Sprintf("%d edits, still offline", len(s.offlineSeqs)))
	return s.checkQueries(ctx, "after the crash")
}

func sameSeqs(pending []api.OutboxEntry, seqs []crm.Seq) bool {
	return slices.EqualFunc(pending, seqs, func(e api.OutboxEntry, q crm.Seq) bool { return e.Seq == q })
}

// killLeader is step 6: the leader crashes and another master takes over.
func (s *story) killLeader(ctx context.Context) (err error) {
	if s.killedLeader, err = s.c.Leader(ctx); err != nil {
		return err
	}
	start := time.Now()
	killed := make(chan error, 1)
	go func() { killed <- s.killedLeader.Crash() }() // Crash also waits for the node's goroutines, which must not count toward the election time
	err = s.c.await(ctx, "a new leader", func() error {
		if m := s.c.currentLeader(); m == nil || m == s.killedLeader {
			return errNoLeader
		}
		return nil
	})
	elapsed := time.Since(start)
	if err := errors.Join(err, <-killed); err != nil {
		return err
	}
	s.addRow(!s.killedLeader.Up(), "the Raft leader is killed; a new leader is elected", "after "+formatDuration(elapsed), "automatic failover")
	conn, err := s.localClient(s.secondBranch)
	if err != nil {
		return err
	}
	start = time.Now()
	_, err = conn.Records().Patch(ctx, "account", s.sharedAccount, "", api.Fields{"industry": "Optics"}, client.Wait(30*time.Second))
	got := describeResult(err, "") + "after " + formatDuration(time.Since(start))
	s.addRow(err == nil, s.secondBranch.Name+" commits an edit through the new leader", got, "committed")
	return nil
}

// reconnect is step 7: the killed master restarts and the branch reconnects.
func (s *story) reconnect(ctx context.Context) error {
	if err := s.c.startAndAwaitReady(ctx, s.killedLeader); err != nil {
		return err
	}
	start := time.Now()
	if err := s.c.Heal(""); err != nil {
		return err
	}
	api, err := s.offlineBranch.API()
	if err != nil {
		return err
	}
	err = s.c.await(ctx, s.offlineBranch.Name+" to reconnect", func() error {
		f, err := readFreshness(ctx, s.offlineBranch, crm.Local)
		if err == nil && !f.Connected {
			return fmt.Errorf("%s is not connected", s.offlineBranch.Name)
		}
		return err
	})
	if err != nil {
		return err
	}
	s.addRow(true, "the WAN is restored and "+s.offlineBranch.Name+" reconnects", "after "+formatDuration(time.Since(start)), "automatic reconnect")
	_, err = api.Await(ctx, s.offlineSeqs[len(s.offlineSeqs)-1])
	return err
}

// formatDuration formats d in seconds or milliseconds, with a precision that suits its size.
func formatDuration(d time.Duration) string {
	switch {
	case d >= 10*time.Second:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d >= 10*time.Millisecond:
		return fmt.Sprintf("%.0f ms", millis(d))
	}
	return fmt.Sprintf("%.2f ms", millis(d))
}

func mustJSON(v any) json.RawMessage {
	b, err := json.Marshal(v)
	if err != nil {
		panic("demo: cannot encode a story value: " + err.Error())
	}
	return b
}
