package decide_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// A sim models masters that are occasionally restored from backups, and branches that edit one record
// online and offline, using versions of any age from any node. Every value is unique, so that it can be
// traced.
type sim struct {
	*rapid.T
	tb            testing.TB
	masters       clusterState
	backups       []clusterState
	branches      []*branch
	screens       []screen
	valuesWritten int
	timeline      uint64
}

// A clusterState is the state of the masters.
type clusterState struct {
	*memView
	lineage crm.Lineage
	history map[string]bool // values that were ever current, or lost a conflict, in this history
}

// A branch is a simulated replica.
type branch struct {
	node           crm.NodeID
	base           clusterState
	lastDecidedSeq crm.Seq  // Seq of the branch's last mutation that its base includes
	mutations      [][]byte // all of the branch's encoded mutations, in Seq order
	chain          crm.ChainHash
	hlc            crm.HLC
}

// A screen is what a user saw of the record. An edit made from it is concurrent with every value that is
// not in the screen's history field.
type screen struct {
	version crm.Version
	values  map[string]bool // values of the record
	history map[string]bool // those values, plus all earlier winning and losing ones
}

const (
	simText   = crm.FieldID(16)
	simTags   = crm.FieldID(19)
	simMaster = crm.NodeID(1) // the masters' own node
)

var simRecord = rid(1)

func (state clusterState) clone() clusterState {
	b := *state.memView
	b.records, b.lastSeq, b.refused = maps.Clone(b.records), maps.Clone(b.lastSeq), maps.Clone(b.refused)
	return clusterState{&b, state.lineage, maps.Clone(state.history)}
}

// values returns the record's current values.
func (view *memView) values() map[string]bool {
	r := view.records[simRecord]
	out := map[string]bool{r.Value(simText).Str(): true}
	for _, e := range r.Value(simTags).Set() {
		out[e] = true
	}
	return out
}

// losingValues returns the losing values in the review queue.
func (view *memView) losingValues(tb testing.TB) map[string]bool {
	out := map[string]bool{}
	for _, n := range slices.Concat(view.reviews("conflict"), view.reviews("parked")) {
		var s crm.Side
		mustUnmarshal(tb, n.Value(crm.ReviewLost).Str(), &s)
		out[strings.Trim(string(s.Value), `"`)] = true
	}
	return out
}

// optimisticState returns the branch's base with its pending edits applied.
func (sm *sim) optimisticState(br *branch) clusterState {
	state := br.base.clone()
	for _, raw := range br.mutations[br.lastDecidedSeq:] {
		sm.apply(state, raw, crm.Pending)
	}
	return state
}

// apply decides an encoded mutation against state and stores its writes there.
func (sm *sim) apply(state clusterState, raw []byte, rev crm.Rev) crm.Decision {
	m, err := crm.DecodeMutation(raw)
	if err != nil {
		sm.Fatal(err)
	}
	d, err := decide.Decide(state, m, decide.Env{Business: noopBusiness{}, Rev: rev, HLC: m.HLC, Home: north, Lineage: state.lineage})
	if err != nil {
		sm.Fatal(err)
	}
	for _, r := range d.Writes {
		state.records[r.ID] = r
	}
	for _, c := range m.Ops[0].Cells {
		state.history[c.Value.Str()] = true
		for _, v := range c.Value.Set() {
			state.history[v] = true
		}
	}
	return d
}

// decide applies a mutation at the masters. Every replaced value must be in the history of the author's
// screen, or in the review queue.
func (sm *sim) decide(raw []byte, view screen) {
	m, _ := crm.DecodeMutation(raw)
	before := sm.masters.values()
	sm.masters.rev++
	d := sm.apply(sm.masters, raw, sm.masters.rev)
	sm.masters.lastSeq[m.Node] = m.Seq
	if d.Outcome.Kind == crm.Rejected {
		sm.Fatalf("%+v", d.Outcome)
	}
	after, kept := sm.masters.values(), sm.masters.losingValues(sm.tb)
	for v := range before {
		if !after[v] && !view.history[v] && !kept[v] {
			sm.Fatalf("%q was overwritten silently by edit %d of node %d, whose author had seen %v as %+v, in %+v",
				v, m.Seq, m.Node, view.history, m.Ops[0].BaseVersion, sm.masters.lineage)
		}
	}
	for _, c := range m.Ops[0].Cells {
		if v := c.Value.Str(); c.Field == simText && !after[v] && !kept[v] {
			sm.Fatalf("%q, edit %d of node %d, was lost", v, m.Seq, m.Node)
		}
	}
}

// screensByMutation maps each encoded mutation to the screen that it was made from.
type screensByMutation map[string]screen

func newSim(t *rapid.T, tb testing.TB) *sim {
	sm := &sim{T: t, tb: tb, timeline: 1, masters: clusterState{newMemView(tb), crm.Lineage{Timeline: 1}, map[string]bool{}}}
	sm.masters.decide(tb, simMaster, 1, create(16, simRecord, txt(simText, "start"), crm.Input{Field: simTags, Value: crm.ChoicesValue("first")}))
	maps.Copy(sm.masters.history, sm.masters.values())
	for i := range 3 {
		sm.branches = append(sm.branches, &branch{node: crm.NodeID(2 + i), base: sm.masters.clone()})
	}
	sm.backups = []clusterState{sm.masters.clone()}
	return sm
}

// drawOp returns a random op made from the given screen.
func (sm *sim) drawOp(view screen) crm.Op {
	sm.valuesWritten++
	v := fmt.Sprintf("v%d", sm.valuesWritten)
	op := crm.Op{Kind: crm.OpPatch, Entity: 16, Record: simRecord, BaseVersion: view.version}
	switch rapid.IntRange(0, 3).Draw(sm.T, "kind") {
	case 0:
		op.Kind, op.Cells = crm.OpSetAdd, []crm.Input{{Field: simTags, Value: crm.ChoicesValue("t" + v)}}
	case 1: // replace the whole set: the tags on the screen, with one swapped for a new tag
		tags := slices.Sorted(maps.Keys(view.values))
		tags = slices.DeleteFunc(tags, func(s string) bool { return s[0] != 't' })
		if len(tags) > 0 {
			tags[0] = "t" + v
		}
		op.Cells = []crm.Input{{Field: simTags, Value: crm.ChoicesValue(append(tags, "t"+v)...)}}
	default:
		op.Cells = []crm.Input{txt(simText, v)}
	}
	return op
}

// A value that is replaced unseen is always kept, whatever a restore loses and in whatever order the
// branches push their edits.
func TestFork_NothingIsOverwrittenSilently(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		sm, screenOf := newSim(rt, t), screensByMutation{}
		anyBranch := func() *branch { return rapid.SampledFrom(sm.branches).Draw(rt, "branch") }
		takeScreen := func(state clusterState) {
			sm.screens = append(sm.screens, screen{state.records[simRecord].VersionAt(state.lineage.Timeline), state.values(), maps.Clone(state.history)})
		}
		takeScreen(sm.masters)
		anyScreen := func() screen { return rapid.SampledFrom(sm.screens).Draw(rt, "screen") }
		rt.Repeat(map[string]func(*rapid.T){
			"look":  func(*rapid.T) { takeScreen(sm.optimisticState(anyBranch())) },
			"visit": func(*rapid.T) { takeScreen(sm.masters) },
			"edit": func(*rapid.T) {
				br, view := anyBranch(), anyScreen()
				req := crm.Request{Actor: "ann", Intent: "x", Ops: []crm.Op{sm.drawOp(view)}}
				m := req.Mutation(br.node, br.base.lineage)
				br.hlc = br.hlc.Next(int64(rapid.IntRange(0, 50).Draw(rt, "clock")))
				m.Incarnation, m.Seq, m.Prev, m.HLC = 1, crm.Seq(len(br.mutations)+1), br.chain, br.hlc
				raw := crm.AppendMutation(nil, m)
				br.mutations, br.chain, screenOf[string(raw)] = append(br.mutations, raw), crm.Chain(br.chain, raw), view
			},
			"push": func(*rapid.T) {
				br := anyBranch()
				last := sm.masters.lastSeq[br.node]
				for _, raw := range br.mutations[last:] {
					sm.decide(raw, screenOf[string(raw)])
				}
			},
			"pull": func(*rapid.T) {
				br := anyBranch()
				br.base, br.lastDecidedSeq = sm.masters.clone(), sm.masters.lastSeq[br.node]
			},
			"headOffice": func(*rapid.T) {
				view := anyScreen()
				req := crm.Request{Actor: "boss", Intent: "x", Ops: []crm.Op{sm.drawOp(view)}}
				m := req.Mutation(simMaster, sm.masters.lineage)
				m.Incarnation, m.Seq, m.HLC = 1, sm.masters.lastSeq[simMaster]+1, crm.NewHLC(int64(rapid.IntRange(0, 50).Draw(rt, "clock")))
				sm.decide(crm.AppendMutation(nil, m), view)
			},
			"backUp": func(*rapid.T) { sm.backups = append(sm.backups, sm.masters.clone()) },
			"restore": func(rt *rapid.T) {
				if sm.timeline > 4 {
					rt.Skip()
				}
				sm.timeline++
				from := rapid.SampledFrom(sm.backups).Draw(rt, "backup").clone()
				l, err := from.lineage.Restored(from.rev, sm.timeline)
				if err != nil {
					rt.Fatal(err)
				}
				from.lineage = l
				sm.masters = from
			},
		})
	})
}
