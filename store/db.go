package store

import (
	"os"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
)

// A DB is an open base file. It is safe for concurrent use.
type DB struct {
	*file
	schemas schemaCache
	digests digestCache
	records recordCache
	keys    keyHints

	rev, timeline, schemaGeneration memo[uint64]
	lineage                         memo[crm.Lineage]
	territoryNumbers                memo[*sync.Map] // crm.TerritoryID by code, for the codes that were found
	territories                     memo[map[crm.TerritoryID]*crm.Record]
	breakGlassGrants                memo[int] // most nodes have none, and every read asks
	feedTerritories                 memo[[]crm.TerritoryID]
}

// Open opens the base file at path, creating it if needed. Errors include the path and a suggested fix.
// The error code is one of: locked (open in another process), format (not a base file, or another format
// version), corrupt (corrupt or truncated), disk_full, forbidden and not_found (no such directory).
//
// Indexes and other derived data that another Tradepost version wrote are rebuilt. A read-only open skips
// the rebuild, so lists and searches may miss records.
func Open(path string, o Options) (*DB, error) {
	f, err := openFile(path, baseFile, o)
	if err != nil {
		return nil, err
	}
	db := &DB{file: f}
	f.onSwap = db.resetCaches
	if !o.ReadOnly {
		if err := db.kv.FinishOpen(db.upgradeRows); err != nil {
			return nil, err
		}
		if err := db.kv.FinishOpen(db.upgradeLanguage); err != nil {
			return nil, err
		}
	}
	return db, nil
}

// View runs fn in a read transaction.
func (db *DB) View(fn func(*Tx) error) error {
	tx, err := db.Begin(false)
	if err != nil {
		return err
	}
	return tx.Finish(fn)
}

// Update runs fn in a writable transaction. If fn returns nil and has not ended the transaction itself,
// Update commits it. When Update returns nil, the committed writes are durable.
func (db *DB) Update(fn func(*Tx) error) error {
	tx, err := db.Begin(true)
	if err != nil {
		return err
	}
	return tx.runAndCommit(fn)
}

// UpdateDirect is like Update, but bypasses the write-ahead log; see [kv.File.BeginDirect]. Use it for many thousands
// of records, or if fn waits for goroutines that may be beginning a transaction on this file: a checkpoint that grows
// the file would block those until fn has returned.
func (db *DB) UpdateDirect(fn func(*Tx) error) error {
	t, err := db.kv.BeginDirect()
	if err != nil {
		return err
	}
	tx, err := db.newTx(transaction{f: db.file, kv: t})
	if err != nil {
		return err
	}
	return tx.runAndCommit(fn)
}

func (tx *Tx) runAndCommit(fn func(*Tx) error) error {
	defer tx.Rollback()
	return tx.kv.RecoverCorruption(func() error {
		if err := fn(tx); err != nil || tx.kv.Done() {
			return err
		}
		return tx.Commit()
	})
}

// Begin starts a transaction, which the caller must end with Commit or Rollback. A writable transaction
// waits for the previous one to end.
func (db *DB) Begin(writable bool) (*Tx, error) {
	t, err := db.begin(writable)
	if err != nil {
		return nil, err
	}
	return db.newTx(t)
}

// BeginCopy starts a read transaction for [Tx.WriteTo]. It waits for the writable transaction to end, and
// moves the write-ahead log into the file.
func (db *DB) BeginCopy() (*Tx, error) {
	t, err := db.kv.BeginCopy()
	if err != nil {
		return nil, err
	}
	return db.newTx(transaction{f: db.file, kv: t})
}

// newTx loads the schema for t. It ends t on error.
func (db *DB) newTx(t transaction) (*Tx, error) {
	tx := &Tx{transaction: t, db: db}
	shared := &tx.transaction
	tx.rows.t, tx.sums.t, tx.counts.t, tx.history.t = shared, shared, shared, shared
	tx.reader = Reader{base: tx}
	if err := db.kv.RecoverCorruption(tx.loadSchema); err != nil {
		_ = tx.Rollback()
		return nil, err
	}
	return tx, nil
}

// Replace replaces this file with the one at newPath, which must be a closed base file on the same volume.
// It waits for open transactions and blocks new ones until it is done. A crash leaves either the old file
// or the new one. If newPath is unusable, the old file stays. Derived rows written by another version are
// rebuilt first.
func (db *DB) Replace(newPath string) error {
	if _, err := os.Stat(newPath); err != nil {
		return db.kv.WrapError("replace", err)
	}
	o := db.opts
	o.OnCommit, o.WriteAheadLog = nil, false
	next, err := Open(newPath, o)
	if err != nil {
		return err
	}
	if err := next.Close(); err != nil {
		return err
	}
	return db.kv.Replace(newPath)
}

// resetCaches clears the caches after the file is replaced, because transaction IDs restart in the new
// file.
func (db *DB) resetCaches() {
	db.schemas.reset()
	db.digests.reset()
	db.records.reset()
}
