package syncserver

import (
	"encoding/binary"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// chainKey returns the metadata key for the chain hash after one of a node's mutations. The value is seq
// (8 bytes, big-endian) ‖ hash (16 bytes). The last syncproto.MaxChainHistory hashes of each node are
// kept.
func chainKey(n crm.NodeID, s crm.Seq) string {
	return fmt.Sprintf("chain/%d/%d", n, s%syncproto.MaxChainHistory)
}

// incarnationEndKey returns the metadata key for the last mutation decided under an incarnation. The value
// has the same format as that of chainKey. It lets the disk with that incarnation find its last decided
// mutation, no matter how many mutations other disks have pushed since.
func incarnationEndKey(n crm.NodeID, i crm.Incarnation) string {
	return fmt.Sprintf("last/%d/%d", n, i)
}

// SetChainHash stores the chain hash after a node's mutation.
func SetChainHash(tx *store.Tx, n crm.NodeID, s crm.Seq, hash crm.ChainHash) error {
	return setChainEntry(tx, chainKey(n, s), s, hash)
}

// EndIncarnation stores the sequence number and chain hash of a node's last mutation. Call it before the
// node gets a new incarnation.
func EndIncarnation(tx *store.Tx, n store.NodeState) error {
	if n.LastSeq == 0 {
		return nil
	}
	return setChainEntry(tx, incarnationEndKey(n.Node, n.Incarnation), n.LastSeq, n.LastHash)
}

func setChainEntry(tx *store.Tx, name string, s crm.Seq, hash crm.ChainHash) error {
	return tx.SetMeta(name, append(binary.BigEndian.AppendUint64(nil, uint64(s)), hash[:]...))
}

// readChainEntry returns the sequence number and chain hash stored under a key.
func readChainEntry(tx *store.Tx, name string) (s crm.Seq, hash crm.ChainHash, found bool, err error) {
	b, err := tx.Meta(name)
	if err != nil || len(b) != 8+len(hash) {
		return 0, hash, false, err
	}
	return crm.Seq(binary.BigEndian.Uint64(b)), crm.ChainHash(b[8:]), true, nil
}

// ReadChainHash returns the chain hash after a node's mutation, and whether it is still retained.
func ReadChainHash(tx *store.Tx, n crm.NodeID, s crm.Seq) (hash crm.ChainHash, found bool, err error) {
	seq, hash, found, err := readChainEntry(tx, chainKey(n, s))
	return hash, found && seq == s, err
}

// mayHaveDiverged reports whether the disk's history may have diverged from the cluster's history of the
// node.
func (s NodeStatus) mayHaveDiverged(h *syncproto.Hello) bool {
	last := h.NextSeq - 1
	return s.ThawPending() || h.Incarnation < s.State.Incarnation || last < s.State.LastSeq || last == s.State.LastSeq && h.Chain != s.State.LastHash
}

// readChainHistory returns the value of syncproto.Welcome.ChainHistory for a disk.
func readChainHistory(tx *store.Tx, s NodeStatus, h *syncproto.Hello) (out []crm.ChainHash, err error) {
	if h.NextSeq == 0 || !s.mayHaveDiverged(h) {
		return nil, nil
	}
	names := []string{incarnationEndKey(h.Node, h.Incarnation)}
	for slot := range crm.Seq(syncproto.MaxChainHistory) {
		names = append(names, chainKey(h.Node, slot))
	}
	hashes := map[crm.Seq]crm.ChainHash{}
	for _, name := range names {
		seq, hash, ok, err := readChainEntry(tx, name)
		if err != nil {
			return nil, err
		}
		if ok && seq <= min(h.NextSeq-1, s.State.LastSeq) && len(hashes) < syncproto.MaxChainHistory {
			hashes[seq] = hash
		}
	}
	for _, seq := range sortedKeys(hashes) {
		out = append(out, hashes[seq])
	}
	return out, nil
}
