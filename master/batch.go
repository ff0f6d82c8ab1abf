package master

import (
	"context"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A batch is what one submission carries.
type batch struct {
	intakes []*intake
	sub     syncserver.Submission
	chain   crm.ChainHash // after the last
	lineage crm.Lineage
	schema  crm.Rev // version of the schema that the Mutations are made under
	knew    crm.Rev // up to which this master knows the records
}

func (a *author) newBatch() (*batch, error) {
	b := &batch{sub: syncserver.Submission{Node: a.m.node, Incarnation: a.incarnation, First: a.next}, chain: a.chain}
	err := a.m.ledger.db().View(func(tx *store.Tx) (err error) {
		b.schema = tx.Schema().Version
		if b.lineage, err = tx.Lineage(); err != nil {
			return err
		}
		b.knew, err = tx.Rev()
		return err
	})
	return b, err
}

// gather numbers first and what else waits, as much as one entry holds.
func (a *author) gather(b *batch, first *intake) {
	room := syncserver.Room
	for in := first; in != nil; in = a.waiting() {
		var err error
		if in.request.Ops, err = a.price(in.request.Ops); err != nil {
			in.fail(err)
			continue
		}
		raw := a.encode(b, in)
		if len(raw) > crm.MaxMutation {
			in.fail(&crm.Error{Code: crm.CodeTooLarge, Op: in.request.Intent, Message: fmt.Sprintf("the edit takes %d bytes and %d are allowed; save it in parts", len(raw), crm.MaxMutation)})
			continue
		}
		if _, err := crm.DecodeMutation(raw); err != nil {
			in.fail(&crm.Error{Code: crm.CodeInvalid, Op: "edit", Message: "it cannot be sent", Err: err})
			continue
		}
		if room -= len(raw) + syncserver.RoomHead; room < 0 {
			a.held = in
			break
		}
		in.receipt = crm.Receipt{Node: a.m.node, Seq: a.next + crm.Seq(len(b.intakes))}
		if !in.stage.CompareAndSwap(waiting, taken) {
			continue
		}
		b.intakes = append(b.intakes, in)
		b.sub.Mutations = append(b.sub.Mutations, raw)
		b.chain = crm.Chain(b.chain, raw)
	}
}

// price fills in the prices that new lines leave empty.
func (a *author) price(ops []crm.Op) ([]crm.Op, error) {
	err := a.m.ledger.db().View(func(tx *store.Tx) (err error) {
		ops, err = derive.Priced(tx, ops, crm.NewHLC(a.m.millis()))
		return err
	})
	return ops, err
}

func (a *author) encode(b *batch, in *intake) []byte {
	m := in.request.Mutation(a.m.node, b.lineage)
	m.Incarnation, m.Seq, m.Prev, m.HLC = a.incarnation, a.next+crm.Seq(len(b.intakes)), b.chain, a.m.clock.Tick()
	m.Schema = b.schema
	m.Knew(b.knew)
	return crm.AppendMutation(nil, m)
}

// split parts a batch that follows chain into what is up to last and the rest.
func (b *batch) split(last crm.Seq, chain crm.ChainHash) (done, rest *batch) {
	n := 0
	if last >= b.sub.First {
		n = int(min(uint64(last-b.sub.First)+1, uint64(len(b.intakes))))
	}
	one, two := *b, *b
	one.intakes, two.intakes = b.intakes[:n], b.intakes[n:]
	one.sub.Mutations, two.sub.Mutations = b.sub.Mutations[:n], b.sub.Mutations[n:]
	two.sub.First += crm.Seq(n)
	one.chain = chain
	for _, raw := range one.sub.Mutations {
		one.chain = crm.Chain(one.chain, raw)
	}
	return &one, &two
}

// outcomes returns what became of each Mutation: the leader knows at once, other
// masters when they have applied it.
func (a *author) outcomes(ctx context.Context, b *batch, r syncserver.Reply) ([]crm.Outcome, error) {
	out := make([]crm.Outcome, 0, len(b.intakes))
	for _, o := range r.Outcomes {
		if o.Rev != 0 {
			out = append(out, o)
		}
	}
	if len(out) == len(b.intakes) {
		return out, nil
	}
	last := b.sub.First + crm.Seq(len(b.intakes)) - 1
	err := a.m.waitFor(ctx, "an edit's outcome", func(tx *store.Tx) (bool, error) {
		st, _, err := tx.Node(a.m.node)
		if err != nil || st.LastSeq < last {
			return false, err
		}
		out = out[:0]
		for i, in := range b.intakes {
			o, err := decidedOutcome(tx, a.m.node, b.sub.First+crm.Seq(i), in.request.Ops)
			if err != nil {
				return false, err
			}
			out = append(out, o)
		}
		return true, nil
	})
	return out, err
}

// decidedOutcome returns the outcome of a decided Mutation. Acceptances are not
// kept: their Rev is that of a value that the Mutation set, or, where all have
// been set again since, one at which it was decided for certain.
func decidedOutcome(tx *store.Tx, node crm.NodeID, seq crm.Seq, ops []crm.Op) (crm.Outcome, error) {
	o, kept, err := tx.Outcome(node, seq)
	if kept || err != nil {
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
		for _, s := range slices.Concat([]crm.Stamp{r.Stamp}, stampsOf(r)) {
			if s.Node == node && s.Seq == seq {
				o.Rev = s.Rev
				return o, nil
			}
		}
	}
	return o, nil
}

func stampsOf(r *crm.Record) (out []crm.Stamp) {
	for _, c := range r.Cells {
		out = append(out, c.Stamp)
	}
	return out
}
