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

// A purge is a territory that this node had to give up and has dropped.
type purge struct {
	Territory crm.TerritoryID
	Code      string
	Rev       crm.Rev // at which it left
	Timeline  uint64  // in which Rev counts; 0 before purges named it
	Count     int     // records dropped
}

// dropForeign drops the territories that the site may not hold any more, and
// notes that each is to be proven. A site without a record holds none.
func (c *change) dropForeign(position) error {
	a, err := authorOf(c.tx, c.r.cfg.ID.Site)
	if err != nil {
		return err
	}
	for _, t := range slices.Collect(c.tx.Territories()) {
		if a.writable(t) || c.compared(t) {
			continue
		}
		if err := c.giveUp(t); err != nil {
			return err
		}
	}
	return nil
}

// compared reports whether the master counts t among those of this node.
func (c *change) compared(t crm.TerritoryID) bool {
	for _, d := range c.batch.Digests {
		if d.Territory == t {
			return true
		}
	}
	return false
}

func (c *change) giveUp(t crm.TerritoryID) error {
	code, err := territoryCode(c.tx, t)
	if err != nil {
		return err
	}
	n, err := c.dropTerritory(t)
	if err != nil {
		return err
	}
	c.left = true
	c.r.cfg.Logger.Warn("the site lost a territory; its records are purged", "territory", code, "records", n, "rev", c.batch.To)
	list, err := purges(c.tx)
	if err != nil {
		return err
	}
	return setPurges(c.tx, append(list, purge{t, code, c.batch.To, c.batch.Timeline, n}))
}

func territoryCode(tx *store.Tx, t crm.TerritoryID) (string, error) {
	for rec, err := range tx.Scan(crm.EntityTerritory) {
		if err != nil {
			return "", err
		}
		if crm.TerritoryID(rec.Value(crm.TerritoryNumber).Int()) == t {
			return rec.Value(crm.TerritoryCode).Str(), nil
		}
	}
	return fmt.Sprint(t), nil
}

func purges(tx *store.Tx) (list []purge, err error) {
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

// keepPurged tidies whenever there may be something to tidy.
func (r *Replica) keepPurged(ctx context.Context) error {
	for ctx.Err() == nil {
		again, err := r.Tidy(ctx)
		if err != nil && ctx.Err() == nil {
			r.cfg.Logger.Error("the files could not be tidied; will be tried again", "error", err)
		}
		if again != 0 {
			r.awaitDirty(ctx, again, err != nil)
		}
	}
	return nil
}

// Tidy brings a damaged journal back to use where that can be done, and takes the
// bytes of purged records out of the files: at once after a territory was lost,
// else at most every Config.CompactEvery. A journal that has become mostly free space
// shrinks. What is to be done
// is read from the files each time, so nothing is forgotten over a crash. Run
// calls it; without Run, call it after what Hear has brought, and again after the
// time that it returns, if that is not negative. One goroutine at a time.
func (r *Replica) Tidy(ctx context.Context) (again time.Duration, err error) {
	if err := r.salvage(ctx); err != nil {
		return r.cfg.CompactEvery, err
	}
	todo, err := r.unpurged()
	if err == nil && !todo.any() {
		if r.journalSound() != nil {
			return r.cfg.CompactEvery, nil
		}
		if err := r.shrink(); err != nil {
			return r.cfg.CompactEvery, err
		}
		return -1, nil
	}
	wait := r.cfg.CompactEvery - r.cfg.Now().Sub(r.tidied)
	if err == nil && len(todo.lost)+len(todo.owed) == 0 && wait > 0 {
		return wait, nil
	}
	if err == nil {
		err = r.purge(ctx, todo)
	}
	r.tidied = r.cfg.Now()
	if err != nil {
		return r.cfg.CompactEvery, err
	}
	return 0, nil
}

// awaitDirty waits for more to purge, for wait if that is not negative, or, after
// a failure, for wait only.
func (r *Replica) awaitDirty(ctx context.Context, wait time.Duration, failed bool) {
	var after <-chan time.Time
	if wait >= 0 {
		t := time.NewTimer(wait)
		defer t.Stop()
		after = t.C
	}
	dirty := r.dirty
	if failed {
		dirty = nil
	}
	select {
	case <-ctx.Done():
	case <-dirty:
	case <-after:
	}
}

// An unpurged says what is to be removed.
type unpurged struct {
	lost    []purge
	base    []byte         // mark of the base: purged bytes may be in it; nil: none are
	journal []byte         // the same of the journal
	owed    []crm.RecordID // erasures that are to be acknowledged
}

func (u unpurged) any() bool { return u.dirty() || len(u.owed) > 0 }

// dirty reports whether the files are to be rewritten.
func (u unpurged) dirty() bool { return len(u.lost) > 0 || u.base != nil || u.journal != nil }

func (r *Replica) unpurged() (u unpurged, err error) {
	err = r.journal.View(func(j *store.JTx) error {
		return r.base.View(func(tx *store.Tx) (err error) {
			if rev, err := tx.Rev(); err != nil || rev == 0 {
				return err
			}
			if u.lost, err = purges(tx); err != nil {
				return err
			}
			if u.base, err = mark(tx); err != nil {
				return err
			}
			if u.journal, err = mark(j); err != nil {
				return err
			}
			u.owed, err = r.owed(j, tx)
			return err
		})
	})
	return u, err
}

// mark returns the mark that purged bytes are in a file, nil if there is none.
func mark(b blobs) ([]byte, error) {
	v, err := b.Meta(metaCompact)
	if len(v) == 0 {
		v = nil
	}
	return v, err
}

// purge rewrites the files without what was dropped, and then proves it. A mark
// that was renewed meanwhile stays.
func (r *Replica) purge(ctx context.Context, u unpurged) error {
	if r.cfg.Purge != nil { // also if no record of it is here: the keys may be
		if err := r.cfg.Purge(ctx); err != nil {
			return fmt.Errorf("purge what is beside the records: %w", err)
		}
	}
	if !u.dirty() {
		return r.acknowledge(ctx, u.owed)
	}
	if err := r.dropOrphans(); err != nil {
		return err
	}
	if err := r.dropWords(); err != nil {
		return err
	}
	if err := r.dropMergedHistory(); err != nil {
		return err
	}
	if err := r.compact(); err != nil {
		return err
	}
	for _, p := range u.lost {
		if err := r.prove(ctx, p); err != nil {
			return fmt.Errorf("prove the purge of territory %s: %w", p.Code, err)
		}
	}
	err := r.base.Update(func(tx *store.Tx) error {
		list, err := purges(tx)
		if err != nil {
			return err
		}
		list = slices.DeleteFunc(list, func(p purge) bool { return slices.Contains(u.lost, p) })
		if err := setPurges(tx, list); err != nil {
			return err
		}
		return unmark(tx, u.base)
	})
	if err == nil && u.journal != nil {
		err = r.journal.Update(func(j *store.JTx) error { return unmark(j, u.journal) })
	}
	if err != nil {
		return err
	}
	return r.acknowledge(ctx, u.owed)
}

// worthShrinking is how much free space a journal keeps for the next outage at least.
const worthShrinking = 16 << 20

// shrink gives the disk back what an outage has left of free space in the journal.
func (r *Replica) shrink() error {
	if s := r.journal.Stats(); s.FreeBytes < worthShrinking || s.FreeBytes < s.Bytes/2 {
		return nil
	}
	return r.journal.Compact()
}

// compact rewrites both files without their free pages.
func (r *Replica) compact() error {
	if err := r.base.Compact(); err != nil {
		return err
	}
	return r.journal.Compact()
}

func unmark(b blobs, was []byte) error {
	now, err := mark(b)
	if err != nil || now == nil || !bytes.Equal(now, was) {
		return err
	}
	return b.SetMeta(metaCompact, nil)
}

// markTail has the tail looked through once the base is whole again: what its
// Mutations are about may not come back with it.
func (r *Replica) markTail(j *store.JTx) error {
	for _, err := range j.Tail(0) {
		if err := r.tolerate(err); err != nil {
			return err
		}
		return setNumber(j, metaCompact, 0)
	}
	return nil
}

// dropOrphans withholds the Mutations of the tail that the masters have decided
// and whose records are not here any more: they hold the records' values. Their
// numbers stay, so that masters restored from a backup that lacks them can go on.
// What restored masters have lost is still to be sent.
func (r *Replica) dropOrphans() error {
	return r.journal.Update(func(j *store.JTx) error {
		return r.base.View(func(tx *store.Tx) error {
			p, err := readPosition(tx)
			if err != nil {
				return err
			}
			var orphans []crm.Seq
			for e, err := range j.Tail(0) {
				if err != nil {
					return err
				}
				if e.Seq > p.decided {
					break
				}
				orphan, forgotten, err := fate(tx, e)
				if err != nil {
					return err
				}
				if orphan || forgotten {
					orphans = append(orphans, e.Seq)
				}
			}
			for _, seq := range orphans {
				if _, err := j.Withhold(seq); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// fate reports whether a record that the Mutation is about is not here, and whether it tells
// what an erasure has every node forget.
func fate(tx *store.Tx, e store.Entry) (orphan, forgotten bool, err error) {
	if e.Withheld {
		return false, false, nil
	}
	m, err := crm.DecodeMutation(e.Bytes)
	if err != nil {
		return false, false, fmt.Errorf("journal entry %d: %w", e.Seq, err)
	}
	for i := range m.Ops {
		op := &m.Ops[i]
		rec, err := tx.Record(op.Entity, op.Record)
		if err == nil && (rec == nil || rec.Merged()) { // merged: what it had is the other one's
			rec, err = crm.Survivor(tx.Record, op.Entity, op.Record)
		}
		if err != nil {
			return false, false, err
		}
		if forgotten, err = isForgotten(tx, op, rec, e.At); forgotten || err != nil {
			return false, forgotten, err
		}
		orphan = orphan || rec == nil && op.Entity != crm.EntityPurge
	}
	return orphan, false, nil
}

// dropWords takes the sentence out of outcomes whose note on the attention list is
// not here any more: it names the record. A relay has those of the nodes below too.
func (r *Replica) dropWords() error {
	err := r.base.Update(func(tx *store.Tx) error {
		noted, err := noted(tx)
		if err != nil {
			return err
		}
		var bare []crm.Outcome
		for o, err := range tx.AllOutcomes() {
			if err != nil {
				return err
			}
			if o.Message != "" && !noted[editNumber{o.Node, o.Seq}] {
				o.Message = ""
				bare = append(bare, o)
			}
		}
		if len(bare) == 0 {
			return errNothing
		}
		for _, o := range bare {
			if err := tx.PutOutcome(o); err != nil {
				return err
			}
		}
		return nil
	})
	if errors.Is(err, errNothing) {
		return nil
	}
	return err
}

// dropMergedHistory drops the history of merged records whose survivor has left.
func (r *Replica) dropMergedHistory() error {
	err := r.base.Update(func(tx *store.Tx) error {
		n, err := tx.ForgetMerged()
		if n == 0 && err == nil {
			return errNothing
		}
		return err
	})
	if errors.Is(err, errNothing) {
		return nil
	}
	return err
}

// survivorsLeft notes that values have left if a record was merged into one that is not
// here. The survivor may have come and gone within the batch, so that nothing else left.
func (c *change) survivorsLeft(position) error {
	for _, k := range c.merged {
		kept, err := crm.Survivor(c.tx.Record, k.Entity, k.ID)
		if err != nil && crm.CodeOf(err) != crm.CodeCorrupt {
			return err
		}
		c.left = c.left || kept == nil
	}
	return nil
}

type editNumber struct {
	node crm.NodeID
	seq  crm.Seq
}

// noted returns which Mutations are on the attention list here.
func noted(tx *store.Tx) (map[editNumber]bool, error) {
	out := map[editNumber]bool{}
	for rec, err := range tx.Scan(crm.EntityAttention) {
		if err != nil {
			return nil, err
		}
		out[editNumber{crm.NodeID(rec.Value(crm.AttentionNode).Int()), crm.Seq(rec.Value(crm.AttentionSeq).Int())}] = true
	}
	return out, nil
}

// dropForbidden withholds the Mutations that were rejected because the site has lost
// the territory: nothing of it may stay, not even what was asked for in vain.
func dropForbidden(j *store.JTx, notes []crm.Outcome) error {
	for _, o := range notes {
		if o.Code != crm.CodeTerritory {
			continue
		}
		if _, err := j.Withhold(o.Seq); err != nil {
			return err
		}
		if err := setNumber(j, metaCompact, uint64(o.Rev)); err != nil {
			return err
		}
	}
	return nil
}

// withholdForbidden does the same for Mutations that were just settled, by what
// the base has of their outcomes.
func (r *Replica) withholdForbidden(j *store.JTx, tx *store.Tx, settled []crm.Seq) error {
	if len(settled) == 0 {
		return nil
	}
	var notes []crm.Outcome
	for o, err := range tx.Outcomes(r.cfg.ID.Node, settled[0]-1) {
		if err != nil {
			return err
		}
		if o.Seq > settled[len(settled)-1] {
			break
		}
		notes = append(notes, o)
	}
	return dropForbidden(j, notes)
}
