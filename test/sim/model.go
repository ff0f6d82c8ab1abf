package sim

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A model is an in-memory reference implementation of the masters' state machine. It shares only the pure
// domain logic with the FSM. Any difference between the two is a bug in one of them.
type model struct {
	*Timeline
	*memView
	nodes          map[crm.NodeID]*modelNode
	clusterVersion uint64                   // cluster version activated in the log
	edits          map[crm.ChainHash]EditID // edit IDs by the chain hash after their mutation, across all timelines
	lastNumbers    map[string]int64         // by series, the last document number that the masters issued
}

// A modelNode is the model's state of a node.
type modelNode struct {
	incarnation        crm.Incarnation
	lastSeq            crm.Seq
	hash               crm.ChainHash
	hlc                crm.HLC
	frozen             bool
	nonce              [16]byte
	hashes             map[crm.Seq]crm.ChainHash
	outcomes           map[crm.Seq]crm.Outcome
	originals          map[crm.ChainHash]firstDecision // by each chain hash that the mutation has had
	minPendingSeenRevs []minPendingSeenRev             // as reported by the node, in log order
}

// A firstDecision is the outcome that repeats of an edit get.
type firstDecision struct {
	crm.Outcome
	edit EditID
}

// A minPendingSeenRev is the lowest revision that the authors of a node's pending edits had seen, as of a
// log index. rev is 0 if there are no pending edits.
type minPendingSeenRev struct {
	index uint64
	rev   crm.Rev
}

// minPendingSeenRevAt returns the last minPendingSeenRev that the node reported at or before the log
// index.
func (n *modelNode) minPendingSeenRevAt(index uint64) crm.Rev {
	for _, l := range slices.Backward(n.minPendingSeenRevs) {
		if l.index <= index {
			return l.rev
		}
	}
	return 0
}

// A PushResult is the result for one mutation of a push. At most one of Duplicate, Gap, Fork and Fenced is
// set. If one is, Outcome is not a new decision. Gap is the sequence number that the masters expected, and
// Fenced is the node's current incarnation.
type PushResult struct {
	Outcome   crm.Outcome
	Duplicate bool
	Gap       crm.Seq
	Fork      bool
	Fenced    crm.Incarnation
}

func newModel(t *Timeline, records iter.Seq[*crm.Record]) *model {
	return &model{
		Timeline:    t,
		memView:     memViewOf(records),
		nodes:       map[crm.NodeID]*modelNode{},
		edits:       map[crm.ChainHash]EditID{},
		lastNumbers: map[string]int64{},
	}
}

// forkTimeline forks a new timeline at the model's latest revision, with the latest cluster version.
func (m *model) forkTimeline(timeline uint64) {
	m.clusterVersion = uint64(syncproto.MaxVersion)
	m.Timeline = m.Timeline.fork(timeline, 0, m.Head())
}

func newModelNode(inc crm.Incarnation, last crm.Seq, hash crm.ChainHash, hlc crm.HLC) *modelNode {
	return &modelNode{
		incarnation: inc, lastSeq: last, hash: hash, hlc: hlc,
		hashes:    map[crm.Seq]crm.ChainHash{},
		outcomes:  map[crm.Seq]crm.Outcome{},
		originals: map[crm.ChainHash]firstDecision{},
	}
}

// A member is a node's record combined with its site's grants.
type member struct {
	role    string
	site    string
	removed bool
	siteGrants
}

// member returns the node's role, site and grants, or nil if the node has no record.
func (m *model) member(id crm.NodeID) *member {
	for _, r := range m.live(crm.EntityNode) {
		if crm.NodeID(r.Value(crm.NodeNumber).Int()) != id {
			continue
		}
		site := r.Value(crm.NodeSite).Str()
		return &member{role: r.Value(crm.NodeRole).Str(), site: site, removed: r.Value(crm.NodeStatus).Str() == "removed", siteGrants: grantsOf(site, m.live)}
	}
	return nil
}

// push applies a batch of a node's mutations and stops at the first one that cannot be applied. If that
// mutation is invalid or its node is not permitted to push, it gets no PushResult and code says why.
func (m *model) push(
	at time.Duration, index uint64, node crm.NodeID, inc crm.Incarnation, receivedMillis, offset int64, mutations [][]byte,
) (out []PushResult, code crm.Code) {
	n := m.nodes[node]
	if n == nil {
		return nil, crm.CodeForbidden
	}
	for _, raw := range mutations {
		nodeInfo := m.member(node)
		if nodeInfo == nil || nodeInfo.removed {
			return out, crm.CodeForbidden
		}
		mut, err := decodePushed(raw)
		if err != nil || mut.Node != node || mut.Seq == 0 {
			return out, crm.CodeInvalid
		}
		r := PushResult{Outcome: crm.Outcome{Node: node, Seq: mut.Seq}}
		switch knownHash, alreadyApplied := n.hashes[mut.Seq], mut.Seq <= n.lastSeq; {
		case inc != n.incarnation:
			r.Fenced = n.incarnation
		case n.frozen, alreadyApplied && knownHash != mut.chainAfter && knownHash != (crm.ChainHash{}), mut.Seq == n.lastSeq+1 && mut.Prev != n.hash:
			r.Fork, n.frozen = true, true
		case alreadyApplied:
			r.Duplicate, r.Outcome = true, n.outcome(node, mut.Seq)
		case mut.Seq > n.lastSeq+1 && mut.Prev != n.hash:
			r.Gap = n.lastSeq + 1
		default:
			r.Outcome = m.applyNext(at, index, n, nodeInfo, mut, receivedMillis, offset)
		}
		out = append(out, r)
		if r.Gap != 0 || r.Fork || r.Fenced != 0 {
			return out, ""
		}
	}
	return out, ""
}

// outcome returns the outcome of an earlier mutation. The masters store no details for accepted ones.
func (n *modelNode) outcome(node crm.NodeID, seq crm.Seq) crm.Outcome {
	if o, ok := n.outcomes[seq]; ok && o.Kind != crm.Accepted {
		return o
	}
	return crm.Outcome{Node: node, Seq: seq, Kind: crm.Accepted}
}

// A pushedMutation is a mutation of a push, or the placeholder for one that its branch has purged. A
// placeholder has only the sequence number and the hashes.
type pushedMutation struct {
	*crm.Mutation
	redacted   *crm.Redacted // nil unless the mutation is redacted
	chainAfter crm.ChainHash // the node's chain hash after the mutation
}

func decodePushed(raw []byte) (pushedMutation, error) {
	if !crm.IsRedacted(raw) {
		mut, err := crm.DecodeMutation(raw)
		if err != nil {
			return pushedMutation{}, err
		}
		return pushedMutation{mut, nil, crm.Chain(mut.Prev, raw)}, nil
	}
	redacted, err := crm.DecodeRedacted(raw)
	return pushedMutation{redacted.Header(), &redacted, redacted.After}, err
}

func (p pushedMutation) decide(v crm.View, env decide.Env) (crm.Decision, error) {
	if p.redacted != nil {
		return decide.DecideRedacted(v, *p.redacted, env)
	}
	return decide.Decide(v, p.Mutation, env)
}

// applyNext applies the node's next mutation.
func (m *model) applyNext(at time.Duration, index uint64, n *modelNode, nodeInfo *member, mut pushedMutation, receivedMillis, offset int64) crm.Outcome {
	env := decide.Env{
		Rev:      m.Head() + 1,
		HLC:      effectiveTime(mut.HLC, offset, receivedMillis, n.hlc),
		Received: crm.NewHLC(receivedMillis),
		Site:     nodeInfo.site,
		Home:     nodeInfo.home,
		AtMaster: nodeInfo.role == roleMaster,
		Lineage:  m.Lineage,
		Business: rule.Business{},
		Matcher:  dedupe.Matcher{},
	}
	if env.AtMaster {
		env.LastNumber = func(_ *crm.Entity, f *crm.Field) (int64, error) { return m.lastNumbers[f.Series], nil }
	} else {
		env.Writable = nodeInfo.holds
	}
	dec, err := mut.decide(m.memView, env)
	if err != nil {
		panic("sim: in-memory view failed: " + err.Error())
	}
	if mut.redacted == nil {
		m.edits[mut.chainAfter] = editOfActor(mut.Actor)
	}
	edit, original := m.edits[mut.chainAfter], cmp.Or(mut.Original.Chain, mut.chainAfter)
	if first, repeated := n.originals[original]; repeated { // it only uses up a sequence number and a revision
		if known := mut.redacted == nil || edit != 0; known && edit != first.edit {
			panic(fmt.Sprintf("sim: edit %d has the Original of edit %d", edit, first.edit))
		}
		n.originals[mut.chainAfter] = first
		dec = crm.Decision{Outcome: crm.Outcome{Node: mut.Node, Seq: mut.Seq, Rev: env.Rev, Kind: first.Kind, Code: first.Code}}
		edit, mut.Ops, mut.Guards = 0, nil, nil
	} else if mut.redacted == nil {
		first = firstDecision{dec.Outcome, edit}
		n.originals[original], n.originals[mut.chainAfter] = first, first
	}
	for _, r := range dec.Writes {
		m.memView.put(r)
	}
	maps.Copy(m.lastNumbers, dec.Numbers)
	for _, r := range dec.Refused {
		m.memView.refused[r.Record] = r.ReviewItem
	}
	n.lastSeq, n.hash, n.hlc = mut.Seq, mut.chainAfter, env.HLC
	n.hashes[mut.Seq], n.outcomes[mut.Seq] = n.hash, dec.Outcome
	m.addDecision(Decision{
		At:          at,
		Index:       index,
		Rev:         env.Rev,
		Node:        mut.Node,
		Incarnation: n.incarnation,
		Seq:         mut.Seq,
		Chain:       mut.chainAfter,
		Edit:        edit,
		Mutation:    mut.Mutation,
		Outcome:     dec.Outcome,
		Writes:      dec.Writes,
	})
	return dec.Outcome
}

// admit assigns the next incarnation to a node's disk. If the nonce matches the last admission, it returns
// the same incarnation again and sets repeated.
func (m *model) admit(node crm.NodeID, nonce [16]byte) (incarnation crm.Incarnation, repeated bool, code crm.Code) {
	nodeInfo := m.member(node)
	if nodeInfo == nil || nodeInfo.removed {
		return 0, false, crm.CodeForbidden
	}
	n := m.nodes[node]
	if n == nil {
		n = newModelNode(0, 0, crm.ChainHash{}, 0)
		m.nodes[node] = n
	}
	if n.incarnation > 0 && n.nonce == nonce {
		return n.incarnation, true, ""
	}
	n.incarnation++
	n.nonce = nonce
	return n.incarnation, false, ""
}

// setFrozen freezes or thaws a node.
func (m *model) setFrozen(node crm.NodeID, frozen bool) {
	if n := m.nodes[node]; n != nil {
		n.frozen = frozen
	}
}

// effectiveTime returns an edit's effective time. This is its own timestamp corrected by the measured
// clock offset, unless the offset is within measurement error. It is capped at the leader's receive time
// and is after the node's previous edit. Either time is ignored if it is over 5 minutes after the receive time.
func effectiveTime(h crm.HLC, offset, receivedMillis int64, last crm.HLC) crm.HLC {
	const maxMillis = 1<<48 - 1
	if offset > -500 && offset < 500 {
		offset = 0
	}
	ms := min(max(h.Millis()+min(max(offset, -maxMillis), maxMillis), 0), maxMillis)
	corrected := crm.NewHLC(ms) + crm.HLC(uint16(h))
	if last.Millis()-receivedMillis > 300_000 {
		last = 0
	}
	if ms-receivedMillis > 300_000 && last != 0 {
		corrected = 0
	}
	return max(min(corrected, crm.NewHLC(receivedMillis)), last+1)
}

// apply applies a log entry to the model.
func (m *model) apply(at time.Duration, index uint64, e fsm.Entry) ([]PushResult, crm.Code) {
	switch e := e.(type) {
	case fsm.PushEntry:
		return m.push(at, index, e.Node, e.Incarnation, e.ReceivedMillis, e.OffsetMillis, e.Mutations)
	case fsm.AdmitEntry:
		_, _, code := m.admit(e.Node, e.Nonce)
		return nil, code
	case fsm.ActivateEntry:
		m.clusterVersion = max(m.clusterVersion, e.Version)
	case fsm.TrimEntry:
		m.memView.trim(e.Rev)
	case fsm.ReportsEntry:
		for _, r := range e.Reports {
			if n := m.nodes[r.Node]; n != nil {
				n.minPendingSeenRevs = append(n.minPendingSeenRevs, minPendingSeenRev{index, r.MinPendingSeenRev})
			}
		}
	case fsm.FreezeEntry:
		if m.nodes[e.Node] == nil {
			return nil, crm.CodeNotFound
		}
		m.setFrozen(e.Node, e.Reason != "")
	case fsm.ThawEntry:
		if m.nodes[e.Node] == nil {
			return nil, crm.CodeNotFound
		}
		m.setFrozen(e.Node, false)
	}
	return nil, ""
}
