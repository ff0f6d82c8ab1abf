package syncserver

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

func fencedAdvice(n crm.NodeID) string {
	return fmt.Sprintf("another disk of this node has been used more recently; "+
		"to continue with this one, stop the other and run `tradepost node thaw %d` on the leader", n)
}

// A NodeStatus is a node's membership and replication state, read from committed records. Its methods are
// pure.
type NodeStatus struct {
	Timeline         uint64
	Lineage          crm.Lineage    // ancestors of Timeline
	ClusterVersion   uint16         // the newest protocol version that the cluster has activated
	Backup           BackupCoverage // what the last backup covers
	Head             crm.Rev
	Info             NodeInfo
	InMembership     bool // the node has a record in Membership, so Info is set
	State            store.NodeState
	Admitted         bool      // a disk of the node has been admitted, so State is set
	FrozenOrThawedAt int64     // Unix milliseconds; see the function FrozenOrThawedAt
	Admission        Admission // the node's last admission
	Membership       *Membership
	ChainHistory     []crm.ChainHash // for the Welcome; set only by Server.NodeStatusFor

	unknownRevs []taggedRev // of the Hello; set only by Server.NodeStatusFor
}

// NodeStatus reads a node's status at the transaction's revision.
func (c *MembershipCache) NodeStatus(tx *store.Tx, n crm.NodeID) (s NodeStatus, err error) {
	if s.Lineage, err = tx.Lineage(); err != nil {
		return s, err
	}
	s.Timeline = s.Lineage.Timeline
	if s.ClusterVersion, err = ReadClusterVersion(tx); err != nil {
		return s, err
	}
	if s.Backup, err = ReadBackupCoverage(tx); err != nil {
		return s, err
	}
	if s.Head, err = tx.Rev(); err != nil {
		return s, err
	}
	if s.Membership, err = c.At(tx); err != nil {
		return s, err
	}
	s.Info, s.InMembership = s.Membership.Nodes[n]
	if s.State, s.Admitted, err = tx.Node(n); err != nil {
		return s, err
	}
	if s.Admission, err = ReadAdmission(tx, n); err != nil {
		return s, err
	}
	s.FrozenOrThawedAt, err = FrozenOrThawedAt(tx, n)
	return s, err
}

// MetaClusterVersion is the metadata key for the active cluster version (8 bytes). The default is
// syncproto.MinVersion.
const MetaClusterVersion = "level"

// ReadClusterVersion returns the active cluster version, which is stored under MetaClusterVersion.
func ReadClusterVersion(tx *store.Tx) (uint16, error) {
	b, err := tx.Meta(MetaClusterVersion)
	if err != nil || len(b) != 8 {
		return syncproto.MinVersion, err
	}
	return uint16(min(binary.BigEndian.Uint64(b), math.MaxUint16)), nil
}

// RaiseClusterVersion sets MetaClusterVersion, but never lowers it.
func RaiseClusterVersion(tx *store.Tx, version uint16) error {
	current, err := ReadClusterVersion(tx)
	if err != nil || version <= current {
		return err
	}
	return tx.SetMeta(MetaClusterVersion, binary.BigEndian.AppendUint64(nil, uint64(version)))
}

// MetaBackup is the metadata key for what the last backup covers: revision (8 bytes) ‖ time in Unix
// milliseconds (8 bytes), big-endian.
const MetaBackup = "backup"

// A BackupCoverage describes what a backup of the masters contains.
type BackupCoverage struct {
	Rev         crm.Rev // everything committed up to here; 0 if there is no backup
	TakenMillis int64   // when the backup was taken, in Unix milliseconds
}

// ReadBackupCoverage returns what the last backup covers, or the zero value if there is no backup.
func ReadBackupCoverage(tx *store.Tx) (c BackupCoverage, err error) {
	b, err := tx.Meta(MetaBackup)
	if err != nil || len(b) != 16 {
		return c, err
	}
	return BackupCoverage{crm.Rev(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint64(b[8:]))}, nil
}

// SetBackupCoverage records what the last backup covers.
func SetBackupCoverage(tx *store.Tx, c BackupCoverage) error {
	b := binary.BigEndian.AppendUint64(nil, uint64(c.Rev))
	return tx.SetMeta(MetaBackup, binary.BigEndian.AppendUint64(b, uint64(c.TakenMillis)))
}

// A HelloResult is the result of evaluating a Hello against the latest committed state.
type HelloResult struct {
	Answer       syncproto.Frame // Welcome, Fenced, Frozen or Refused; nil if AdmitReason is set
	FreezeReason string          // if set, freeze the node for this reason before replying
	AdmitReason  string          // if set, give the disk a new incarnation for this reason, then build the Welcome from the updated NodeStatus
	Admission    Admission       // identifies the admission that AdmitReason requests; if zero, use a random one
}

// Evaluate decides how to answer a Hello. s must be the latest state, or a stale copy of a disk may go
// undetected.
func (s NodeStatus) Evaluate(h *syncproto.Hello) HelloResult {
	if !s.InMembership || !s.Info.Active {
		return HelloResult{Answer: Refusal(s.CheckMember(auth.Identity{Node: uint32(h.Node)}))}
	}
	if f := s.frozenOrFenced(h); f != nil {
		return HelloResult{Answer: f}
	}
	if s.forked(h) {
		advice := FrozenAdvice(s.Info.Node)
		return HelloResult{Answer: &syncproto.Frozen{Reason: advice}, FreezeReason: advice}
	}
	if reason := s.admissionReason(h); reason != "" {
		return HelloResult{AdmitReason: reason, Admission: s.computeAdmission(h)}
	}
	return HelloResult{Answer: s.Welcome()}
}

// EvaluateLocally is like Evaluate, for use with possibly stale state while there is no leader. The error has
// code no_leader if only a leader can decide. That includes a timeline mismatch, because a replica must never
// return to an abandoned timeline, and revisions that are not known to be in this node's history. The error
// has code stale if the replica is ahead of s, because a Welcome would then ask the replica to resend edits
// whose outcomes it already knows.
func (s NodeStatus) EvaluateLocally(h *syncproto.Hello) (syncproto.Frame, error) {
	if f := s.frozenOrFenced(h); f != nil {
		return f, nil
	}
	if s.admissionReason(h) != "" || s.forked(h) || s.onOtherTimeline(h) {
		return nil, NoLeaderError("admit the node")
	}
	w := s.Welcome()
	if required := RequiredRev(h, w); required > s.Head {
		return nil, &crm.Error{Code: crm.CodeStale, Op: "connect",
			Message: fmt.Sprintf("this node is at revision %d, behind the replica at %d, and there is no leader",
				s.Head, required)}
	}
	if len(s.unknownRevs) > 0 {
		return nil, NoLeaderError("verify the node's revision")
	}
	return w, nil
}

// CheckMember returns an error unless the certificate's identity is a current cluster member.
func (s NodeStatus) CheckMember(id auth.Identity) error {
	item := fmt.Sprintf("node %d", id.Node)
	switch {
	case !s.InMembership:
		return &crm.Error{Code: crm.CodeNodeUnknown, Op: "connect", Item: item,
			Message: "the cluster has no such node; keep the data directory, and follow docs/operations/after-a-restore.md"}
	case !s.Info.Active:
		return &crm.Error{Code: crm.CodeRemoved, Op: "connect", Item: fmt.Sprintf("node %d", s.Info.Node),
			Message: "the node was removed from the cluster; " + crm.ReplaceNodeAdvice}
	case s.Info.Site != id.Site || s.Info.Role != id.Role:
		return &crm.Error{Code: crm.CodeForbidden, Op: "connect", Item: item,
			Message: fmt.Sprintf("the certificate is for a %s of site %s, but the node is now a %s of site %s; "+
				crm.ReplaceNodeAdvice,
				id.Role, id.Site, s.Info.Role, s.Info.Site)}
	}
	return nil
}

// frozenOrFenced returns a Frozen or Fenced frame if either applies, and otherwise nil.
func (s NodeStatus) frozenOrFenced(h *syncproto.Hello) syncproto.Frame {
	switch {
	case s.State.FrozenReason != "":
		return &syncproto.Frozen{Reason: FrozenAdvice(s.State.Node)}
	case !s.ThawPending() && !s.missedWelcome(h) && h.Incarnation != 0 && h.Incarnation < s.State.Incarnation:
		return &syncproto.Fenced{Incarnation: s.State.Incarnation, Reason: fencedAdvice(s.State.Node)}
	}
	return nil
}

// admissionReason returns why the disk needs a new incarnation, or "" if it does not.
func (s NodeStatus) admissionReason(h *syncproto.Hello) string {
	switch {
	case s.ThawPending():
		return "the node was thawed"
	case s.missedWelcome(h):
		return "the disk missed the reply to its last admission"
	case s.Admitted && h.Incarnation == 0 && s.Info.Role == auth.RoleMaster: // a master does not store its incarnation
		return "the master restarted or reconnected"
	case !s.Admitted || h.Incarnation == 0:
		return "the disk is new"
	case h.Incarnation > s.State.Incarnation:
		return "the masters were restored from a backup"
	case h.NextSeq-1 < s.State.LastSeq:
		return "the disk was rolled back"
	}
	return ""
}

// forked reports whether the disk's last edit differs from the masters' edit with the same sequence
// number.
func (s NodeStatus) forked(h *syncproto.Hello) bool {
	return !s.ThawPending() && h.Incarnation == s.State.Incarnation && h.NextSeq-1 == s.State.LastSeq && h.Chain != s.State.LastHash
}

// onOtherTimeline reports whether the replica holds data from another timeline.
func (s NodeStatus) onOtherTimeline(h *syncproto.Hello) bool {
	return h.Timeline != s.Timeline && (h.Cursor > 0 || !h.Staged.IsZero())
}

// Cursor returns the replica's cursor in the masters' timeline, or 0 if it is on another timeline.
func (s NodeStatus) Cursor(h *syncproto.Hello) crm.Rev {
	if h.Timeline != s.Timeline {
		return 0
	}
	return h.Cursor
}

// Welcome builds a Welcome from the node's state and the cluster version. The sender adds its own
// revision, timestamps and the masters' addresses, and lowers the version to what the node supports.
func (s NodeStatus) Welcome() *syncproto.Welcome {
	w := &syncproto.Welcome{Proto: s.ClusterVersion, Timeline: s.Timeline, Incarnation: s.State.Incarnation,
		LastSeq: s.State.LastSeq, LastHash: s.State.LastHash, Head: s.Head, BackupRev: s.Backup.Rev, ChainHistory: s.ChainHistory}
	for _, f := range s.Lineage.Forks {
		w.Lineage = append(w.Lineage, syncproto.Fork(f))
	}
	return w
}
