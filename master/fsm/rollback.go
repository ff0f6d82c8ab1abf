package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// tagRev tags the last revision of an entry, which is the only one of its revisions at which a replica can be. The time and
// the content distinguish it from the same revision in another history.
func (f *FSM) tagRev(atMillis int64, content []byte) error {
	timeline, err := f.tx.Timeline()
	if err != nil {
		return err
	}
	sum := sha256.Sum256(append(binary.BigEndian.AppendUint64(nil, uint64(atMillis)), content...))
	tag := syncproto.NewRevTag(f.cfg.Business.RevocationKey(), timeline, f.rev, syncproto.RevHash(sum[:]))
	return syncserver.AppendRevTag(f.tx, f.rev, tag)
}

// applyRollback does to the running masters what a Fork does to a restored database, except that they all remain members.
func (f *FSM) applyRollback(e RollbackEntry) (ApplyResult, error) {
	lineage, err := f.tx.Lineage()
	if err != nil || lineage.Timeline != e.Timeline { // another replica's proof was first
		return ApplyResult{}, err
	}
	common, seenAt, err := e.lastCertainRev(f.tx)
	if err != nil {
		return ApplyResult{}, err
	}
	common = max(min(common, f.rev), lineage.StartRev(), 1)
	next, err := lineage.RolledBack(common, f.rev, e.NewTimeline)
	if err != nil {
		return ApplyResult{Err: err}, nil
	}
	fork := Fork{Node: e.Leader, Now: time.UnixMilli(e.AtMillis).UTC()}
	skipped, err := skippedBy(f.tx, fork.Now, func() error { return skipSeries(f.tx, fork.numbersSince(seenAt)) })
	if err != nil {
		return ApplyResult{}, err
	}
	f.rev++
	writes, err := fork.invalidatedTokens(f.tx, f.rev)
	if err != nil {
		return ApplyResult{}, err
	}
	writes = append(writes, e.alert(f.rev, f.tx.Schema().Version, seenAt, skipped))
	f.cfg.Logger.Error("ALARM: the masters were rolled back to an earlier state; starting a new timeline",
		"peer", e.Node, "lost_rev", e.LostRev, "fork", common, "timeline", next.Timeline, "old_timeline", e.Timeline)
	return ApplyResult{}, errors.Join(f.tx.SetLineage(next), f.writeDecision(crm.Decision{Writes: writes, Outcome: crm.Outcome{Kind: crm.Accepted}}),
		f.tagRev(e.AtMillis, e.appendBody(nil)))
}

// maxSilenceForFork is how long a replica may have been silent and still lower the fork of a rollback. A lower fork causes
// unnecessary conflicts.
const maxSilenceForFork = 7 * 24 * time.Hour

// lastCertainRev returns a revision that precedes the rollback, and when the masters last heard from e.Node before it.
//
// A replica with lost revisions has not been served since the rollback, so the cursor that the masters have for it is
// older. The other replicas count too, because a hostile one could sync first and show its proof later.
func (e RollbackEntry) lastCertainRev(tx *store.Tx) (rev crm.Rev, seenAt time.Time, _ error) {
	rev = e.LostRev - 1
	for rec, err := range tx.Scan(crm.EntityNode) {
		if err != nil {
			return 0, seenAt, err
		}
		if rec.Value(crm.NodeRole).Str() != string(auth.RoleReplica) || rec.Value(crm.NodeStatus).Str() == "removed" {
			continue
		}
		node := crm.NodeID(rec.Value(crm.NodeNumber).Int())
		state, _, err := tx.Node(node)
		if err != nil {
			return 0, seenAt, err
		}
		seenMillis := max(state.LastContactMillis, rec.Value(crm.FieldCreatedAt).Int())
		if node == e.Node {
			seenAt = time.UnixMilli(seenMillis).UTC()
		}
		if node == e.Node || e.AtMillis-seenMillis < maxSilenceForFork.Milliseconds() {
			rev = min(rev, max(state.Cursor, crm.JoinRev(rec)))
		}
	}
	return rev, seenAt, nil
}

// alert returns the review item that tells the admins what happened.
func (e RollbackEntry) alert(rev, schema crm.Rev, seenAt time.Time, skipped []NumberRange) *crm.Record {
	var ranges []string
	for _, r := range skipped {
		ranges = append(ranges, r.First+" to "+r.Last)
	}
	message := fmt.Sprintf("The masters went back to an earlier state, for example to a snapshot of a virtual machine. "+
		"Node %d has changes from after %s that they lost. The branches resend their own edits, and offer the records that "+
		"head office lost for 30 days. Outgoing email and other jobs are paused. Follow \"Roll back a master\" in "+
		"docs/operations/backup.md, and then dismiss this alert. These document numbers are skipped: %s.",
		e.Node, seenAt.Format("2006-01-02 15:04 UTC"), strings.Join(ranges, ", "))
	item := &crm.Record{Entity: crm.EntityReview, ID: rollbackAlertID(e.Timeline), Territory: crm.HeadOffice, Schema: schema, Entered: rev,
		Stamp: crm.Stamp{Rev: rev, HLC: crm.NewHLC(e.AtMillis), Node: e.Leader, Actor: "cluster"}}
	setCells(item, map[crm.FieldID]crm.Value{
		crm.FieldCreatedAt: crm.InstantMillis(e.AtMillis), crm.FieldCreatedBy: crm.TextValue("cluster"),
		crm.ReviewKind: crm.ChoiceValue(crm.KindAlert), crm.ReviewStatus: crm.ChoiceValue("open"),
		crm.ReviewCode: crm.TextValue(string(crm.CodeRolledBack)), crm.ReviewMessage: crm.TextValue(message),
		crm.ReviewNode: crm.IntegerValue(int64(e.Leader)), crm.ReviewActor: crm.TextValue("cluster"),
	})
	return item
}

func rollbackAlertID(abandoned uint64) crm.RecordID {
	return IDFromHash(sha256.Sum256(fmt.Appendf(nil, "tradepost rollback v1 %d", abandoned)))
}

// HasOpenRollback reports whether the masters were rolled back, and no admin has dismissed the alert.
func HasOpenRollback(r *store.Reader) (bool, error) {
	lineage, err := r.Lineage()
	if err != nil {
		return false, err
	}
	for _, fork := range lineage.Forks {
		alert, err := r.Record(crm.EntityReview, rollbackAlertID(fork.Timeline))
		if err != nil || alert != nil && !alert.Deleted && alert.Value(crm.ReviewStatus).Str() == "open" {
			return err == nil, err
		}
	}
	return false, nil
}
