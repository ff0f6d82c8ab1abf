package syncserver

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A downstreamSet tracks which node states and outcomes a replica has been sent in one session, both its own
// and those of the nodes that it may serve as a relay. A replica that is not a relay receives only its own
// state, which lets it distinguish its edits from those of a clone of its disk. The zero value is ready.
//
// Invariant: after applying a final batch, the replica knows which mutations of each node were decided up
// to the batch's To, and every outcome other than plain acceptance.
type downstreamSet struct {
	membership      *Membership  // the membership that the other fields were computed from
	isRelay         bool         // whether the replica is a relay
	nodes           []crm.NodeID // the replica and the nodes that it may serve, in ascending order
	sentStates      map[crm.NodeID]syncproto.NodeState
	sentOutcomeSeqs map[crm.NodeID]crm.Seq // for each node, the sequence number up to which its outcomes have been sent
}

// update recomputes the set for node n if the membership has changed.
func (c *downstreamSet) update(r *Membership, n crm.NodeID) {
	if c.membership == r {
		return
	}
	isRelay := r.Nodes[n].isRelay()
	// start over if the relay role changed; a new relay gets its own state again, which marks where the
	// downstream states start
	if c.sentStates == nil || isRelay != c.isRelay {
		c.sentStates = map[crm.NodeID]syncproto.NodeState{}
	}
	if c.sentOutcomeSeqs == nil || c.membership != nil && isRelay != c.isRelay { // keep those of a resumed catch-up
		c.sentOutcomeSeqs = map[crm.NodeID]crm.Seq{}
	}
	c.membership, c.isRelay, c.nodes = r, isRelay, []crm.NodeID{n}
	if isRelay {
		c.nodes = slices.DeleteFunc(sortedKeys(r.Nodes), func(id crm.NodeID) bool { return id != n && !r.MayServe(n, id) })
	}
}

// recordSent records that b was sent to the replica.
func (c *downstreamSet) recordSent(b *syncproto.Batch) {
	if c.sentStates == nil {
		return
	}
	for _, o := range b.Outcomes {
		c.sentOutcomeSeqs[o.Node] = max(c.sentOutcomeSeqs[o.Node], o.Seq)
	}
	for _, n := range b.Nodes {
		c.sentStates[n.Node] = n
		c.sentOutcomeSeqs[n.Node] = max(c.sentOutcomeSeqs[n.Node], n.LastSeq)
	}
}

// mayServeSince returns an upper bound on the revision since which the relay has been allowed to serve the
// node.
func (m *Membership) mayServeSince(relay, n crm.NodeID) crm.Rev {
	a, b := m.Nodes[relay], m.Nodes[n]
	since := max(a.ChangedRev, b.ChangedRev)
	for _, s := range []SiteInfo{m.Sites[a.Site], m.Sites[b.Site]} {
		since = max(since, s.ChangedRev)
		for _, g := range s.Grants {
			since = max(since, g.Rev)
		}
	}
	return since
}

// addNodeStates adds the changed states of the nodes in the replica's downstream set, and their outcomes
// other than plain acceptance. If they do not fit, the batch becomes a non-final batch without records.
func (p *packer) addNodeStates(r *Membership) error {
	p.downstream.update(r, p.node)
	for _, id := range p.downstream.nodes {
		st, known, err := p.tx.Node(id)
		if err != nil {
			return err
		}
		if !known && p.relayID != 0 {
			return &crm.Error{Code: crm.CodeStale, Op: "read feed", Item: fmt.Sprintf("node %d", id),
				Message: "this relay has not received the node's state yet"}
		}
		current := syncproto.NodeState{Node: id, Incarnation: st.Incarnation, LastSeq: st.LastSeq, LastHash: st.LastHash}
		if previous, ok := p.downstream.sentStates[id]; ok && previous == current {
			continue
		}
		if err := p.addDownstreamOutcomes(id, r); err != nil {
			return err
		}
		if p.remaining < 0 {
			p.makeNonFinal()
			return nil
		}
		p.batch.Nodes = append(p.batch.Nodes, current)
	}
	return nil
}

// addDownstreamOutcomes adds a node's outcomes that the relay has not been sent, as many as fit. The
// relay's own outcomes are added by addOwnOutcomes, as for any replica.
func (p *packer) addDownstreamOutcomes(n crm.NodeID, r *Membership) error {
	if n == p.node {
		return nil
	}
	_, stateSent := p.downstream.sentStates[n]
	since := r.mayServeSince(p.node, n)
	known := p.cursor // the relay already has this node's outcomes up to this revision
	if stateSent || p.downstream.sentOutcomeSeqs[n] > 0 || since > p.cursor {
		known = 0
	}
	for o, err := range p.tx.Outcomes(n, p.downstream.sentOutcomeSeqs[n]) {
		if err != nil {
			return err
		}
		if o.Rev <= known || o.Rev > p.batch.To {
			continue
		}
		if o.Rev < since {
			o.Message = "" // it may name a record of a territory that only the node had then
		}
		if !p.addOutcome(o) {
			return nil
		}
	}
	return nil
}
