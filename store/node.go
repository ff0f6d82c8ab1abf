package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// A NodeState is what a master stores about a node in order to deduplicate and validate its mutations and
// to fence it.
type NodeState struct {
	Node              crm.NodeID
	Incarnation       crm.Incarnation
	LastSeq           crm.Seq       // highest committed sequence number
	LastHash          crm.ChainHash // chain hash after LastSeq
	LastHLC           crm.HLC       // effective time of LastSeq; never decreases
	Cursor            crm.Rev       // last revision that the node reported as applied
	MinPendingSeenRev crm.Rev       // lowest revision that any pending op of the node refers to; 0 if there is none
	LastContactMillis int64         // time of last contact, in Unix milliseconds
	FrozenReason      string        // why the node is frozen and its history not trusted; "" if it is not
}

const nodeStateSize = 4 + 8 + 16 + 8 + 8 + 8 + 8

func (n NodeState) encode() []byte {
	b := binary.BigEndian.AppendUint32(nil, uint32(n.Incarnation))
	b = binary.BigEndian.AppendUint64(b, uint64(n.LastSeq))
	b = append(b, n.LastHash[:]...)
	for _, v := range []uint64{uint64(n.LastHLC), uint64(n.Cursor), uint64(n.MinPendingSeenRev), uint64(n.LastContactMillis)} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return append(b, n.FrozenReason...)
}

func decodeNodeState(id crm.NodeID, b []byte) (NodeState, error) {
	if len(b) < nodeStateSize {
		return NodeState{}, errWrongLength
	}
	uint64At := func(at int) uint64 { return binary.BigEndian.Uint64(b[at:]) }
	return NodeState{Node: id, Incarnation: crm.Incarnation(binary.BigEndian.Uint32(b)), LastSeq: crm.Seq(uint64At(4)),
		LastHash: crm.ChainHash(b[12:28]), LastHLC: crm.HLC(uint64At(28)), Cursor: crm.Rev(uint64At(36)), MinPendingSeenRev: crm.Rev(uint64At(44)),
		LastContactMillis: int64(uint64At(52)), FrozenReason: string(b[nodeStateSize:])}, nil
}

// Node returns the stored state of the node and whether there is any.
func (tx *Tx) Node(id crm.NodeID) (NodeState, bool, error) {
	v, err := tx.getChecksummed(bucketNode, nodeKey(id))
	if err != nil || v == nil {
		return NodeState{Node: id}, false, err
	}
	n, err := decodeNodeState(id, v)
	if err != nil {
		return n, false, tx.f.kv.CorruptError(fmt.Sprintf("node %d", id), err)
	}
	return n, true, nil
}

// SetNode stores the state of n.Node.
func (tx *Tx) SetNode(n NodeState) error {
	return tx.putChecksummed(bucketNode, nodeKey(n.Node), n.encode())
}

// ClearNodes deletes the state of every node.
func (tx *Tx) ClearNodes() error { return tx.clearBucket(bucketNode) }

// Nodes yields the state of all nodes in ID order. Do not write to the transaction while iterating.
func (tx *Tx) Nodes() iter.Seq2[NodeState, error] {
	return func(yield func(NodeState, error) bool) {
		c := tx.topBucket(bucketNode).Cursor()
		for k, _ := c.First(); k != nil; k, _ = c.Next() {
			if len(k) != 4 {
				yield(NodeState{}, tx.f.kv.CorruptError("node", errWrongLength))
				return
			}
			n, _, err := tx.Node(crm.NodeID(binary.BigEndian.Uint32(k)))
			if !yield(n, err) || err != nil {
				return
			}
		}
	}
}

// PutOutcome stores the outcome of a mutation. An outcome that only says "accepted" need not be stored: a
// committed mutation without a stored outcome was accepted.
func (tx *Tx) PutOutcome(o crm.Outcome) error {
	return tx.putChecksummed(bucketOutcome, outcomeKey(o.Node, o.Seq), crm.AppendOutcome(nil, o))
}

// Outcome returns the stored outcome of the node's mutation.
func (tx *Tx) Outcome(node crm.NodeID, seq crm.Seq) (crm.Outcome, bool, error) {
	k := outcomeKey(node, seq)
	v, err := tx.getChecksummed(bucketOutcome, k)
	if err != nil || v == nil {
		return crm.Outcome{}, false, err
	}
	o, err := tx.decodeOutcome(k, v)
	return o, err == nil, err
}

// eraseOutcomeMessage clears the message of the outcome that a review item refers to, because the message
// repeats data that was erased from the item.
func (tx *Tx) eraseOutcomeMessage(reviewItem *crm.Record) error {
	o, ok, err := tx.Outcome(crm.NodeID(reviewItem.Value(crm.ReviewNode).Int()), crm.Seq(reviewItem.Value(crm.ReviewSeq).Int()))
	if !ok || o.Message == "" || err != nil {
		return err
	}
	o.Message = ""
	return tx.PutOutcome(o)
}

func (tx *Tx) decodeOutcome(k, v []byte) (crm.Outcome, error) {
	o, err := decodeOutcome(v)
	if err != nil {
		return o, tx.f.kv.CorruptError(fmt.Sprintf("outcome %x", k), err)
	}
	return o, nil
}

func decodeOutcome(v []byte) (crm.Outcome, error) {
	o, rest, err := crm.DecodeOutcome(v)
	if err == nil && len(rest) > 0 {
		err = errWrongLength
	}
	return o, err
}

// Outcomes yields the stored outcomes of the node's mutations after since, in Seq order. Do not write to
// the transaction while iterating.
func (tx *Tx) Outcomes(node crm.NodeID, since crm.Seq) iter.Seq2[crm.Outcome, error] {
	return tx.outcomes(keyRange{lo: outcomeKey(node, since+1), hi: prefixEnd(nodeKey(node))})
}

// AllOutcomes yields the stored outcomes of all nodes, ordered by node and Seq. Do not write to the
// transaction while iterating.
func (tx *Tx) AllOutcomes() iter.Seq2[crm.Outcome, error] { return tx.outcomes(keyRange{}) }

func (tx *Tx) outcomes(rng keyRange) iter.Seq2[crm.Outcome, error] {
	return func(yield func(crm.Outcome, error) bool) {
		c := newRowCursor(rowSource{bucket: tx.topBucket(bucketOutcome)}, rng, false)
		for ; c.key != nil; c.next() {
			v, err := checksum.Verify(c.key, c.value)
			if err != nil {
				yield(crm.Outcome{}, tx.f.kv.CorruptError("outcome", err))
				return
			}
			o, err := tx.decodeOutcome(c.key, v)
			if !yield(o, err) || err != nil {
				return
			}
		}
	}
}

// DropOutcomes deletes the stored outcomes of the node's mutations after since, which will be decided
// again.
func (tx *Tx) DropOutcomes(node crm.NodeID, since crm.Seq) error {
	var seqs []crm.Seq
	for o, err := range tx.Outcomes(node, since) {
		if err != nil {
			return err
		}
		seqs = append(seqs, o.Seq)
	}
	for _, seq := range seqs {
		if err := tx.delete(bucketOutcome, outcomeKey(node, seq)); err != nil {
			return err
		}
	}
	return nil
}

// Stage stores an item of a catch-up that has not been applied yet. Items are ordered by key, and an item
// with the same key is replaced.
func (tx *Tx) Stage(key, item []byte) error { return tx.putChecksummed(bucketStage, key, item) }

// Staged yields the staged items in key order. Keys and items are valid until the transaction ends. Do not
// call Stage while iterating.
func (tx *Tx) Staged() iter.Seq2[StagedItem, error] {
	return func(yield func(StagedItem, error) bool) {
		c := tx.topBucket(bucketStage).Cursor()
		for k, v := c.First(); k != nil; k, v = c.Next() {
			item, err := checksum.Verify(k, v)
			if err != nil {
				err = tx.f.kv.CorruptError(fmt.Sprintf("stage %x", k), fmt.Errorf("%w: %w", ErrStagingCorrupt, err))
			}
			if !yield(StagedItem{k, item}, err) || err != nil {
				return
			}
		}
	}
}

// A StagedItem is an item stored by Stage.
type StagedItem struct{ Key, Item []byte }

// HasStaged reports whether the key of any staged item begins with prefix.
func (tx *Tx) HasStaged(prefix []byte) bool {
	key, _ := tx.topBucket(bucketStage).Seek(prefix)
	return key != nil && bytes.HasPrefix(key, prefix)
}

// ClearStaged drops all staged items, and the records of any [Loader].
func (tx *Tx) ClearStaged() error {
	return errors.Join(tx.clearBucket(bucketStage), tx.clearBucket(bucketLoad))
}
