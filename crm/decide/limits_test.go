package decide_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// A mutation over the limits is rejected, and its review item stays within them.
func TestDecide_Bounds(t *testing.T) {
	long := strings.Repeat("x", 300)
	edit := func(change func(*crm.Mutation)) *crm.Mutation {
		m := &crm.Mutation{Node: 1, Incarnation: 1, Seq: 1, Actor: "user1", Intent: "test", Ops: []crm.Op{create(16, rid(1), txt(16, "a"), txt(17, "north"))}}
		change(m)
		return m
	}
	for name, m := range map[string]*crm.Mutation{
		"actor":  edit(func(m *crm.Mutation) { m.Actor = long }),
		"intent": edit(func(m *crm.Mutation) { m.Intent = long }),
		"member": edit(func(m *crm.Mutation) {
			m.Ops[0].Cells = append(m.Ops[0].Cells, crm.Input{Field: 19, Value: crm.ChoicesValue(long)})
		}),
		"guards": edit(func(m *crm.Mutation) {
			for range crm.MaxOps + 1 {
				m.Guards = append(m.Guards, crm.Guard{Kind: crm.GuardAbsent, Entity: 16, Record: rid(9)})
			}
		}),
		"ops": edit(func(m *crm.Mutation) {
			for range crm.MaxOps {
				m.Ops = append(m.Ops, patch(16, rid(1), 1, txt(16, "b")))
			}
		}),
	} {
		d, err := decide.Decide(newMemView(t), m, decide.Env{Business: noopBusiness{}, Rev: 1, Home: north})
		if err != nil {
			t.Fatal(err)
		}
		if d.Outcome.Kind != crm.Rejected || d.Outcome.Code != crm.CodeTooLarge {
			t.Errorf("%s: %+v", name, d.Outcome)
		}
		for _, r := range d.Writes {
			if size := len(crm.AppendRecord(nil, r)); name != "ops" && size > 1500 {
				t.Errorf("the review item about the %s takes %d bytes", name, size)
			}
		}
	}
}

// A full set accepts no more elements, but can still shrink.
func TestDecide_SetsAreBounded(t *testing.T) {
	view := newMemView(t)
	members := func(from, to int) crm.Input {
		var names []string
		for i := from; i < to; i++ {
			names = append(names, fmt.Sprintf("m%05d", i))
		}
		return crm.Input{Field: 19, Value: crm.ChoicesValue(names...)}
	}
	env := decide.Env{HLC: 10, Home: north}
	wantOutcome(t, view.decideIn(t, 1, env, create(16, rid(1), txt(16, "a"), txt(17, "north"))), crm.Accepted, "")
	add := func(from, to int) crm.Op {
		return crm.Op{Kind: crm.OpSetAdd, Entity: 16, Record: rid(1), Cells: []crm.Input{members(from, to)}}
	}
	for n := 0; n < crm.MaxSetElements; n += 256 {
		wantOutcome(t, view.decideIn(t, 1, env, add(n, n+256)), crm.Accepted, "")
	}
	wantOutcome(t, view.decideIn(t, 1, env, add(crm.MaxSetElements, crm.MaxSetElements+1)), crm.Rejected, crm.CodeTooLarge)
	remove := crm.Op{Kind: crm.OpSetRemove, Entity: 16, Record: rid(1), BaseVersion: crm.Version{Rev: view.rev}, Cells: []crm.Input{members(0, 1)}}
	wantOutcome(t, view.decideIn(t, 1, env, remove), crm.Accepted, "")
}

// Without a limit, a small edit that repeatedly conflicts with a long text would write gigabytes of review
// items.
func TestDecide_ReviewItemsAreBounded(t *testing.T) {
	view := newMemView(t)
	wantOutcome(t, view.decide(t, 1, 100, create(16, rid(1), txt(16, strings.Repeat("<", crm.MaxText)), txt(17, "north"))), crm.Accepted, "")
	late := patch(16, rid(1), 0)
	for i := range 200 {
		late.Cells = append(late.Cells, txt(16, fmt.Sprint(i)))
	}
	m := &crm.Mutation{Node: 2, Incarnation: 1, Seq: 1, Actor: "user2", Ops: []crm.Op{late}}
	d, err := decide.Decide(view, m, decide.Env{Business: noopBusiness{}, Rev: 2, HLC: 10, Home: north})
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for _, r := range d.Writes {
		n += len(crm.AppendRecord(nil, r))
	}
	if n > 100<<10 || d.Outcome.Code != crm.CodeTooLarge {
		t.Errorf("wrote %d bytes for a mutation of %d bytes: got %+v, want CodeTooLarge", n, len(crm.AppendMutation(nil, m)), d.Outcome)
	}
}
