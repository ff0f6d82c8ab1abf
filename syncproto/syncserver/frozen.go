package syncserver

import (
	"encoding/binary"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// FrozenAdvice explains why a node with a forked history is frozen, and how to recover.
func FrozenAdvice(n crm.NodeID) string {
	return fmt.Sprintf("two disks have made edits with this node ID, and each keeps its own edits; "+
		"stop one of them and run `tradepost node thaw %d` on the leader to let the other continue", n)
}

// frozenOrThawedKey returns the metadata key for the time at which a node was frozen or, if a thaw is
// pending, at which it was thawed. The value is Unix milliseconds, 8 bytes big-endian.
func frozenOrThawedKey(n crm.NodeID) string { return fmt.Sprintf("frozen/%d", n) }

// FrozenOrThawedAt returns when a node was frozen, or when it was thawed if no disk has connected since,
// in Unix milliseconds. It returns 0 if neither applies or the time is unknown.
func FrozenOrThawedAt(tx *store.Tx, n crm.NodeID) (int64, error) {
	b, err := tx.Meta(frozenOrThawedKey(n))
	if err != nil || len(b) != 8 {
		return 0, err
	}
	return int64(binary.BigEndian.Uint64(b)), nil
}

// SetFrozenOrThawedAt stores the value that FrozenOrThawedAt returns.
func SetFrozenOrThawedAt(tx *store.Tx, n crm.NodeID, millis int64) error {
	if millis == 0 {
		return tx.SetMeta(frozenOrThawedKey(n), nil)
	}
	return tx.SetMeta(frozenOrThawedKey(n), binary.BigEndian.AppendUint64(nil, uint64(millis)))
}

// ThawPending reports whether the node was thawed and none of its disks has connected since. The next disk
// to connect is admitted regardless of its history, and gets a new incarnation, which fences all others.
func (s NodeStatus) ThawPending() bool { return s.State.FrozenReason == "" && s.FrozenOrThawedAt != 0 }
