package sim

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// Nodes of a historyBuilder.
const (
	nodeM1 crm.NodeID = 1
	nodeR1 crm.NodeID = 2
	nodeR2 crm.NodeID = 3
)

// A historyBuilder builds a History by hand, with two branches and one master.
type historyBuilder struct {
	*History
	m         *model
	now       time.Duration
	chainTips map[crm.NodeID]crm.Mutation // for each node, Seq is that of its last mutation, and Prev is the chain hash after it
}

// bootstrappedModel returns the model of a newly bootstrapped single-master cluster, and the master's
// entry for historyBuilder.chainTips.
var bootstrappedModel = sync.OnceValues(func() (*model, crm.Mutation) {
	initial := []*crm.Record{
		initialRecord(crm.EntitySite, "site/hq", crm.SiteName, crm.TextValue(headOffice)),
		initialRecord(crm.EntityNode, "node/m1", crm.NodeNumber, crm.IntegerValue(int64(nodeM1)),
			crm.NodeSite, crm.TextValue(headOffice), crm.NodeRole, crm.ChoiceValue(roleMaster)),
	}
	m := newModel(newTimeline(7, 1, slices.Values(initial)), slices.Values(initial))
	m.admit(nodeM1, [16]byte{1})
	b := &historyBuilder{m: m, chainTips: map[crm.NodeID]crm.Mutation{}}
	for _, req := range (clusterSize{masters: 1, replicas: 2, accounts: 5}).requests() {
		if o := b.applyMutation(nodeM1, crm.Mutation{Actor: req.Actor, Intent: req.Intent, Ops: req.Ops}); o.Kind != crm.Accepted {
			panic("a bootstrap edit was " + o.Kind.String() + ": " + o.Message)
		}
	}
	return m, b.chainTips[nodeM1]
})

func newHistoryBuilder() *historyBuilder {
	f, next := bootstrappedModel()
	m := &model{
		Timeline: newTimeline(7, f.Head(), maps.Values(f.records)),
		memView:  f.memView.clone(),
		nodes:    map[crm.NodeID]*modelNode{},
		edits:    map[crm.ChainHash]EditID{},
	}
	m.nodes[nodeM1] = newModelNode(1, next.Seq, next.Prev, 0)
	m.admit(nodeR1, [16]byte{2})
	m.admit(nodeR2, [16]byte{3})
	return &historyBuilder{m: m, now: time.Minute, chainTips: map[crm.NodeID]crm.Mutation{nodeM1: next}, History: &History{
		Timelines: []*Timeline{m.Timeline}, Nodes: map[crm.NodeID]Site{
			nodeM1: {"m1", headOffice, roleMaster}, nodeR1: {"r1", "r1", roleReplica}, nodeR2: {"r2", "r2", roleReplica}}}}
}

func initialRecord(e crm.EntityID, name string, cells ...any) *crm.Record {
	r := &crm.Record{Entity: e, ID: idOf(name), Territory: crm.Shared, Stamp: crm.Stamp{Rev: 1, Actor: "cluster"}, Entered: 1}
	for i := 0; i < len(cells); i += 2 {
		r.Cells = append(r.Cells, crm.Cell{Field: cells[i].(crm.FieldID), Value: cells[i+1].(crm.Value), Stamp: r.Stamp})
	}
	return r
}

// applyMutation applies a mutation to the model.
func (b *historyBuilder) applyMutation(n crm.NodeID, m crm.Mutation) crm.Outcome {
	b.now += time.Second
	m.Node, m.Incarnation, m.Seq, m.Prev, m.HLC = n, 1, b.chainTips[n].Seq+1, b.chainTips[n].Prev, crm.NewHLC(b.now.Milliseconds())
	m.Schema = 1
	raw := crm.AppendMutation(nil, &m)
	b.chainTips[n] = crm.Mutation{Seq: m.Seq, Prev: crm.Chain(m.Prev, raw)}
	results, refused := b.m.push(b.now, uint64(m.Seq), n, 1, b.now.Milliseconds(), 0, [][]byte{raw})
	if refused != "" || len(results) != 1 || results[0].Outcome.Rev == 0 {
		panic(fmt.Sprintf("the model returned %v %s", results, refused))
	}
	return results[0].Outcome
}

// commit records and applies an acknowledged edit whose author saw the records at revision seenRev.
func (b *historyBuilder) commit(n crm.NodeID, seenRev crm.Rev, ops ...crm.Op) *Edit {
	e := &Edit{
		ID:           EditID(len(b.Edits) + 1),
		At:           b.now,
		Node:         n,
		Disk:         DiskID{Node: n},
		NodeTimeline: b.m.ID,
		NodeRev:      seenRev,
		Acked:        true,
		Seq:          b.chainTips[n].Seq + 1,
		Screens:      map[store.RecordKey]Screen{},
	}
	for i := range ops {
		if r := b.m.State(recordOf(ops[i]), seenRev); r != nil {
			ops[i].BaseVersion = crm.Version{Timeline: uint32(b.m.ID), Rev: seenRev}
			e.Screens[recordOf(ops[i])] = screenOf(r, ops[i].BaseVersion, e.At)
		}
	}
	e.Ops = ops
	b.Edits = append(b.Edits, e)
	o := b.applyMutation(n, crm.Mutation{Actor: e.ID.Actor(), Intent: "test", KnownRev: seenRev, Ops: ops, Guards: e.Guards})
	b.ReportedOutcomes = append(b.ReportedOutcomes, ReportedOutcome{Edit: e.ID, Disk: e.Disk, Seq: e.Seq, Decided: true, Outcome: o})
	return e
}

// converge ends the run with every node in the expected state.
func (b *historyBuilder) converge() *historyBuilder {
	b.FaultsClearedAt, b.ConvergedAt = b.now, b.now+time.Second
	for _, n := range slices.Sorted(maps.Keys(b.Nodes)) {
		b.snapshot(n).Final = true
	}
	return b
}

// snapshot records the expected current contents of a node.
func (b *historyBuilder) snapshot(n crm.NodeID) *Snapshot {
	site := b.Nodes[n]
	holds := func(crm.TerritoryID) bool { return true }
	if site.Role == roleReplica {
		holds = b.m.grants(site.Site, b.m.Head()).holds
	}
	s := &Snapshot{At: b.now, Disk: DiskID{Node: n}, Role: site.Role, Timeline: b.m.ID, Rev: b.m.Head()}
	live := b.m.LiveRecordsAt(b.m.Head(), holds)
	for _, k := range slices.SortedFunc(maps.Keys(live), compareKeys) {
		s.Base = append(s.Base, live[k])
	}
	b.Snapshots = append(b.Snapshots, s)
	return s
}

// position returns the expected current position of a replica.
func (b *historyBuilder) position(n crm.NodeID) Position {
	g := b.m.grants(b.Nodes[n].Site, b.m.Head())
	p := Position{
		At:           b.now,
		Disk:         DiskID{Node: n},
		Timeline:     b.m.ID,
		Rev:          b.m.Head(),
		CommittedSeq: b.chainTips[n].Seq,
		LastSeq:      b.chainTips[n].Seq,
		Digests:      map[crm.TerritoryID]store.Digest{},
	}
	for _, t := range append(g.granted, crm.Shared) {
		p.Digests[t] = b.m.Digest(t, p.Rev)
	}
	return p
}

// setText returns an op that sets a text field of the named record.
func setText(e crm.EntityID, name string, f crm.FieldID, text string) crm.Op {
	return crm.Op{Kind: crm.OpPatch, Entity: e, Record: idOf(name), Cells: []crm.Input{{Field: f, Value: crm.TextValue(text)}}}
}

func addPoints(name string, n int64) crm.Op {
	return crm.Op{Kind: crm.OpCounterAdd, Entity: catalog.Contact, Record: idOf(name), Cells: []crm.Input{{Field: counterField, Value: crm.IntegerValue(n)}}}
}

func setTags(name string, tags ...string) crm.Op {
	return crm.Op{Kind: crm.OpPatch, Entity: catalog.Account, Record: idOf(name), Cells: []crm.Input{{Field: 34, Value: crm.ChoicesValue(tags...)}}}
}
