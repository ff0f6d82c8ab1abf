package syncserver

import (
	"crypto/sha256"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// An Admission is the nonce by which the last admission of a node's disk is known
// when it is asked for again.
type Admission [16]byte

func admissionName(n crm.NodeID) string { return fmt.Sprintf("admit/%d", n) }

// AdmissionIn returns the last one of a node; zero: there was none.
func AdmissionIn(tx *store.Tx, n crm.NodeID) (a Admission, err error) {
	b, err := tx.Meta(admissionName(n))
	copy(a[:], b)
	return a, err
}

// SetAdmission keeps what AdmissionIn returns.
func SetAdmission(tx *store.Tx, n crm.NodeID, a Admission) error {
	return tx.SetMeta(admissionName(n), a[:])
}

// admission is what the admission of a disk is known by: what it says of its edits and of
// its base, each with its incarnation and where the masters stand. Until it is told it
// may go on editing, and its base stays. New disks all say the same: theirs is zero. A
// thaw lets one of several disks in, whose bases may be alike: only its edits tell it.
func (s Standing) admission(h *syncproto.Hello) (a Admission) {
	if h.Incarnation == 0 {
		return a
	}
	edits := sha256.Sum256(fmt.Appendf(nil, "tradepost admission v2 edits %d %d %x %d", h.Incarnation, h.NextSeq, h.Chain, s.State.LastSeq))
	copy(a[:half], edits[:])
	if !s.Thawed() {
		base := sha256.Sum256(fmt.Appendf(nil, "tradepost admission v2 base %d %d %d %d", h.Incarnation, h.Timeline, h.Cursor, s.State.LastSeq))
		copy(a[half:], base[:])
	}
	return a
}

const half = len(Admission{}) / 2

// unheard reports whether the disk was given the incarnation that counts, and was not
// told: it still says what it said, and the masters stand where they did, so nobody has
// used that incarnation. Whose edits end where theirs do may have the same base, but it
// was in use before.
func (s Standing) unheard(h *syncproto.Hello) bool {
	if h.Incarnation == 0 || h.Incarnation >= s.State.Incarnation {
		return false
	}
	a := s.admission(h)
	return [half]byte(a[:half]) == [half]byte(s.Admission[:half]) ||
		h.Chain != s.State.LastHash && [half]byte(a[half:]) == [half]byte(s.Admission[half:])
}

// Newest returns an error if another disk was admitted after the one that was given the
// incarnation: a Welcome by the Standing would be that one's.
func (s Standing) Newest(given crm.Incarnation) error {
	if s.State.Incarnation == given {
		return nil
	}
	return &crm.Error{Code: crm.CodeStale, Op: "admit", Item: fmt.Sprintf("node %d", s.State.Node), Message: "another disk of the node was admitted at the same time; each comes again by itself"}
}
