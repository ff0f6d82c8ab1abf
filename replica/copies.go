package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"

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

// A copyStore owns CopiesFile.
type copyStore struct {
	cfg   *Config
	files *files

	mu sync.Mutex // protects the file; locked inside a base transaction
}

// saveCopies saves the records that changed after the fork. It runs before the base drops them. If the switch is
// rolled back, the next attempt saves them again.
func (c *change) saveCopies(p position) error {
	if c.losses == nil {
		return nil
	}
	decided, err := c.lastCommittedSeq(p)
	if err != nil {
		return err
	}
	origin := lostdata.Origin{Timeline: c.losses.Timeline, Fork: c.losses.Fork, DecidedSeq: decided, SavedAt: c.cfg.Now()}
	pending, err := c.pendingOps(decided, origin.Timeline)
	if err != nil {
		return err
	}
	lostTerritories := map[crm.TerritoryID]string{}
	for _, rec := range c.losses.postForkRecords {
		if rec.Entity == crm.EntityTerritory && rec.Entered > origin.Fork {
			lostTerritories[crm.TerritoryID(rec.Value(crm.TerritoryNumber).Int())] = rec.Value(crm.TerritoryCode).Str()
		}
	}
	var added []lostdata.Copy
	for _, rec := range c.losses.postForkRecords {
		if e := c.tx.Schema().EntityByID(rec.Entity); e != nil && lostdata.Recoverable(e) {
			saved := lostdata.NewCopy(origin, e, rec, pending[rec.Ref()])
			saved.Territory = lostTerritories[rec.Territory]
			added = append(added, saved)
		}
	}
	return c.copies.replace(origin.Timeline, added)
}

// replace replaces the copies that were saved from a timeline.
func (cs *copyStore) replace(timeline uint64, added []lostdata.Copy) error {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	copies, err := cs.read()
	if err != nil {
		return err
	}
	copies = slices.DeleteFunc(copies, func(old lostdata.Copy) bool { return old.Timeline == timeline })
	return cs.write(append(copies, added...))
}

// all returns every saved copy.
func (cs *copyStore) all() ([]lostdata.Copy, error) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return cs.read()
}

// lastCommittedSeq returns the node's last edit that the base includes while it is switching timeline. The base's
// own count was lowered to that of the restored masters, but the outbox has not changed yet.
func (a *applier) lastCommittedSeq(p position) (crm.Seq, error) {
	seq := p.decidedSeq
	err := a.files.journal.View(func(j *store.JournalTx) error {
		for e, err := range j.Tail(seq) {
			if err != nil {
				return err
			}
			seq = e.Seq
		}
		return nil
	})
	return seq, a.repairer.tolerateCorruption(err)
}

// pendingOps returns the ops of the edits after seq that were made in the timeline, by record. It skips corrupt and
// redacted edits, whose values then appear as conflicts.
func (a *applier) pendingOps(seq crm.Seq, timeline uint64) (map[crm.RecordRef][]crm.Op, error) {
	ops := map[crm.RecordRef][]crm.Op{}
	err := a.files.journal.View(func(j *store.JournalTx) error {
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
	return ops, a.repairer.tolerateCorruption(err)
}

// Copies returns the copies to offer to the masters, after deleting those that the node must no longer keep. It
// returns none until the masters have decided the node's resent edits, which would otherwise appear to be lost.
func (r *Replica) Copies() (copies []lostdata.Copy, err error) { return r.copies.prune() }

// HasCopies reports whether any copies are saved, without reading them.
func (r *Replica) HasCopies() bool {
	_, err := os.Stat(filepath.Join(r.cfg.Dir, CopiesFile))
	return err == nil
}

// prune implements [Replica.Copies].
func (cs *copyStore) prune() (copies []lostdata.Copy, err error) {
	err = cs.files.base.View(func(tx *store.Tx) error {
		cs.mu.Lock()
		defer cs.mu.Unlock()
		saved, err := cs.read()
		if err != nil || len(saved) == 0 {
			return err
		}
		p, err := readPosition(tx)
		if err != nil || p.rev == 0 {
			return err
		}
		grants, err := grantsOf(tx, cs.cfg.ID.Site)
		if err != nil {
			return err
		}
		kept, err := lostdata.Retain(tx, p.visiblePoint().timeline, grants.writable, saved, cs.cfg.Now())
		if err != nil {
			return err
		}
		if !p.isSwitching() && !slices.ContainsFunc(kept, func(c lostdata.Copy) bool { return c.DecidedSeq > p.decidedSeq }) {
			copies = kept
		}
		if len(kept) == len(saved) {
			return nil
		}
		return cs.write(kept)
	})
	if err != nil {
		return nil, fmt.Errorf("update the saved copies: %w", err)
	}
	return copies, nil
}

// read reads CopiesFile. It deletes a damaged file, from which erased data could not be removed.
func (cs *copyStore) read() ([]lostdata.Copy, error) {
	path := filepath.Join(cs.cfg.Dir, CopiesFile)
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
		cs.cfg.Logger.Error("ALARM: the copies of the records that a restore lost are damaged; deleting them", "file", path, "error", err)
		return nil, cs.write(nil)
	}
	return copies, nil
}

func (cs *copyStore) write(copies []lostdata.Copy) error {
	path := filepath.Join(cs.cfg.Dir, CopiesFile)
	if len(copies) == 0 {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return atomicfile.SyncDir(cs.cfg.Dir)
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
	return atomicfile.SyncDir(cs.cfg.Dir)
}
