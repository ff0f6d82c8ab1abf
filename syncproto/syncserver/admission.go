package syncserver

import (
	"crypto/sha256"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// An Admission is a fingerprint of the Hello with which a node's disk was last admitted. It lets the
// masters recognize a retry of that Hello.
type Admission [16]byte

func admissionKey(n crm.NodeID) string { return fmt.Sprintf("admit/%d", n) }

// ReadAdmission returns a node's last Admission, or zero if there is none.
func ReadAdmission(tx *store.Tx, n crm.NodeID) (a Admission, err error) {
	b, err := tx.Meta(admissionKey(n))
	copy(a[:], b)
	return a, err
}

// SetAdmission stores the value that ReadAdmission returns.
func SetAdmission(tx *store.Tx, n crm.NodeID, a Admission) error {
	return tx.SetMeta(admissionKey(n), a[:])
}

// computeAdmission computes the Admission for a Hello. The first half hashes the disk's edit history, and the
// second half the replication position of its base, including a staged catch-up. Both halves also cover the disk's
// incarnation and the masters' LastSeq.
//
// There are two halves because a disk can make more edits before it learns of its admission. Those edits
// change the first half but not the second. New disks are indistinguishable, so their Admission is zero.
// After a thaw only the first half is set, because the node's disks may all have the same base.
func (s NodeStatus) computeAdmission(h *syncproto.Hello) (a Admission) {
	if h.Incarnation == 0 {
		return a
	}
	edits := sha256.Sum256(fmt.Appendf(nil, "tradepost admission v2 edits %d %d %x %d", h.Incarnation, h.NextSeq, h.Chain, s.State.LastSeq))
	copy(a[:admissionHalfLen], edits[:])
	if !s.ThawPending() {
		base := sha256.Sum256(fmt.Appendf(nil, "tradepost admission v2 base %d %d %d %d %d",
			h.Incarnation, h.Timeline, h.Cursor, h.Staged.Upto.Rev, s.State.LastSeq))
		copy(a[admissionHalfLen:], base[:])
	}
	return a
}

const admissionHalfLen = len(Admission{}) / 2

// missedWelcome reports whether the disk was given the current incarnation but never received the Welcome.
// That is the case if its Hello matches either half of the last Admission. A match implies that the masters'
// LastSeq is unchanged, so the incarnation is still unused. The exception is a Hello that matches only the
// second (base) half and has the same chain hash as the masters: it comes from the disk that was in use
// before the admission.
func (s NodeStatus) missedWelcome(h *syncproto.Hello) bool {
	if h.Incarnation == 0 || h.Incarnation >= s.State.Incarnation {
		return false
	}
	a := s.computeAdmission(h)
	return [admissionHalfLen]byte(a[:admissionHalfLen]) == [admissionHalfLen]byte(s.Admission[:admissionHalfLen]) ||
		h.Chain != s.State.LastHash && [admissionHalfLen]byte(a[admissionHalfLen:]) == [admissionHalfLen]byte(s.Admission[admissionHalfLen:])
}

// CheckIncarnation returns an error if another disk was admitted after the one that was granted this
// incarnation. A Welcome built from s would then belong to the other disk.
func (s NodeStatus) CheckIncarnation(granted crm.Incarnation) error {
	if s.State.Incarnation == granted {
		return nil
	}
	return &crm.Error{Code: crm.CodeStale, Op: "admit", Item: fmt.Sprintf("node %d", s.State.Node),
		Message: "another disk of this node was admitted concurrently; both retry automatically"}
}
