package replica

import (
	"encoding/binary"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/replica/internal/rebase"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// DefaultKeepTail is the default of [Config.KeepTail].
const DefaultKeepTail = 14 * 24 * time.Hour

// maxRetentionMarks is the approximate number of retention marks that a journal keeps.
const maxRetentionMarks = 16

// A retentionMark records that the mutations up to seq were decided by a given time, which starts their
// retention period. Retention cannot be counted from when a mutation was made, because a branch may have
// been offline for weeks.
type retentionMark struct {
	decidedByMillis int64 // by the masters' clock, in Unix milliseconds
	seq             crm.Seq
}

// advanceRetentionMarks updates the marks at time now, and returns those that have not expired. The
// masters have this node's mutations up to mastersLastSeq, and have decided those up to decided. expired
// is the highest Seq that has been decided for at least retention milliseconds. Retention restarts for
// mutations that the masters lost.
func advanceRetentionMarks(marks []retentionMark, now, retention int64, decided, mastersLastSeq crm.Seq) (remaining []retentionMark, expired crm.Seq) {
	decided = min(decided, mastersLastSeq)
	for _, m := range marks {
		m.seq = min(m.seq, decided)
		if m.decidedByMillis <= now-retention {
			expired = max(expired, m.seq)
			continue
		}
		remaining = append(remaining, m)
	}
	needsMark := decided > 0
	if n := len(remaining); n > 0 {
		last := remaining[n-1]
		needsMark = last.seq < decided && now-last.decidedByMillis >= retention/maxRetentionMarks
	}
	if needsMark {
		remaining = append(remaining, retentionMark{now, decided})
	}
	return remaining, expired
}

// pruneTail drops the tail entries that the masters will not need. It drops none during a timeline switch,
// when it is unknown which ones they lack.
func (hs *handshaker) pruneTail(j *store.JournalTx, w *syncproto.Welcome) error {
	p := hs.state.position()
	marks, err := readRetentionMarks(j)
	if err != nil {
		return err
	}
	marks, expired := advanceRetentionMarks(marks, w.Sent, hs.cfg.KeepTail.Milliseconds(), p.decidedSeq, w.LastSeq)
	if err := setRetentionMarks(j, marks); err != nil {
		return err
	}
	if p.isSwitching() {
		_, err := j.ResetTailRevs(p.rev, unknownRev)
		return err
	}
	return trimTail(j, w.BackupRev, w.LastSeq, expired)
}

// trimTail drops decided mutations that are in a backup of the masters or are past retention. It keeps
// those above mastersLastSeq, which the masters lost in a restore. A backup made since the restore does
// not contain them, even if its revision is higher than theirs.
func trimTail(j *store.JournalTx, backupRev crm.Rev, mastersLastSeq, expired crm.Seq) error {
	if backupRev > 0 {
		if _, err := j.TrimTail(mastersLastSeq, backupRev); err != nil {
			return err
		}
	}
	_, err := j.TrimTail(expired, crm.Pending)
	return err
}

// retentionMarkSize is the size of a stored retentionMark: time (8 bytes) and Seq (8 bytes).
const retentionMarkSize = 16

func readRetentionMarks(j *store.JournalTx) (out []retentionMark, err error) {
	v, err := j.Meta(metaRetentionMarks)
	for ; len(v) >= retentionMarkSize; v = v[retentionMarkSize:] {
		out = append(out, retentionMark{int64(binary.BigEndian.Uint64(v)), crm.Seq(binary.BigEndian.Uint64(v[8:]))})
	}
	return out, err
}

func setRetentionMarks(j *store.JournalTx, marks []retentionMark) error {
	var v []byte
	for _, m := range marks {
		v = binary.BigEndian.AppendUint64(v, uint64(m.decidedByMillis))
		v = binary.BigEndian.AppendUint64(v, uint64(m.seq))
	}
	return j.SetMeta(metaRetentionMarks, v)
}

// A confirmation describes the mutations that confirm moved to the tail.
type confirmation struct {
	seqs            []crm.Seq
	keys            [][]store.RecordKey // the dependency keys of each
	needsCompaction bool                // one of them must be redacted; see hasOrphans
}

// confirm moves the node's mutations up to last from the outbox to the tail, as decided at or before rev. The outbox
// must have none up to since.
func confirm(
	j *store.JournalTx, tx *store.Tx, node crm.NodeID, since, last crm.Seq, rev crm.Rev,
) (c confirmation, err error) {
	if c.seqs, err = rebase.Pending(j, since, last); err != nil {
		return c, err
	}
	if c.needsCompaction, err = hasOrphans(j, tx, node, since, last); err != nil {
		return c, err
	}
	if c.needsCompaction {
		if err := setNumber(j, metaCompact, uint64(rev)); err != nil {
			return c, err
		}
	}
	for _, seq := range c.seqs {
		keys, err := j.Untouch(seq)
		if err != nil {
			return c, err
		}
		c.keys = append(c.keys, keys)
	}
	_, err = j.ConfirmAfter(since, last, rev)
	return c, err
}

// hasOrphans reports whether any outbox mutation in (since, last] must be redacted: it contains erased data, or
// it refers to a record that is not on this node, and was applied or has its review item elsewhere. The second case
// happens when a record moves out before its creation is confirmed. The base never had the record, so nothing else
// triggers a scan of the tail.
func hasOrphans(j *store.JournalTx, tx *store.Tx, node crm.NodeID, since, last crm.Seq) (bool, error) {
	var inReview map[mutationID]bool // read on first use
	for e, err := range j.Outbox(since) {
		if err != nil || e.Seq > last {
			return false, err
		}
		o, _, err := tx.Outcome(node, e.Seq)
		if err != nil {
			return false, err
		}
		orphan, hasErasedData, err := redactionReasons(tx, e)
		if crm.CodeOf(err) == crm.CodeCorrupt {
			continue // the record exists and will be repaired
		}
		if applied := o.Kind == 0 || o.Applied(); hasErasedData || orphan && applied || err != nil {
			return err == nil, err
		}
		if orphan && inReview == nil {
			if inReview, err = editsInReview(tx, nil); err != nil && crm.CodeOf(err) != crm.CodeCorrupt {
				return false, err
			}
		}
		if orphan && !inReview[mutationID{node, e.Seq}] {
			return true, nil
		}
	}
	return false, nil
}

// redactTerritoryRejections redacts the mutations that were rejected because the site's territory was
// revoked. No data of that territory may remain, even in a rejected edit.
func redactTerritoryRejections(j *store.JournalTx, outcomes []crm.Outcome) error {
	for _, o := range outcomes {
		if o.Code != crm.CodeTerritory {
			continue
		}
		if _, err := j.Redact(o.Seq); err != nil {
			return err
		}
		if err := setNumber(j, metaCompact, uint64(o.Rev)); err != nil {
			return err
		}
	}
	return nil
}

// redactConfirmedRejections calls redactTerritoryRejections for newly confirmed mutations, using their
// outcomes in the base.
func (f *files) redactConfirmedRejections(j *store.JournalTx, tx *store.Tx, confirmed []crm.Seq) error {
	if len(confirmed) == 0 {
		return nil
	}
	var outcomes []crm.Outcome
	for o, err := range tx.Outcomes(f.cfg.ID.Node, confirmed[0]-1) {
		if err != nil {
			return err
		}
		if o.Seq > confirmed[len(confirmed)-1] {
			break
		}
		outcomes = append(outcomes, o)
	}
	return redactTerritoryRejections(j, outcomes)
}
