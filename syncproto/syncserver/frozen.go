package syncserver

import (
	"encoding/binary"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// FrozenAdvice is why a node whose history forked is frozen, and the way out.
func FrozenAdvice(n crm.NodeID) string {
	return fmt.Sprintf("two disks have made edits under this node's number, and each keeps its own; stop one of them and run `tradepost node thaw %d` at the master that leads, which lets the other one go on", n)
}

// sinceName is the name of the store's blob that says since when a node is frozen
// or, if it is not, since when a thaw waits for one of its disks: Unix
// milliseconds, 8 bytes big-endian.
func sinceName(n crm.NodeID) string { return fmt.Sprintf("frozen/%d", n) }

// FrozenSince returns since when a node is frozen, or thawed for a disk that has
// not come yet, in Unix milliseconds; 0: neither, or it is not known since when.
func FrozenSince(tx *store.Tx, n crm.NodeID) (int64, error) {
	b, err := tx.Meta(sinceName(n))
	if err != nil || len(b) != 8 {
		return 0, err
	}
	return int64(binary.BigEndian.Uint64(b)), nil
}

// SetFrozenSince keeps what FrozenSince returns.
func SetFrozenSince(tx *store.Tx, n crm.NodeID, millis int64) error {
	if millis == 0 {
		return tx.SetMeta(sinceName(n), nil)
	}
	return tx.SetMeta(sinceName(n), binary.BigEndian.AppendUint64(nil, uint64(millis)))
}

// Thawed reports whether the next disk of the node that comes goes on, whatever
// its history: it gets a new incarnation, by which all others are fenced.
func (s Standing) Thawed() bool { return s.State.Frozen == "" && s.Since != 0 }
