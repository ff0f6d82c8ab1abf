package store

import (
	"encoding/binary"
	"fmt"
	"iter"

	"github.com/tradepost-crm/tradepost/crm"
)

// A NodeState is what a master stores about a node in order to deduplicate and validate its mutations and
// to fence it.
type NodeState struct {
	Node              crm.NodeID
	Incarnation       crm.Incarnation
	LastSeq           crm.Seq       // highest committed sequence number
	LastHash          crm.ChainHash // chain hash after LastSeq
	LastHLC           crm.HLC       // effective time of LastSeq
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
