package syncserver

import (
	"encoding/binary"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// chainName is the name of the store's blob that holds the chain hash after one
// of a node's Mutations: seq 8, big-endian ‖ hash 16. The last syncproto.MaxTrail
// of each node are kept.
func chainName(n crm.NodeID, s crm.Seq) string {
	return fmt.Sprintf("chain/%d/%d", n, s%syncproto.MaxTrail)
}

// lastName is the name of the store's blob that holds, as chainName's does, the last
// of a node's Mutations that was decided under an incarnation. The disk that had it
// finds its place by that, however far others have gone since.
func lastName(n crm.NodeID, i crm.Incarnation) string { return fmt.Sprintf("last/%d/%d", n, i) }

// SetChain keeps the chain hash after a node's Mutation.
func SetChain(tx *store.Tx, n crm.NodeID, s crm.Seq, hash crm.ChainHash) error {
	return setMark(tx, chainName(n, s), s, hash)
}

// EndIncarnation keeps where a node stands that gets another incarnation.
func EndIncarnation(tx *store.Tx, n store.NodeState) error {
	if n.LastSeq == 0 {
		return nil
	}
	return setMark(tx, lastName(n.Node, n.Incarnation), n.LastSeq, n.LastHash)
}

func setMark(tx *store.Tx, name string, s crm.Seq, hash crm.ChainHash) error {
	return tx.SetMeta(name, append(binary.BigEndian.AppendUint64(nil, uint64(s)), hash[:]...))
}

// markIn returns a Mutation and the chain hash after it.
func markIn(tx *store.Tx, name string) (s crm.Seq, hash crm.ChainHash, kept bool, err error) {
	b, err := tx.Meta(name)
	if err != nil || len(b) != 8+len(hash) {
		return 0, hash, false, err
	}
	return crm.Seq(binary.BigEndian.Uint64(b)), crm.ChainHash(b[8:]), true, nil
}

// ChainIn returns the chain hash after a node's Mutation, and whether it is kept.
func ChainIn(tx *store.Tx, n crm.NodeID, s crm.Seq) (hash crm.ChainHash, kept bool, err error) {
	seq, hash, kept, err := markIn(tx, chainName(n, s))
	return hash, kept && seq == s, err
}

// parts reports whether the disk's history may not be the beginning or the end of
// the cluster's of the node.
func (s Standing) parts(h *syncproto.Hello) bool {
	last := h.NextSeq - 1
	return s.Thawed() || h.Incarnation < s.State.Incarnation || last < s.State.LastSeq || last == s.State.LastSeq && h.Chain != s.State.LastHash
}

// trail reads what syncproto.Welcome.Trail is for a disk.
func trail(tx *store.Tx, s Standing, h *syncproto.Hello) (out []crm.ChainHash, err error) {
	if h.NextSeq == 0 || !s.parts(h) {
		return nil, nil
	}
	names := []string{lastName(h.Node, h.Incarnation)}
	for slot := range crm.Seq(syncproto.MaxTrail) {
		names = append(names, chainName(h.Node, slot))
	}
	kept := map[crm.Seq]crm.ChainHash{}
	for _, name := range names {
		seq, hash, ok, err := markIn(tx, name)
		if err != nil {
			return nil, err
		}
		if ok && seq <= min(h.NextSeq-1, s.State.LastSeq) && len(kept) < syncproto.MaxTrail {
			kept[seq] = hash
		}
	}
	for _, seq := range sortedKeys(kept) {
		out = append(out, kept[seq])
	}
	return out, nil
}
