package store

import (
	"slices"
	"sort"
	"sync"
)

// maxChanges is the number of entries that a changeLog keeps when it is trimmed, which happens when it
// exceeds twice that number. Each entry takes 32 bytes.
const maxChanges = 1 << 16

// A changeLog tracks in memory which records a file's recent commits changed: records and tombstones for
// the base, overlay records for the journal. Caches of derived data use it to reread only those records. A
// cache that falls too far behind must reread everything.
//
// A commit is logged before it is durable, so any transaction that sees the commit also finds it here. A
// failed commit stays in the log, which may therefore list unchanged records.
type changeLog struct {
	mu            sync.Mutex // protects the rest
	epoch         int        // incremented when the file is replaced, because commit numbers restart
	completeAfter int        // the log has all changes of the commits after this one
	changes       []change   // ordered by commit
}

type change struct {
	commit int // see kv.Tx.ID
	key    RecordKey
}

// A fileVersion identifies a committed state of a file. The zero value means no file.
type fileVersion struct {
	file          *file
	epoch, commit int
}

// A State identifies a committed state of a base file, for caches. States can be compared with ==.
type State struct{ v fileVersion }

// State returns the state that a read transaction sees.
func (tx *Tx) State() State { return State{tx.fileVersion()} }

// noteChange records that the transaction changes the record k.
func (t *transaction) noteChange(k RecordKey) {
	if len(t.changed) <= maxChanges {
		t.changed = append(t.changed, k)
	}
}

// fileVersion returns the committed state of the file that a read transaction sees.
func (t *transaction) fileVersion() fileVersion {
	l := &t.f.changes
	l.mu.Lock()
	defer l.mu.Unlock()
	return fileVersion{t.f, l.epoch, t.kv.ID()}
}

// startVersion returns the committed state of the file at which a transaction began, even if it is writable.
func (t *transaction) startVersion() fileVersion {
	v := t.fileVersion()
	if t.Writable() {
		v.commit--
	}
	return v
}

func (l *changeLog) add(commit int, keys []RecordKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(keys) > maxChanges {
		l.completeAfter, l.changes = commit, nil
		return
	}
	for _, k := range keys {
		l.changes = append(l.changes, change{commit, k})
	}
	if drop := len(l.changes) - maxChanges; drop > maxChanges {
		l.completeAfter = l.changes[drop-1].commit
		l.changes = slices.Clone(l.changes[drop:])
	}
}

// reset clears the log when the file is replaced.
func (l *changeLog) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.epoch++
	l.completeAfter, l.changes = 0, nil
}

// changesBetween returns the records that may differ between v and w, which can be in either order. The
// result may contain duplicates. ok is false if the log does not cover the range.
func (v fileVersion) changesBetween(w fileVersion) (changes []change, ok bool) {
	if v.file != w.file || v.epoch != w.epoch {
		return nil, false
	}
	if v.commit == w.commit {
		return nil, true
	}
	return v.file.changes.changesInRange(min(v.commit, w.commit), max(v.commit, w.commit))
}

// changesInRange returns the changes of the commits in (low, high], or false if the log does not reach
// back that far.
func (l *changeLog) changesInRange(low, high int) ([]change, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if low < l.completeAfter {
		return nil, false
	}
	indexAfter := func(commit int) int {
		return sort.Search(len(l.changes), func(i int) bool { return l.changes[i].commit > commit })
	}
	return slices.Clone(l.changes[indexAfter(low):indexAfter(high)]), true
}
