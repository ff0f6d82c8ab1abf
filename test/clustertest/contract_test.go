package clustertest

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A nodeUnderTest is the node that the contract cases run against.
type nodeUnderTest struct {
	fixture
	name     string
	isMaster bool
	allNodes []string // all nodes of its cluster
	errorf   func(format string, args ...any)
}

// contractCases are the write contract of docs/internals/design/0014-write-contract.md.
var contractCases = []struct {
	name string
	run  func(nodeUnderTest)
}{
	{"a write is readable", nodeUnderTest.writeIsReadable},
	{"a bad edit is an error", nodeUnderTest.badEditIsAnError},
	{"the loser of a race gets an error", nodeUnderTest.raceLoserGetsAnError},
	{"document numbers do not collide", nodeUnderTest.numbersDoNotCollide},
	{"signed_out never moves backwards", nodeUnderTest.signedOutIsMonotonic},
	{"a mass update counts what is stored", nodeUnderTest.massUpdateCounts},
	{"a retry is replayed", nodeUnderTest.retryIsReplayed},
	{"concurrent retries commit once", nodeUnderTest.concurrentRetriesCommitOnce},
	{"a key survives a crash", nodeUnderTest.keySurvivesACrash},
}

// TestContract runs the same cases against every kind of node.
func TestContract(t *testing.T) {
	t.Run("cluster", func(t *testing.T) {
		withFixture(t, func(s fixture) {
			s.do("cluster branches=lisbon spare=region,porto", "territory north", "grant lisbon north", "relay region north")
			// A replica in the site of the masters.
			porto, err := s.cluster.Network().Matrix().Find("porto")
			s.must(err)
			s.do("grant head-office north")
			s.must(s.cluster.AddBranch(s.ctx, "head-office", porto, false))
			leader, err := s.cluster.Leader(s.ctx)
			s.must(err)
			follower := "m1"
			if leader.Name == follower {
				follower = "m2"
			}
			s.runContractCases([2]string{"leader", leader.Name}, [2]string{"follower", follower}, [2]string{"relay", "region"}, [2]string{"replica", "lisbon"})
		})
	})
	t.Run("single master", func(t *testing.T) {
		withFixture(t, func(s fixture) {
			s.do("cluster masters=1 branches=lisbon", "territory north", "grant lisbon north")
			s.runContractCases([2]string{"single master", "m1"})
		})
	})
}

// runContractCases runs every case against the nodes, each given as kind and name. There are no subtests
// in virtual time, so a failure names its kind and case.
func (s fixture) runContractCases(nodes ...[2]string) {
	s.do(`create hq account/shared name=Shared territory=north`, "converge")
	var allNodes []string
	for _, m := range s.cluster.Members() {
		allNodes = append(allNodes, m.Name)
	}
	for _, node := range nodes {
		m, err := s.cluster.Member(node[1])
		s.must(err)
		for _, c := range contractCases {
			c.run(nodeUnderTest{s, m.Name, slices.Contains(s.cluster.Masters(), m), allNodes, func(format string, args ...any) {
				s.t.Errorf("%s: %s: %s", node[0], c.name, fmt.Sprintf(format, args...))
			}})
			s.do("converge")
		}
	}
}

// request builds a request from an edit in script syntax, based on the node's current state. @NODE stands
// for the name of the node under test.
func (s nodeUnderTest) request(node, edit string) crm.Request {
	req := crm.Request{Actor: "clerk in " + node, Intent: "test"}
	s.must(s.read(s.ctx, node, func(r *store.Reader) (err error) {
		req.Ops, err = s.parseOps(r, node, strings.Fields(strings.ReplaceAll(edit, "@NODE", s.name)))
		return err
	}))
	return req
}

func (s nodeUnderTest) commitAt(node string, req crm.Request) (crm.Receipt, error) {
	api, err := s.api(s.ctx, node)
	if err != nil {
		return crm.Receipt{}, err
	}
	return api.Commit(s.ctx, req)
}

// write commits an edit that must succeed.
func (s nodeUnderTest) write(edit string) {
	if _, err := s.commitAt(s.name, s.request(s.name, edit)); err != nil {
		s.errorf("%s: %v", edit, err)
	}
}

// localValue returns a field value from a crm.Local read at the node.
func (s nodeUnderTest) localValue(node, record, field string) string {
	v, err := s.value(node, crm.Consistency{Level: crm.Local}, strings.ReplaceAll(record, "@NODE", s.name), field)
	s.must(err)
	return v
}

// wantRejected checks that both Try and Commit return a *crm.Error with the code.
func (s nodeUnderTest) wantRejected(code crm.Code, edit string) {
	req := s.request(s.name, edit)
	api, err := s.api(s.ctx, s.name)
	s.must(err)
	_, tryErr := api.Try(s.ctx, req)
	_, commitErr := api.Commit(s.ctx, req)
	for call, err := range map[string]error{"Try": tryErr, "Commit": commitErr} {
		if e, ok := errors.AsType[*crm.Error](err); !ok || e.Code != code || e.Message == "" {
			s.errorf("%s of %q returned %v, want %s", call, edit, err, code)
		}
	}
}

func (s nodeUnderTest) writeIsReadable() {
	s.write("create account/own-@NODE name=v0 territory=north")
	for i := range 3 {
		if got, want := s.localValue(s.name, "account/own-@NODE", "name"), fmt.Sprint("v", i); got != want {
			s.errorf("read %q after writing %q", got, want)
			return
		}
		s.write(fmt.Sprint("edit account/own-@NODE name=v", i+1))
	}
}

func (s nodeUnderTest) badEditIsAnError() {
	s.write("create account/first-@NODE name=First territory=north external_id=first-@NODE")
	s.write("create order/bad-@NODE account=shared order_date=2026-03-02 status=cancelled")
	s.do("converge")
	s.wantRejected(crm.CodeRequired, "create account/nameless territory=north")
	s.wantRejected(crm.CodeDuplicateKey, "create account/second name=Second territory=north external_id=first-@NODE")
	s.wantRejected(crm.CodeExists, "create account/first-@NODE name=Again territory=north")
	s.wantRejected(crm.CodeNotFound, "edit account/missing name=Nobody")
	s.wantRejected(crm.CodeReadOnly, "edit order/bad-@NODE number=X-1")
	s.wantRejected(crm.CodeTransition, "edit order/bad-@NODE status=shipped description=changed")
	s.do("converge")
	if got := s.localValue(s.name, "order/bad-@NODE", "description"); got != "" {
		s.errorf("a refused edit stored %q", got)
	}
}

// Concurrent edits all pass a master's dry run, so the losers are rejected when the log is applied.
func (s nodeUnderTest) raceLoserGetsAnError() {
	const racers = 6
	record := func(i int) string { return fmt.Sprint("account/race-@NODE-", i) }
	var requests [racers]crm.Request
	for i := range requests {
		requests[i] = s.request(s.name, "create "+record(i)+" name=Racer territory=north external_id=race-@NODE")
	}
	var receipts [racers]crm.Receipt
	var errs [racers]error
	var wg sync.WaitGroup
	for i, req := range requests {
		wg.Go(func() { receipts[i], errs[i] = s.commitAt(s.name, req) })
	}
	wg.Wait()
	s.do("converge")
	winners, rejectedReceipts := 0, 0
	for i, err := range errs {
		stored, o := s.localValue(s.name, record(i), "name") != "", receipts[i].Outcome
		switch {
		case stored != (err == nil):
			s.errorf("edit %d: stored is %v, but the error is %v", i, stored, err)
		case stored:
			winners++
		case crm.CodeOf(err) != crm.CodeDuplicateKey:
			s.errorf("edit %d: error %v, want duplicate_key", i, err)
		case o != nil && o.Kind == crm.Rejected && o.Code == crm.CodeDuplicateKey:
			rejectedReceipts++
		}
	}
	if winners != 1 {
		s.errorf("%d edits were stored, want 1", winners)
	}
	// A Raft round takes virtual time only with several masters, so only then is the race guaranteed.
	if s.isMaster && len(s.cluster.Masters()) > 1 && rejectedReceipts != racers-1 {
		s.errorf("%d receipts hold the rejection, want %d", rejectedReceipts, racers-1)
	}
}

// Every node of the cluster creates orders at the same time as the node under test.
func (s nodeUnderTest) numbersDoNotCollide() {
	type order struct {
		node, record string
		request      crm.Request
	}
	var orders []order
	for i, node := range slices.Concat(s.allNodes, []string{s.name, s.name}) {
		record := fmt.Sprint("order/@NODE-", i)
		orders = append(orders, order{node, record, s.request(node, "create "+record+" account=shared order_date=2026-03-02")})
	}
	var wg sync.WaitGroup
	for _, o := range orders {
		wg.Go(func() {
			if _, err := s.commitAt(o.node, o.request); err != nil {
				s.errorf("order at %s: %v", o.node, err)
			}
		})
	}
	wg.Wait()
	acknowledged := map[string]string{}
	for _, o := range orders {
		acknowledged[o.record] = s.localValue(o.node, o.record, "number")
	}
	s.do("converge")
	used := map[string]bool{}
	for _, o := range orders {
		number := s.localValue("hq", o.record, "number")
		if number == "" || used[number] || number != acknowledged[o.record] {
			s.errorf("the order at %s was acknowledged as %q and is stored as %q; duplicate: %v", o.node, acknowledged[o.record], number, used[number])
		}
		used[number] = true
	}
}

func (s nodeUnderTest) signedOutIsMonotonic() {
	const user = "user/@NODE"
	set := func(day int) string { return fmt.Sprintf("edit %s signed_out=2026-03-%02dT00:00:00Z", user, day) }
	want := func(day int) {
		s.do("converge")
		for _, node := range []string{s.name, "hq"} {
			if got := s.localValue(node, user, "signed_out"); !strings.HasPrefix(got, fmt.Sprintf("2026-03-%02d", day)) {
				s.errorf("signed_out at %s is %q, want day %d", node, got, day)
			}
		}
	}
	s.write("create " + user + " name=User email=user-@NODE@example.com")
	s.do("converge")
	earlier, cleared, later := s.request(s.name, set(5)), s.request(s.name, "edit "+user+" signed_out="), s.request(s.name, set(20))
	s.write(set(10))
	s.do("converge")
	s.wantRejected(crm.CodeForbidden, set(9))
	s.wantRejected(crm.CodeForbidden, "edit "+user+" signed_out=")
	want(10)

	// These edits were built before signed_out was set to day 10. Although they are committed later, only the
	// one with a later day wins.
	for _, c := range []struct {
		request crm.Request
		day     int
	}{{earlier, 10}, {cleared, 10}, {later, 20}} {
		if _, err := s.commitAt(s.name, c.request); err != nil {
			s.errorf("concurrent edit: %v", err)
		}
		want(c.day)
	}

	// Merging two users, which only the masters allow, keeps the later value.
	s.write("create user/twin-@NODE name=Twin email=twin-@NODE@example.com signed_out=2026-03-25T00:00:00Z")
	s.do("converge")
	s.do(fmt.Sprintf("merge hq user/twin-%s user/%[1]s", s.name))
	want(25)
}

// A record that rejects the change does not affect the others, and the undo reverts the records that were
// changed.
func (s nodeUnderTest) massUpdateCounts() {
	for i, status := range []string{"draft", "cancelled", "draft"} {
		s.write(fmt.Sprintf("create order/mass-@NODE-%d account=shared order_date=2026-03-02 description=mass-@NODE status=%s", i, status))
	}
	conn, err := s.client(s.ctx, s.name)
	s.must(err)
	run := func(m api.MassUpdate, want api.JobCounts, description string) api.Job {
		job, err := conn.MassUpdates().Start(s.ctx, m)
		for err == nil && job.State.Active() {
			job, err = conn.Jobs().Await(s.ctx, job.ID, time.Second)
		}
		s.must(err)
		if got := s.localValue(s.name, "order/mass-@NODE-2", "description"); job.State != api.JobDone || job.Counts != want || got != description {
			s.errorf("%s: the job is %s with %+v, left %+v, error %+v, and stored %q", m.Verb, job.State, job.Counts, job.Skipped, job.Error, got)
		}
		return job
	}
	set := map[string]json.RawMessage{"description": json.RawMessage(`"new"`), "status": json.RawMessage(`"draft"`)}
	patch := api.MassUpdate{Verb: api.MassPatch, Entity: "order", Filter: `description == "mass-` + s.name + `"`, Set: set}
	job := run(patch, api.JobCounts{Updated: 2, Failed: 1}, "new")
	run(api.MassUpdate{Verb: api.MassUndo, ID: job.Mass.MassUpdate}, api.JobCounts{Updated: 2}, "mass-"+s.name)
}
