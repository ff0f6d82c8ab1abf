package jobs

import (
	"bufio"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/store"
)

var errPurge = errors.New("what has left the node is purged")

// Purge takes out of the jobs what records had that the node does not hold any more. The job
// that runs stands still meanwhile.
func (j *Jobs) Purge(ctx context.Context) error {
	j.mu.Lock()
	j.purges++
	list := slices.Clone(j.list)
	for _, w := range list {
		if w.cancel != nil {
			w.cancel(errPurge)
			w.cancel = nil // from now on it is cancelled as one that does not run
		}
	}
	j.mu.Unlock()
	j.files.Lock()
	var errs []error
	for _, w := range list {
		if err := j.purge(ctx, w); !errors.Is(err, fs.ErrNotExist) { // it was removed
			errs = append(errs, err)
		}
	}
	j.files.Unlock()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.purges--
	j.nudge()
	return errors.Join(errs...)
}

func (j *Jobs) purge(ctx context.Context, w *work) error {
	if err := j.purgeTitles(ctx, w); err != nil {
		return err
	}
	if w.Mass != nil {
		return j.purgePlan(ctx, w.ID)
	}
	path := j.path(w.ID, editsName)
	if _, err := os.Stat(path); err != nil {
		return err
	}
	l, _, err := j.openEdits(path, w.Edits)
	if err != nil {
		return err
	}
	defer l.f.Close()
	gone := map[store.RecordKey]bool{}
	err = l.each(func(edits []importer.Edit, _ int64) error {
		return j.look(ctx, func(rd *store.Reader) error {
			for _, e := range edits {
				if k := (store.RecordKey{Entity: e.Entity, ID: e.Record}); e.Changes != nil && !gone[k] {
					held, err := holds(rd, e.Entity, e.Record)
					if err != nil {
						return err
					}
					if !held {
						gone[k] = true
					}
				}
			}
			return nil
		})
	})
	if err != nil || len(gone) == 0 {
		return err
	}
	return j.without(l, path, gone)
}

func (j *Jobs) look(ctx context.Context, fn func(*store.Reader) error) error {
	_, err := j.node.Read(ctx, crm.Demand{Level: crm.Local}, fn)
	return err
}

// holds reports whether the node has the record, or the one that it was merged into, and may know
// what it was before.
func holds(rd *store.Reader, e crm.EntityID, id crm.RecordID) (bool, error) {
	rec, err := rd.Record(e, id)
	if err == nil && (rec == nil || rec.Merged()) {
		rec, err = crm.Survivor(rd.Record, e, id)
	}
	return rec != nil && rec.Forgotten() == 0, err
}

// purgedMessage replaces a message about a record that was purged.
const purgedMessage = "the record is no longer at this node"

// purgeTitles removes the titles of, and messages about, purged records that a job left unchanged.
func (j *Jobs) purgeTitles(ctx context.Context, w *work) error {
	j.mu.Lock()
	left := slices.Clone(w.Left)
	j.mu.Unlock()
	changed := false
	err := j.look(ctx, func(rd *store.Reader) error {
		for i, l := range left {
			id, err := crm.ParseRecordID(l.ID)
			e := rd.Schema().Entity(l.Entity)
			if err != nil || e == nil || l.Why == purgedMessage {
				continue
			}
			held, err := holds(rd, e.ID, id)
			if err != nil {
				return err
			}
			if !held {
				left[i].Title, left[i].Why, changed = "", purgedMessage, true
			}
		}
		return nil
	})
	if err != nil || !changed {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	w.Left = left
	return j.save(w)
}

// each calls fn with the edits of each block, and its length.
func (l *editLog) each(fn func([]importer.Edit, int64) error) error {
	blocks, err := l.blocks()
	for i, at := range blocks {
		if err != nil {
			break
		}
		end := l.size
		if i+1 < len(blocks) {
			end = blocks[i+1]
		}
		var edits []importer.Edit
		if edits, err = l.at(at); err == nil {
			err = fn(edits, end-at)
		}
	}
	return err
}

// without replaces the file at path by one that lacks the changes of some records. The
// blocks stay where they are, because job.json names places in the file.
func (j *Jobs) without(l *editLog, path string, gone map[store.RecordKey]bool) (err error) {
	f, err := j.open(path+".new", os.O_RDWR|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	to := bufio.NewWriter(f)
	err = l.each(func(edits []importer.Edit, size int64) error {
		edits = slices.DeleteFunc(edits, func(e importer.Edit) bool {
			return e.Changes != nil && gone[store.RecordKey{Entity: e.Entity, ID: e.Record}]
		})
		block, _ := appendBlock(nil, edits)
		block = append(block, make([]byte, int(size)-len(block))...)
		seal(block)
		_, err := to.Write(block)
		return err
	})
	if err == nil {
		err = to.Flush()
	}
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err == nil {
		err = atomicfile.SyncDir(filepath.Dir(path))
	}
	return err
}
