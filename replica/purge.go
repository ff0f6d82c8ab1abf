package replica

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A purger removes revoked and erased data from the files, and then tells the masters so. It has no lock, because
// only the caller of Maintain uses it.
type purger struct {
	cfg       *Config
	files     *files
	repairer  *repairer
	committer *committer
	copies    *copyStore

	lastCompactionAttempt time.Time
}

// A purge records that this node dropped a territory after the site's grant was revoked.
type purge struct {
	Territory crm.TerritoryID
	Code      string
	Rev       crm.Rev // revision at which it was dropped
	Timeline  uint64  // timeline of Rev; 0 in purges that predate this field
	Count     int     // records dropped
}

func readPurges(tx *store.Tx) (list []purge, err error) {
	v, err := tx.Meta(metaPurge)
	if err != nil || len(v) == 0 {
		return nil, err
	}
	return list, json.Unmarshal(v, &list)
}

func setPurges(tx *store.Tx, list []purge) error {
	if len(list) == 0 {
		return tx.SetMeta(metaPurge, nil)
	}
	v, err := json.Marshal(list)
	if err != nil {
		return err
	}
	return tx.SetMeta(metaPurge, v)
}

// run purges and compacts what is due. Its results are those of [Replica.Maintain].
func (pg *purger) run(ctx context.Context) (nextRun time.Duration, err error) {
	work, err := pg.purgeWork()
	if err == nil && !work.isPending() {
		if pg.repairer.journalErr() != nil {
			return pg.cfg.CompactEvery, nil
		}
		if err := pg.files.shrinkJournal(); err != nil {
			return pg.cfg.CompactEvery, err
		}
		return -1, nil
	}
	wait := pg.cfg.CompactEvery - pg.cfg.Now().Sub(pg.lastCompactionAttempt)
	if err == nil && len(work.revoked)+len(work.erasures) == 0 && wait > 0 {
		return wait, nil
	}
	if err == nil {
		err = pg.purge(ctx, work)
	}
	pg.lastCompactionAttempt = pg.cfg.Now()
	if err != nil {
		return pg.cfg.CompactEvery, err
	}
	return 0, nil
}

// purgeWork describes what remains to be purged.
type purgeWork struct {
	revoked       []purge
	baseMarker    []byte         // compaction marker of the base; nil if its free pages have no purged data
	journalMarker []byte         // compaction marker of the journal
	erasures      []crm.RecordID // erasures to acknowledge
}

func (work purgeWork) isPending() bool { return work.needsRewrite() || len(work.erasures) > 0 }

// needsRewrite reports whether the files must be rewritten.
func (work purgeWork) needsRewrite() bool {
	return len(work.revoked) > 0 || work.baseMarker != nil || work.journalMarker != nil
}

func (pg *purger) purgeWork() (work purgeWork, err error) {
	err = pg.files.journal.View(func(j *store.JournalTx) error {
		return pg.files.base.View(func(tx *store.Tx) (err error) {
			if rev, err := tx.Rev(); err != nil || rev == 0 {
				return err
			}
			if work.revoked, err = readPurges(tx); err != nil {
				return err
			}
			if work.baseMarker, err = compactionMarker(tx); err != nil {
				return err
			}
			if work.journalMarker, err = compactionMarker(j); err != nil {
				return err
			}
			work.erasures, err = pg.pendingErasures(j, tx)
			return err
		})
	})
	return work, err
}

// compactionMarker returns a file's compaction marker, or nil if it has none. The marker is set while
// purged data may still be in the file's free pages.
func compactionMarker(b metaTx) ([]byte, error) {
	v, err := b.Meta(metaCompact)
	if len(v) == 0 {
		v = nil
	}
	return v, err
}

// purge rewrites the files without the dropped data and then commits the receipts. A compaction marker
// that changed in the meantime is kept.
func (pg *purger) purge(ctx context.Context, work purgeWork) error {
	if pg.cfg.Purge != nil { // the node may have a record's encryption keys without the record
		if err := pg.cfg.Purge(ctx); err != nil {
			return fmt.Errorf("purge data stored outside the records: %w", err)
		}
	}
	if _, err := pg.copies.prune(); err != nil { // deletes the copies of purged and erased records
		return err
	}
	if !work.needsRewrite() {
		return pg.acknowledgeErasures(ctx, work.erasures)
	}
	if err := pg.redactOrphans(); err != nil {
		return err
	}
	pg.files.historyVersion.Add(1)
	if err := pg.dropOutcomeMessages(); err != nil {
		return err
	}
	if err := pg.dropMergedHistory(); err != nil {
		return err
	}
	if err := pg.files.compact(); err != nil {
		return err
	}
	for _, p := range work.revoked {
		if err := pg.commitPurgeReceipt(ctx, p); err != nil {
			return fmt.Errorf("commit the purge receipt for territory %s: %w", p.Code, err)
		}
	}
	err := pg.files.base.Update(func(tx *store.Tx) error {
		list, err := readPurges(tx)
		if err != nil {
			return err
		}
		list = slices.DeleteFunc(list, func(p purge) bool { return slices.Contains(work.revoked, p) })
		if err := setPurges(tx, list); err != nil {
			return err
		}
		return clearCompactionMarker(tx, work.baseMarker)
	})
	if err == nil && work.journalMarker != nil {
		err = pg.files.journal.Update(func(j *store.JournalTx) error { return clearCompactionMarker(j, work.journalMarker) })
	}
	if err != nil {
		return err
	}
	return pg.acknowledgeErasures(ctx, work.erasures)
}

func clearCompactionMarker(b metaTx, expected []byte) error {
	current, err := compactionMarker(b)
	if err != nil || current == nil || !bytes.Equal(current, expected) {
		return err
	}
	return b.SetMeta(metaCompact, nil)
}

// redactOrphans redacts the decided mutations in the tail that contain erased data or are orphans. An
// orphan changes a record that is no longer on this node, and contains that record's values. Sequence
// numbers are kept, so that masters restored from an older backup can continue the chain. Mutations that
// restored masters have lost are not redacted, because they must still be resent. Nor is a rejected or parked
// mutation whose values are in a review item on this node anyway: its records may never have existed.
func (pg *purger) redactOrphans() error {
	return pg.files.journal.Update(func(j *store.JournalTx) error {
		return pg.files.base.View(func(tx *store.Tx) error {
			p, err := readPosition(tx)
			if err != nil {
				return err
			}
			held, err := editsInReview(tx, holdsWholeEdit)
			if err != nil {
				return err
			}
			var orphans []crm.Seq
			for e, err := range j.Tail(0) {
				if err != nil {
					return err
				}
				if e.Seq > p.decidedSeq {
					break
				}
				orphan, hasErasedData, err := redactionReasons(tx, e)
				if err != nil {
					return err
				}
				if hasErasedData || orphan && !held[mutationID{pg.cfg.ID.Node, e.Seq}] {
					orphans = append(orphans, e.Seq)
				}
			}
			for _, seq := range orphans {
				if _, err := j.Redact(seq); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// redactionReasons reports whether the mutation is an orphan, meaning that it refers to a record that is
// not on this node, and whether it contains erased data.
func redactionReasons(tx *store.Tx, e store.Entry) (orphan, hasErasedData bool, err error) {
	if e.Redacted {
		return false, false, nil
	}
	m, err := crm.DecodeMutation(e.Bytes)
	if err != nil {
		return false, false, fmt.Errorf("journal entry %d: %w", e.Seq, err)
	}
	var checked *crm.Op // the result depends only on an op's record
	for i := range m.Ops {
		op := &m.Ops[i]
		if op.Entity == crm.EntityCredential && op.Kind == crm.OpDelete { // a deleted credential always leaves, and the op has no values
			continue
		}
		if checked != nil && checked.Ref() == op.Ref() {
			continue
		}
		checked = op
		rec, err := tx.Record(op.Entity, op.Record)
		if err == nil && (rec == nil || rec.Merged()) { // the survivor of a merge has its values
			rec, err = crm.Survivor(tx.Record, op.Entity, op.Record)
		}
		if err != nil {
			return false, false, err
		}
		if hasErasedData, err = containsErasedData(tx, op, rec, e); hasErasedData || err != nil {
			return false, hasErasedData, err
		}
		orphan = orphan || rec == nil && op.Entity != crm.EntityPurge
	}
	return orphan, false, nil
}

// dropOutcomeMessages clears the message of each outcome whose review item is no longer on this node,
// because the message names the record. On a relay this includes the outcomes of downstream nodes.
func (pg *purger) dropOutcomeMessages() error {
	err := pg.files.base.Update(func(tx *store.Tx) error {
		editsInReview, err := editsInReview(tx, nil)
		if err != nil {
			return err
		}
		var cleared []crm.Outcome
		for o, err := range tx.AllOutcomes() {
			if err != nil {
				return err
			}
			if o.Message != "" && !editsInReview[mutationID{o.Node, o.Seq}] {
				o.Message = ""
				cleared = append(cleared, o)
			}
		}
		if len(cleared) == 0 {
			return errNothingToWrite
		}
		for _, o := range cleared {
			if err := tx.PutOutcome(o); err != nil {
				return err
			}
		}
		return nil
	})
	if errors.Is(err, errNothingToWrite) {
		return nil
	}
	return err
}

// dropMergedHistory drops the history of merged records whose survivor is no longer on this node.
func (pg *purger) dropMergedHistory() error {
	err := pg.files.base.Update(func(tx *store.Tx) error {
		n, err := tx.EraseMergedHistory()
		if n == 0 && err == nil {
			return errNothingToWrite
		}
		return err
	})
	if errors.Is(err, errNothingToWrite) {
		return nil
	}
	return err
}

type mutationID struct {
	node crm.NodeID
	seq  crm.Seq
}

// holdsWholeEdit reports whether a review item has the values of an edit of which no part took effect. A resolved item
// keeps them, and restored masters need the edit again because they have lost the resolution too.
func holdsWholeEdit(item *crm.Record) bool {
	outcome := crm.Outcome{Code: crm.Code(item.Value(crm.ReviewCode).Str())}
	switch item.Value(crm.ReviewKind).Str() {
	case "rejected":
		outcome.Kind = crm.Rejected
	case "parked":
		outcome.Kind = crm.Parked
	}
	hasValues := !item.Value(crm.ReviewOps).IsNull() || item.Value(crm.ReviewStatus).Str() == "open" // the ops may not fit
	return !outcome.Applied() && hasValues && !item.Deleted && item.ErasureRev() == 0
}

// editsInReview returns the mutations that have a matching review item on this node. A nil match accepts every item.
func editsInReview(tx *store.Tx, match func(item *crm.Record) bool) (map[mutationID]bool, error) {
	out := map[mutationID]bool{}
	for rec, err := range tx.Scan(crm.EntityReview) {
		if err != nil {
			return nil, err
		}
		if match != nil && !match(rec) {
			continue
		}
		out[mutationID{crm.NodeID(rec.Value(crm.ReviewNode).Int()), crm.Seq(rec.Value(crm.ReviewSeq).Int())}] = true
	}
	return out, nil
}
