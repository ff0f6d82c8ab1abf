package raftnode

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/master/raftlog"
)

// Installing a database file takes two steps that cannot be atomic: replacing the file, and dropping the Raft
// log that belongs to the old one. A marker file next to the log records that an install is in progress, so
// that it can be completed after a crash. If there is no marker, a mismatch between the log and the database
// means that log entries were lost.

// keyCurrentTerm is the key under which hashicorp/raft stores its term.
const keyCurrentTerm = "CurrentTerm"

func installMarkerPath(dir string) string { return filepath.Join(dir, "raft", "installing") }

// writeInstallMarker durably records that the database in dir is about to be replaced by one whose last
// applied entry has position at. The marker holds the index and the term, 8 bytes each.
func writeInstallMarker(dir string, at fsm.Position) error {
	path := installMarkerPath(dir)
	b := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, at.Index), at.Term)
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(path))
}

// readInstallMarker returns the position in the install marker, or zero if no install is in progress. A
// truncated marker means that the file had not been replaced yet.
func readInstallMarker(dir string) (fsm.Position, error) {
	b, err := os.ReadFile(installMarkerPath(dir))
	if errors.Is(err, os.ErrNotExist) || err == nil && len(b) != 16 {
		return fsm.Position{}, nil
	}
	if err != nil {
		return fsm.Position{}, err
	}
	return fsm.Position{Index: binary.BigEndian.Uint64(b), Term: binary.BigEndian.Uint64(b[8:])}, nil
}

func removeInstallMarker(dir string) error {
	if err := os.Remove(installMarkerPath(dir)); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// finishInstall completes an install that a crash interrupted, by dropping the old log. It also raises the
// stored term, because Raft must not vote in a term older than that of the last entry applied to the
// database.
func finishInstall(dir string, log raftlog.Store, at fsm.Position) error {
	marker, err := readInstallMarker(dir)
	if err != nil {
		return err
	}
	if marker.Index == 0 || marker != at {
		return removeInstallMarker(dir)
	}
	first, err1 := log.FirstIndex()
	last, err2 := log.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if last > 0 {
		if err := log.DeleteRange(first, last); err != nil {
			return err
		}
	}
	term, err := stableUint64(log, keyCurrentTerm)
	if err == nil && term < at.Term {
		err = log.SetUint64([]byte(keyCurrentTerm), at.Term)
	}
	if err != nil {
		return err
	}
	return removeInstallMarker(dir)
}

// An installer wraps the FSM and writes the install marker before a snapshot is restored.
type installer struct {
	*raftFSM
	snaps *snapshots
	log   *guardedLog
}

// Restore replaces the database with the snapshot that the leader sent.
func (i *installer) Restore(r io.ReadCloser) error {
	i.snaps.mu.Lock()
	at := fsm.Position{Index: i.snaps.incoming.Index, Term: i.snaps.incoming.Term}
	i.snaps.mu.Unlock()
	if err := writeInstallMarker(i.snaps.dir, at); err != nil {
		return fmt.Errorf("install snapshot: %w", err)
	}
	// The snapshot includes the leader's free pages, which may hold erased data, so the next CompactAndScrub must
	// run again.
	if err := i.log.SetUint64([]byte(keyErasedRev), 0); err != nil {
		return fmt.Errorf("install snapshot: %w", err)
	}
	i.log.snapshotJustInstalled.Store(true)
	return i.raftFSM.Restore(r)
}

// checkLog returns an error if the log does not match the database. With such a log Raft would panic, or
// this master would claim entries that it has lost.
func checkLog(log raftlog.Store, at fsm.Position) error {
	first, err1 := log.FirstIndex()
	last, err2 := log.LastIndex()
	term, err3 := stableUint64(log, keyCurrentTerm)
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	switch {
	case term < at.Term:
		return fmt.Errorf("%w: the raft log is at term %d but the database is at term %d: "+
			"this master's Raft election state is lost",
			raftlog.ErrCorrupt, term, at.Term)
	case last == 0:
		return nil
	case first > at.Index+1:
		return fmt.Errorf("%w: the raft log starts at index %d but the database ends at index %d", raftlog.ErrCorrupt, first, at.Index)
	case last < at.Index:
		return fmt.Errorf("%w: the raft log ends at index %d but index %d is applied: entries are missing", raftlog.ErrCorrupt, last, at.Index)
	}
	if err := checkApplied(log, first, at); err != nil {
		return err
	}
	return checkUnapplied(log, at.Index+1, last)
}

func checkApplied(log raftlog.Store, first uint64, at fsm.Position) error {
	if at.Index < first {
		return nil
	}
	e, err := readLogEntry(log, at.Index)
	if err == nil && e.Term != at.Term {
		err = fmt.Errorf("%w: raft log entry %d has term %d but the applied entry has term %d", fsm.ErrDiverged, at.Index, e.Term, at.Term)
	}
	return err
}

// checkUnapplied reads the entries that Raft will pass to the FSM, because Raft panics on an unreadable
// one.
func checkUnapplied(log raftlog.Store, from, to uint64) error {
	for i := from; i <= to; i++ {
		if _, err := readLogEntry(log, i); err != nil {
			return err
		}
	}
	return nil
}

func readLogEntry(log raftlog.Store, index uint64) (e raft.Log, err error) {
	err = log.GetLog(index, &e)
	if err != nil && !errors.Is(err, raftlog.ErrCorrupt) {
		err = fmt.Errorf("%w: entry %d of the raft log: %w", raftlog.ErrCorrupt, index, err)
	}
	return e, err
}

// CreateLog creates an empty Raft log for the restored database in dir, whose last entry has the given term.
func CreateLog(dir string, term uint64) error {
	dir = filepath.Join(dir, "raft")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	const firstSegmentBytes = 1 << 20 // later segments follow Config.GrowBytes
	log, err := raftlog.Open(dir, firstSegmentBytes, hclog.NewNullLogger())
	if err != nil {
		return err
	}
	return errors.Join(log.SetUint64([]byte(keyCurrentTerm), term), log.Close())
}
