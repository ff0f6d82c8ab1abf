package replica

import (
	"fmt"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// renumber puts the edits that an old copy of the disk has taken behind the ones
// that the masters have of this node.
//
// Simple version: each unsent Mutation gets the next number after w.LastSeq and
// is chained to the one before. What complicates it:
//
//   - A number that this disk has given already names nothing else. Where it has
//     gone further than the masters, the numbers up to there are left out.
//   - The outbox of a copy may hold Mutations that were sent after the copy was made.
//     They stay, and the feed will settle them; the masters' chain hashes say which
//     they are. If they do not tell, or do not remember so far back, all are sent
//     again: a repeated edit is seen and a lost one is not.
//   - While two disks were in session at once, a batch may have said of
//     a number that it was decided, and it was the other disk's. What this one had under
//     it is in the tail, and pending after all.
//   - While the base is moved to restored masters it shows what they have lost. That is
//     sent again, and stays in the tail until the base has moved.
func renumber(j *store.JTx, id *store.Identity, w *syncproto.Welcome, at position) (*renumbering, error) {
	own, err := parting(j, id, w)
	if err != nil {
		return nil, err
	}
	var shown []movable
	if at.isMoving() {
		shown, err = lostBy(j, id.Node, own, at.rev)
	} else if own > 0 {
		_, err = j.Reopen(own - 1)
	}
	if err != nil {
		return nil, err
	}
	moved, known, err := unsent(j, id.Node, own)
	if err != nil {
		return nil, err
	}
	moved = append(shown, moved...)
	next, chain := max(w.LastSeq+1, id.NextSeq), w.LastHash
	out := &renumbering{had: id.NextSeq - 1, masters: w.LastSeq, known: known, names: map[crm.Seq]crm.Seq{}}
	s := screens{names: out.names, shared: max(own, 1) - 1, made: map[crm.RecordID]bool{}}
	for i, m := range moved {
		out.names[m.Seq] = next + crm.Seq(i)
		s.note(&m.Mutation)
	}
	for i := range moved {
		if chain, err = move(j, &moved[i], s, chain); err != nil {
			return nil, err
		}
	}
	if len(shown) > 0 {
		if _, err := j.Settle(next+crm.Seq(len(shown))-1, undated); err != nil {
			return nil, err
		}
	}
	id.NextSeq, id.Chain = next+crm.Seq(len(moved)), chain
	out.last = id.NextSeq - 1
	return out, nil
}

// metaParted is the name in the journal of the last Seq that the masters had of this
// node when its edits were renumbered: 8 bytes.
const metaParted = "parted"

// hidesOwn reports whether the masters may have edits of this node, from before its
// edits were renumbered, that are neither in the base yet nor pending. The Seq of
// whoever reads meanwhile would take them in.
func hidesOwn(j *store.JTx, tx *store.Tx) (bool, error) {
	parted, err := number(j, metaParted)
	if err != nil || parted == 0 {
		return false, err
	}
	decided, err := number(tx, metaDecided)
	return decided < parted, err
}

// parting returns the number of the first edit of this disk that is not among those
// that the masters have, 0 if w does not tell. A chain hash stands for all edits up
// to its own.
func parting(j *store.JTx, id *store.Identity, w *syncproto.Welcome) (own crm.Seq, err error) {
	if slices.Contains(w.Trail, id.Chain) {
		return id.NextSeq, nil
	}
	theirs := make(map[crm.ChainHash]bool, len(w.Trail))
	for _, hash := range w.Trail {
		theirs[hash] = true
	}
	for _, part := range []iter.Seq2[store.Entry, error]{j.Tail(0), j.Outbox(0)} {
		for e, err := range part {
			if err != nil {
				return 0, err
			}
			if theirs[e.Chain] {
				own = max(own, e.Seq+1)
			}
		}
	}
	return own, nil
}

// A renumbering says what renumber did.
type renumbering struct {
	had, masters, last crm.Seq             // the newest Seq before, of the masters, and now
	known              []crm.Seq           // of the outbox, taken to be what the masters have
	names              map[crm.Seq]crm.Seq // old number → new one
}

// move appends m under its new number and returns the chain hash after it.
func move(j *store.JTx, m *movable, s screens, prev crm.ChainHash) (crm.ChainHash, error) {
	if err := j.DropTail(m.Seq); err != nil {
		return prev, err
	}
	s.rename(&m.Mutation, prev)
	if m.withheld {
		chain := crm.Withheld{Node: m.Node, Seq: m.Seq, Prev: prev}.Renumbered().After
		return chain, j.Append(store.Entry{Seq: m.Seq, At: m.at, Chain: chain, Rev: crm.Pending, Withheld: true})
	}
	if err := putKey(j, &m.Mutation, m.at); err != nil { // it names the edit by its number
		return prev, err
	}
	encoded := crm.AppendMutation(nil, &m.Mutation)
	chain := crm.Chain(prev, encoded)
	return chain, j.Append(store.Entry{Seq: m.Seq, At: m.at, Chain: chain, Bytes: encoded})
}

// A movable is a Mutation of the outbox under its old number.
type movable struct {
	crm.Mutation
	at       int64
	withheld bool // only node and number are known
}

// lostBy returns the Mutations of the tail that restored masters lack: from own on, or
// if that is not known those that were not decided up to the fork.
func lostBy(j *store.JTx, node crm.NodeID, own crm.Seq, fork crm.Rev) ([]movable, error) {
	if own > 0 {
		return movables(j.Tail(own-1), node)
	}
	for e, err := range j.Tail(0) {
		if err != nil || e.Rev > fork {
			return movables(j.Tail(max(e.Seq, 1)-1), node)
		}
	}
	return nil, nil
}

// movables returns the Mutations of entries.
func movables(entries iter.Seq2[store.Entry, error], node crm.NodeID) (out []movable, err error) {
	for e, err := range entries {
		if err != nil {
			return nil, err
		}
		if e.Withheld {
			out = append(out, movable{crm.Mutation{Node: node, Seq: e.Seq}, e.At, true})
			continue
		}
		m, err := crm.DecodeMutation(e.Bytes)
		if err != nil {
			return nil, fmt.Errorf("journal entry %d: %w", e.Seq, err)
		}
		out = append(out, movable{*m, e.At, false})
	}
	return out, nil
}

// unsent takes the Mutations from own on out of the outbox into the tail,
// and with them, since the queue is settled from its front, those before, which
// the masters have.
func unsent(j *store.JTx, node crm.NodeID, own crm.Seq) (moved []movable, known []crm.Seq, err error) {
	all, err := movables(j.Outbox(0), node)
	if err != nil || len(all) == 0 {
		return nil, nil, err
	}
	for _, m := range all {
		if m.Seq < own {
			known = append(known, m.Seq)
		}
		if _, err := j.Untouch(m.Seq); err != nil {
			return nil, nil, err
		}
	}
	_, err = j.Settle(all[len(all)-1].Seq, undated)
	return all[len(known):], known, err
}

// screens is what the authors of the moved edits had seen.
type screens struct {
	names  map[crm.Seq]crm.Seq
	shared crm.Seq               // up to here this disk and the masters have the same edits
	made   map[crm.RecordID]bool // records that the moved edits make
}

func (s screens) note(m *crm.Mutation) {
	for _, op := range m.Ops {
		if op.Kind.MayCreate() {
			s.made[op.Record] = true
		}
	}
}

// rename gives m its new number. Its author's screen showed moved edits, whose
// new numbers are above those of edits that it did not show and that the masters
// have from the other copy. A Seq cannot name the ones without the others, so
// only for a record made here does it follow; else the moved edits count as
// unseen too, and a master keeps what they overwrite.
func (s screens) rename(m *crm.Mutation, prev crm.ChainHash) {
	m.Seq, m.Prev = s.names[m.Seq], prev
	for i := range m.Ops {
		seen := &m.Ops[i].Seen
		seq, moved := s.names[seen.Seq]
		switch {
		case moved && s.made[m.Ops[i].Record]:
			seen.Seq = seq
		case moved:
			seen.Seq = s.shared
		}
	}
}

// renumbered makes a renumbering known, also to those who wait for an old number.
func (r *Replica) renumbered(n *renumbering) {
	r.cfg.Logger.Error("this disk was rolled back: its new edits were renumbered", "had", n.had, "masters_have", n.masters, "renumbered", len(n.names), "taken_to_be_sent", n.known)
	r.cfg.Metrics.resync.WithLabelValues("rollback").Inc()
	r.mu.Lock()
	defer r.mu.Unlock()
	for old, seq := range n.names {
		r.moves[old] = seq
	}
	r.rolledBack = false
	r.pos.last = max(r.pos.last, n.last)
}

// renamed returns the number under which a Mutation of this node goes now.
func (r *Replica) renamed(seq crm.Seq) crm.Seq {
	r.mu.Lock()
	defer r.mu.Unlock()
	for {
		now, ok := r.moves[seq]
		if !ok || now == seq {
			return seq
		}
		seq = now
	}
}

// chainLost reports whether this node cannot chain an edit to the one before,
// because its journal is older than its base.
func (r *Replica) chainLost() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rolledBack
}

// refoldAll folds the overlay anew from the outbox.
func (r *Replica) refoldAll() error {
	r.setUnfolded()
	return r.folding(func(bool) error {
		return r.journal.Update(func(j *store.JTx) error {
			return r.base.View(func(tx *store.Tx) error {
				if rev, err := tx.Rev(); err != nil || rev == 0 {
					return err
				}
				f, err := r.newFolder(j, tx)
				if err != nil {
					return err
				}
				return f.all()
			})
		})
	})
}
