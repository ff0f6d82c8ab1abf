package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/lostdata"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/store"
)

// CopiesFile is the file in a replica's directory that holds the records which a restore of the masters may have
// lost. It is separate from the base, so that it survives a reset of the base. See package lostdata.
const CopiesFile = "copies.json.gz"

// partialSuffix marks CopiesFile while it is written. The name is fixed, so that a file left by a crash is found
// and deleted.
const partialSuffix = ".new"

// saveCopies saves the records that changed after the fork. It runs before the base drops them. If the switch is
// rolled back, the next attempt saves them again.
func (c *change) saveCopies(p position) error {
	if c.losses == nil {
		return nil
	}
	decided, err := c.r.lastCommittedSeq(p)
	if err != nil {
		return err
	}
	origin := lostdata.Origin{Timeline: c.losses.Timeline, Fork: c.losses.Fork, DecidedSeq: decided, SavedAt: c.r.cfg.Now()}
	pending, err := c.r.pendingOps(decided, origin.Timeline)
	if err != nil {
		return err
	}
	var added []lostdata.Copy
	for _, rec := range c.losses.postForkRecords {
		if e := c.tx.Schema().EntityByID(rec.Entity); e != nil && lostdata.Recoverable(e) {
			added = append(added, lostdata.NewCopy(origin, e, rec, pending[rec.Ref()]))
		}
	}
	c.r.copiesMu.Lock()
	defer c.r.copiesMu.Unlock()
	copies, err := c.r.readCopies()
	if err != nil {
		return err
	}
	copies = slices.DeleteFunc(copies, func(old lostdata.Copy) bool { return old.Timeline == origin.Timeline })
	return c.r.writeCopies(append(copies, added...))
}

// lastCommittedSeq returns the node's last edit that the base includes while it is switching timeline. The base's
// own count was lowered to that of the restored masters, but the outbox has not changed yet.
func (r *Replica) lastCommittedSeq(p position) (crm.Seq, error) {
	seq := p.decidedSeq
	err := r.journal.View(func(j *store.JournalTx) error {
		for e, err := range j.Tail(seq) {
			if err != nil {
				return err
			}
			seq = e.Seq
		}
		return nil
	})
	return seq, r.tolerateCorruption(err)
}

// pendingOps returns the ops of the edits after seq that were made in the timeline, by record. It skips corrupt and
// redacted edits, whose values then appear as conflicts.
func (r *Replica) pendingOps(seq crm.Seq, timeline uint64) (map[crm.RecordRef][]crm.Op, error) {
	ops := map[crm.RecordRef][]crm.Op{}
	err := r.journal.View(func(j *store.JournalTx) error {
		for e, err := range j.Outbox(seq) {
			if err != nil {
				return err
			}
			if m, err := crm.DecodeMutation(e.Bytes); err == nil && m.Timeline == timeline {
				for _, op := range m.Ops {
					ops[op.Ref()] = append(ops[op.Ref()], op)
				}
			}
		}
		return nil
	})
	return ops, r.tolerateCorruption(err)
}

// Copies returns the copies to offer to the masters, after deleting those that the node must no longer keep. It
// returns none until the masters have decided the node's resent edits, which would otherwise appear to be lost.
func (r *Replica) Copies() (copies []lostdata.Copy, err error) {
	err = r.base.View(func(tx *store.Tx) error {
		r.copiesMu.Lock()
		defer r.copiesMu.Unlock()
		saved, err := r.readCopies()
		if err != nil || len(saved) == 0 {
			return err
		}
		p, err := readPosition(tx)
		if err != nil || p.rev == 0 {
			return err
		}
		grants, err := grantsOf(tx, r.cfg.ID.Site)
		if err != nil {
			return err
		}
		kept, err := lostdata.Retain(tx, p.visiblePoint().timeline, grants.writable, saved, r.cfg.Now())
		if err != nil {
			return err
		}
		if !p.isSwitching() && !slices.ContainsFunc(kept, func(c lostdata.Copy) bool { return c.DecidedSeq > p.decidedSeq }) {
			copies = kept
		}
		if len(kept) == len(saved) {
			return nil
		}
		return r.writeCopies(kept)
	})
	if err != nil {
		return nil, fmt.Errorf("update the saved copies: %w", err)
	}
	return copies, nil
}

// readCopies reads CopiesFile. It deletes a damaged file, from which erased data could not be removed.
func (r *Replica) readCopies() ([]lostdata.Copy, error) {
	path := filepath.Join(r.cfg.Dir, CopiesFile)
	if err := os.Remove(path + partialSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	copies, err := lostdata.Decode(b, math.MaxInt64)
	if err != nil {
		r.cfg.Logger.Error("ALARM: the copies of the records that a restore lost are damaged; deleting them", "file", path, "error", err)
		return nil, r.writeCopies(nil)
	}
	return copies, nil
}

func (r *Replica) writeCopies(copies []lostdata.Copy) error {
	path := filepath.Join(r.cfg.Dir, CopiesFile)
	if len(copies) == 0 {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return atomicfile.SyncDir(r.cfg.Dir)
	}
	b, err := lostdata.Encode(copies)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path+partialSuffix, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	return atomicfile.SyncDir(r.cfg.Dir)
}
