package master

import (
	"context"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A batch is the set of requests in one submission.
type batch struct {
	requests   []*commitRequest
	submission syncserver.Submission
	chain      crm.ChainHash // chain hash after the last mutation
	lineage    crm.Lineage
	schema     *crm.Schema // the schema that the mutations were made under
	knownRev   crm.Rev     // this master's revision when the batch was started
}

func (c *committer) newBatch() (*batch, error) {
	b := &batch{submission: syncserver.Submission{Node: c.node, Incarnation: c.incarnation, FirstSeq: c.nextSeq}, chain: c.chain}
	err := c.raftNode.DB().View(func(tx *store.Tx) (err error) {
		b.schema = tx.Schema()
		if b.lineage, err = tx.Lineage(); err != nil {
			return err
		}
		b.knownRev, err = tx.Rev()
		return err
	})
	return b, err
}

// fillBatch adds first to b, followed by as many queued requests as fit into one Raft entry, and assigns
// their sequence numbers.
func (c *committer) fillBatch(b *batch, first *commitRequest) {
	remaining := syncserver.MaxSubmissionBytes
	for req := first; req != nil; req = c.pollQueue() {
		var err error
		if req.request.Ops, err = c.prepare(req.request); err != nil {
			req.fail(err)
			continue
		}
		raw := c.encode(b, req)
		if limit := crm.EditLimit(b.schema, req.request.Intent, req.request.Ops); len(raw) > limit {
			message := fmt.Sprintf("the edit is %d bytes and the limit is %d; split it into smaller edits", len(raw), limit)
			req.fail(&crm.Error{Code: crm.CodeTooLarge, Op: req.request.Intent, Message: message})
			continue
		}
		if _, err := crm.DecodeMutation(raw); err != nil {
			req.fail(&crm.Error{Code: crm.CodeInvalid, Op: "edit", Message: "the edit cannot be encoded", Err: err})
			continue
		}
		if remaining -= len(raw) + syncserver.MutationOverhead; remaining < 0 {
			c.carriedOver = req
			break
		}
		req.receipt = crm.Receipt{Node: c.node, Seq: c.nextSeq + crm.Seq(len(b.requests))}
		if !req.stage.CompareAndSwap(stageWaiting, stageSequenced) {
			continue
		}
		b.requests = append(b.requests, req)
		b.submission.Mutations = append(b.submission.Mutations, raw)
		b.chain = crm.Chain(b.chain, raw)
	}
}

// prepare returns the request's ops as completed by Business.Prepare.
func (c *committer) prepare(req crm.Request) (ops []crm.Op, err error) {
	err = c.raftNode.DB().View(func(tx *store.Tx) (err error) {
		ops, err = c.cfg.Business.Prepare(tx, req.Intent, req.Ops, req.UTCOffset.Date(crm.NewHLC(c.nowMillis()).Time()))
		return err
	})
	return ops, err
}

func (c *committer) encode(b *batch, req *commitRequest) []byte {
	m := req.request.Mutation(c.node, b.lineage)
	m.Incarnation, m.Seq, m.Prev, m.HLC = c.incarnation, c.nextSeq+crm.Seq(len(b.requests)), b.chain, c.clock.Tick()
	m.Schema = b.schema.Version
	m.SetKnownRev(b.knownRev)
	return crm.AppendMutation(nil, m)
}

// split divides a batch into the mutations up to sequence number last and the rest. chain is the chain
// hash before the batch.
func (b *batch) split(last crm.Seq, chain crm.ChainHash) (done, rest *batch) {
	n := 0
	if last >= b.submission.FirstSeq {
		n = int(min(uint64(last-b.submission.FirstSeq)+1, uint64(len(b.requests))))
	}
	head, tail := *b, *b
	head.requests, tail.requests = b.requests[:n], b.requests[n:]
	head.submission.Mutations, tail.submission.Mutations = b.submission.Mutations[:n], b.submission.Mutations[n:]
	tail.submission.FirstSeq += crm.Seq(n)
	head.chain = chain
	for _, raw := range head.submission.Mutations {
		head.chain = crm.Chain(head.chain, raw)
	}
	return &head, &tail
}

// outcomes returns the outcome of each mutation in b. If the reply does not contain them all, as on a
// follower, it waits until this master has applied the batch.
func (c *committer) outcomes(ctx context.Context, b *batch, r syncserver.Reply) ([]crm.Outcome, error) {
	out := make([]crm.Outcome, 0, len(b.requests))
	for _, o := range r.Outcomes {
		if o.Rev != 0 {
			out = append(out, o)
		}
	}
	if len(out) == len(b.requests) {
		return out, nil
	}
	last := b.submission.FirstSeq + crm.Seq(len(b.requests)) - 1
	err := c.raftNode.WaitFor(ctx, "an edit's outcome", func(tx *store.Tx) (bool, error) {
		st, _, err := tx.Node(c.node)
		if err != nil || st.LastSeq < last {
			return false, err
		}
		out = out[:0]
		for i, req := range b.requests {
			o, err := decidedOutcome(tx, c.node, b.submission.FirstSeq+crm.Seq(i), req.request.Ops)
			if err != nil {
				return false, err
			}
			out = append(out, o)
		}
		return true, nil
	})
	return out, err
}

// decidedOutcome returns the outcome of an applied mutation. Accepted outcomes are not stored, so their
// revision is read from the stamp of a value that the mutation set. If all such values have been overwritten,
// the current revision is used as an upper bound.
func decidedOutcome(tx *store.Tx, node crm.NodeID, seq crm.Seq, ops []crm.Op) (crm.Outcome, error) {
	o, stored, err := tx.Outcome(node, seq)
	if stored || err != nil {
		return o, err
	}
	o = crm.Outcome{Node: node, Seq: seq, Kind: crm.Accepted}
	if o.Rev, err = tx.Rev(); err != nil {
		return o, err
	}
	for _, op := range ops {
		r, err := tx.Record(op.Entity, op.Record)
		if err != nil {
			return o, err
		}
		if r == nil {
			continue
		}
		for _, s := range slices.Concat([]crm.Stamp{r.Stamp}, cellStamps(r)) {
			if s.Node == node && s.Seq == seq {
				o.Rev = s.Rev
				return o, nil
			}
		}
	}
	return o, nil
}

func cellStamps(r *crm.Record) (out []crm.Stamp) {
	for _, c := range r.Cells {
		out = append(out, c.Stamp)
	}
	return out
}
