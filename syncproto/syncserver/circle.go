package syncserver

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A circle is what a replica was told in one session of the nodes that it could
// serve, itself among them: one that is no relay hears of itself alone, so that it
// can tell its own edits from those of a copy of its disk. The zero value is ready.
//
// Invariant: once a final batch is applied, the replica knows of each node what was
// decided of its Mutations up to the batch's To, and every outcome that is more
// than acceptance.
type circle struct {
	roster *Roster      // by which the rest was made
	relays bool         // the node is a relay
	nodes  []crm.NodeID // ascending
	told   map[crm.NodeID]syncproto.NodeState
	noted  map[crm.NodeID]crm.Seq // outcomes up to here were sent
}

// follow makes the circle that of the node by the roster.
func (c *circle) follow(r *Roster, n crm.NodeID) {
	if c.roster == r {
		return
	}
	relays := r.Nodes[n].relays()
	if c.told == nil || relays != c.relays { // a new relay is told of itself once more: by that it knows where the rest begins
		c.told, c.noted = map[crm.NodeID]syncproto.NodeState{}, map[crm.NodeID]crm.Seq{}
	}
	c.roster, c.relays, c.nodes = r, relays, []crm.NodeID{n}
	if relays {
		c.nodes = slices.DeleteFunc(sortedKeys(r.Nodes), func(id crm.NodeID) bool { return id != n && !r.Serves(n, id) })
	}
}

// sent notes that the replica will apply b.
func (c *circle) sent(b *syncproto.Batch) {
	if c.told == nil {
		return
	}
	for _, o := range b.Outcomes {
		c.noted[o.Node] = max(c.noted[o.Node], o.Seq)
	}
	for _, n := range b.Nodes {
		c.told[n.Node] = n
		c.noted[n.Node] = max(c.noted[n.Node], n.LastSeq)
	}
}

// since is the Rev from which on the relay has been able to serve the node by the
// roster, or a later one.
func (r *Roster) since(relay, n crm.NodeID) crm.Rev {
	a, b := r.Nodes[relay], r.Nodes[n]
	since := max(a.Since, b.Since)
	for _, s := range []SiteFacts{r.Sites[a.Site], r.Sites[b.Site]} {
		since = max(since, s.Since)
		for _, g := range s.Grants {
			since = max(since, g.Rev)
		}
	}
	return since
}

// nodes adds the states of the nodes of the replica's circle, where they moved, and
// what became of their Mutations where that is more than acceptance. If that does
// not fit, the batch becomes a part without records.
func (p *packer) nodes(r *Roster) error {
	p.circle.follow(r, p.node)
	for _, id := range p.circle.nodes {
		st, known, err := p.tx.Node(id)
		if err != nil {
			return err
		}
		if !known && p.server != 0 {
			return &crm.Error{Code: crm.CodeStale, Op: "read feed", Item: fmt.Sprintf("node %d", id), Message: "this relay was not told of the node yet"}
		}
		now := syncproto.NodeState{Node: id, Incarnation: st.Incarnation, LastSeq: st.LastSeq, LastHash: st.LastHash}
		if was, told := p.circle.told[id]; told && was == now {
			continue
		}
		if err := p.outcomesOf(id, r); err != nil {
			return err
		}
		if p.left < 0 {
			p.cut(p.upto)
			return nil
		}
		p.batch.Nodes = append(p.batch.Nodes, now)
	}
	return nil
}

// outcomesOf adds the outcomes of a node that the relay was not sent, while there
// is room for them. Those of the relay itself are added as any replica's.
func (p *packer) outcomesOf(n crm.NodeID, r *Roster) error {
	if n == p.node {
		return nil
	}
	_, told := p.circle.told[n]
	known := p.cursor // the relay has its outcomes up to here
	if told || p.circle.noted[n] > 0 || r.since(p.node, n) > p.cursor {
		known = 0
	}
	for o, err := range p.tx.Outcomes(n, p.circle.noted[n]) {
		if err != nil {
			return err
		}
		if o.Rev <= known || o.Rev > p.batch.To {
			continue
		}
		if !p.tell(o) {
			return nil
		}
	}
	return nil
}
