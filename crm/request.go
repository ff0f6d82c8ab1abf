package crm

import "slices"

// A Request is an edit that no node has accepted yet. Once accepted, it becomes a Mutation.
type Request struct {
	Actor  string
	Intent string
	Ops    []Op
	Guards []Guard
	Result Result      // what the response to the request contains
	Key    *RequestKey // nil: the request has no idempotency key

	UTCOffset UTCOffset // of the actor's time zone now
}

// Mutation converts r to a mutation at a node whose base has lineage l. The caller sets its number, clock
// and chain hash. Each op's BaseVersion is narrowed to what the node can verify: a version from another
// node covers no pending edits, one from an earlier timeline is capped at the fork, and one from an
// unknown timeline covers nothing.
func (r Request) Mutation(node NodeID, l Lineage) *Mutation {
	m := &Mutation{Node: node, Timeline: l.Timeline, UTCOffset: r.UTCOffset, Actor: r.Actor, Intent: r.Intent, Ops: slices.Clone(r.Ops), Guards: r.Guards}
	if r.Key != nil {
		m.Key, m.Result = r.Key, r.Result
	}
	for i := range m.Ops {
		op := &m.Ops[i]
		op.Cells, op.BaseVersion = slices.Clone(op.Cells), l.narrowVersion(op.BaseVersion, node)
		op.BaseVersion.Timeline = uint32(m.Timeline)
	}
	return m
}

// A Receipt reports the status of a Request.
type Receipt struct {
	Node    NodeID
	Seq     Seq
	Outcome *Outcome // nil while the edit is only saved locally

	// A node's Commit leaves the rest empty; app.Write fills it in.
	Intent   string
	Result   Result
	Replayed bool // an earlier attempt with the same idempotency key committed the edit
}
