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

// A Row is the result of one check of the story.
type Row struct {
	Step     int
	What     string
	Measured string
	Expected string
	Held     bool
}

// storyEdits is the number of edits that the branch makes while it is offline.
const storyEdits = 200

// stepTimeout limits one step of the story.
const stepTime = 5 * time.Minute

// Story runs a scripted scenario in which a branch goes offline, keeps working, crashes and reconnects. It
// needs a new cluster with at least 3 masters and 3 branches. It writes a table row to w after each check.
// The error says how many checks failed, or why the story stopped early.
func Story(ctx context.Context, c *Cluster, w io.Writer) error {
	fmt.Fprintf(w, storyLine, "", "CHECK", "MEASURED", "EXPECTED", "RESULT")
	rows, err := TellStory(ctx, c, func(r Row) { printRow(w, r) })
	broken := slices.DeleteFunc(rows, func(r Row) bool { return r.Held })
	switch {
	case err != nil:
		return fmt.Errorf("story: %w", err)
	case len(broken) > 0:
		return &crm.Error{Code: crm.CodeInternal, Op: "story", Message: fmt.Sprintf("%d of the checks failed; first failure: %s", len(broken), broken[0].What)}
	}
	fmt.Fprintln(w, "\nAll checks passed: no acknowledged edit was lost, every conflict was flagged for review, and all nodes agree.")
	return nil
}

const storyLine = "%2s  %-53s  %-44s  %-44s  %s\n"

func printRow(w io.Writer, r Row) {
	held := "ok"
	if !r.Held {
		held = "FAILED"
	}
	fmt.Fprintf(w, storyLine, fmt.Sprint(r.Step), r.What, r.Measured, r.Expected, held)
}

// RunStory is like Story, but passes each row to report, in order, and returns all rows. A failed check is
// not an error.
func TellStory(ctx context.Context, c *Cluster, tell func(Row)) ([]Row, error) {
	branches := c.Branches()
	if len(branches) < 3 || len(c.Masters()) < 3 {
		return nil, badOption("story", "the story needs at least 3 masters and 3 branches")
	}
	s := &story{c: c, tell: tell, out: branches[0], second: branches[1], third: branches[2], desks: map[string]*Desk{}}
	defer s.close()
	steps := []func(context.Context) error{s.prepare, s.reads, s.cut, s.edits, s.offline, s.crash, s.killLeader, s.heal, s.drain}
	for i, step := range steps {
		s.step = i
		if err := s.take(ctx, step); err != nil {
			return s.rows, fmt.Errorf("step %d: %w", i, err)
		}
	}
	return s.rows, nil
}

// A story holds the state that the steps share.
type story struct {
	c                  *Cluster
	tell               func(Row)
	step               int
	rows               []Row
	out, second, third *Member // the branch that goes offline, and two that stay online
	killed             *Member // the former leader
	desks              map[string]*Desk

	product, shared, doomed, deal, mine string // record IDs
	seqs                                []crm.Seq
	tally                               tally
}

// offlineTotals counts what the offline branch has created, to check its query results against.
type tally struct {
	notes, lines int
	cents        int64 // sum of quantity × unit price over all order lines
}

func (s *story) take(ctx context.Context, step func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, stepTime)
	defer cancel()
	return step(ctx)
}

func (s *story) close() {
	for _, d := range s.desks {
		d.Close()
	}
}

func (s *story) row(held bool, what, measured, expected string) {
	r := Row{Step: s.step, What: what, Measured: measured, Expected: expected, Held: held}
	s.rows = append(s.rows, r)
	s.tell(r)
}

// client returns a client that calls the node to from the city of the node at.
func (s *story) client(at, to *Member) (*client.Client, error) {
	if s.desks[at.Name] == nil {
		s.desks[at.Name] = s.c.Desk(at)
	}
	return s.desks[at.Name].To(to)
}

// localClient returns a client that calls m from m's own city.
func (s *story) own(m *Member) (*client.Client, error) { return s.client(m, m) }

// leaderClient returns the client of a user at head office, who works at the leader.
func (s *story) office(ctx context.Context) (*client.Client, error) {
	m, err := s.c.Leader(ctx)
	if err != nil {
		return nil, err
	}
	return s.own(m)
}

// waitForCommit makes a write wait until the masters have committed it.
const decided = client.Wait(20 * time.Second)

// prepare creates the records that several sites will edit. They are in the KeyAccounts territory, which
// every branch holds.
func (s *story) prepare(ctx context.Context) error {
	office, err := s.office(ctx)
	if err != nil {
		return err
	}
	make := func(into *string, entity string, fields api.Fields) {
		if err != nil {
			return
		}
		var made client.Edited
		if made, err = office.Create(ctx, entity, fields, decided); err == nil && made.Item != nil {
			*into = made.Item.ID
		}
	}
	make(&s.product, "product", api.Fields{"code": "STORY-1", "name": "Brass sextant", "unit_price": euros(priceCents)})
	make(&s.shared, "account", api.Fields{"name": "Meridian Instruments", "territory": KeyAccounts, "phone": "+44 20 7946 0100"})
	make(&s.doomed, "account", api.Fields{"name": "Old Quay Traders", "territory": KeyAccounts})
	make(&s.deal, "opportunity", api.Fields{"name": "Meridian rollout", "account": s.shared, "stage": "Negotiation/Review"})
	if err != nil {
		return err
	}
	return s.calm(ctx)
}

// awaitSync waits until every running node is at the leader's revision and has no pending edits.
func (s *story) calm(ctx context.Context) error {
	return s.c.await(ctx, "the branches to catch up", func() error {
		_, err := s.c.rest(ctx)
		return err
	})
}

const priceCents = 12_50

func euros(cents int64) map[string]string {
	return map[string]string{"amount": crm.DecimalValue(cents, 2, "").String(), "currency": "EUR"}
}

// cut is step 2: the branch goes offline and can still read.
func (s *story) cut(ctx context.Context) error {
	if err := s.c.Cut(s.out.Name); err != nil {
		return err
	}
	conn, err := s.own(s.out)
	if err != nil {
		return err
	}
	soon, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	_, _, err = conn.Get(soon, "account", s.shared, client.Asked{Demand: crm.Demand{Level: crm.Leader}})
	s.row(err != nil, s.out.Name+" goes offline and cannot reach the masters", outcomeOf(err, "no response from the masters"), "no response from the masters")
	start := time.Now()
	_, _, err = conn.Get(ctx, "account", s.shared, client.Asked{})
	s.row(err == nil, s.out.Name+" can still read a record", outcomeOf(err, "")+ms(time.Since(start)), "served from the local disk")
	return nil
}

// outcomeOf returns the text for the MEASURED column. If a failure is expected, wantFailure describes it,
// and the result is wantFailure or a note that the request succeeded. Otherwise the result is the error's
// text, or "" for a nil error.
func outcomeOf(err error, word string) string {
	switch {
	case err != nil && word != "":
		return word
	case err != nil:
		return err.Error()
	case word != "":
		return "the request succeeded"
	}
	return ""
}

// crash is step 5: the offline branch crashes and restarts with all its edits.
func (s *story) crash(ctx context.Context) error {
	if err := s.out.Crash(); err != nil {
		return err
	}
	start := time.Now()
	if err := s.c.launch(ctx, s.out); err != nil {
		return err
	}
	took := time.Since(start)
	client, err := s.own(s.out)
	if err != nil {
		return err
	}
	waiting, err := client.Outbox(ctx)
	if err != nil {
		return err
	}
	waiting = slices.DeleteFunc(waiting, func(e api.OutboxEntry) bool { return e.Intent == "node.announce" }) // written by the node itself, not by a user
	s.row(sameSeqs(waiting, s.seqs), s.out.Name+" crashes and restarts with all its edits",
		fmt.Sprintf("%d edits, ready after %s", len(waiting), ms(took)), fmt.Sprintf("%d edits, still offline", len(s.seqs)))
	return s.figures(ctx, "after the crash")
}

func sameSeqs(waiting []api.OutboxEntry, seqs []crm.Seq) bool {
	return slices.EqualFunc(waiting, seqs, func(e api.OutboxEntry, q crm.Seq) bool { return e.Seq == q })
}

// killLeader is step 6: the leader crashes and another master takes over.
func (s *story) killLeader(ctx context.Context) (err error) {
	if s.killed, err = s.c.Leader(ctx); err != nil {
		return err
	}
	start := time.Now()
	killed := make(chan error, 1)
	go func() { killed <- s.killed.Crash() }() // Crash also waits for the node's goroutines, which must not count toward the election time
	err = s.c.await(ctx, "a new leader", func() error {
		if m := s.c.leader(); m == nil || m == s.killed {
			return errNoLeader
		}
		return nil
	})
	took := time.Since(start)
	if err := errors.Join(err, <-killed); err != nil {
		return err
	}
	s.row(!s.killed.Up(), "the Raft leader is killed; a new leader is elected", "after "+ms(took), "automatic failover")
	conn, err := s.own(s.second)
	if err != nil {
		return err
	}
	start = time.Now()
	_, err = conn.Patch(ctx, "account", s.shared, "", api.Fields{"industry": "Optics"}, client.Wait(30*time.Second))
	s.row(err == nil, s.second.Name+" commits an edit through the new leader", outcomeOf(err, "")+"after "+ms(time.Since(start)), "committed")
	return nil
}

// heal is step 7: the killed master restarts and the branch reconnects.
func (s *story) heal(ctx context.Context) error {
	if err := s.c.launch(ctx, s.killed); err != nil {
		return err
	}
	start := time.Now()
	if err := s.c.Heal(""); err != nil {
		return err
	}
	api, err := s.out.API()
	if err != nil {
		return err
	}
	err = s.c.await(ctx, s.out.Name+" to reconnect", func() error {
		f, err := position(ctx, s.out, crm.Local)
		if err == nil && !f.Connected {
			return fmt.Errorf("%s is not connected", s.out.Name)
		}
		return err
	})
	if err != nil {
		return err
	}
	s.row(true, "the WAN is restored and "+s.out.Name+" reconnects", "after "+ms(time.Since(start)), "automatic reconnect")
	_, err = api.Await(ctx, s.seqs[len(s.seqs)-1])
	return err
}

// formatDuration formats d in seconds or milliseconds, with a precision that suits its size.
func ms(d time.Duration) string {
	switch {
	case d >= 10*time.Second:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d >= 10*time.Millisecond:
		return fmt.Sprintf("%.0f ms", millis(d))
	}
	return fmt.Sprintf("%.2f ms", millis(d))
}

func raw(v any) json.RawMessage {
	b, err := json.Marshal(v)
	if err != nil {
		panic("demo: cannot encode a story value: " + err.Error())
	}
	return b
}
