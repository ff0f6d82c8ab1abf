package kv

import (
	"bytes"
	"context"
	"errors"
	"os"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

const (
	// wipeStepPages is the number of pages examined per step. Writers are blocked during a step.
	wipeStepPages = 8 << 10
	// wipeReaderTimeout limits how long a step waits for readers of older snapshots.
	wipeReaderTimeout = 100 * time.Millisecond
)

// Wipe overwrites the file's free pages with zeros and removes its write-ahead log, so that no bytes of previously
// deleted data remain. Use it for files that are too large to compact (see [File.Compact]) while they are in use: it blocks
// writers for one short step at a time and never blocks readers. If a reader still holds an older
// snapshot, it fails with code unavailable and should be retried.
func (f *File) Wipe(ctx context.Context) error {
	for at, more := 0, true; more; at += wipeStepPages {
		err := ctx.Err()
		if err == nil {
			more, err = f.wipeStep(at)
		}
		if err != nil {
			return f.WrapError("wipe", err)
		}
	}
	return f.WrapError("wipe", f.sync(f.path))
}

// wipeStep zeroes the free pages among the wipeStepPages pages that start at from, and reports whether
// more pages remain.
func (f *File) wipeStep(from int) (more bool, err error) {
	f.writerMu.Lock()
	defer f.writerMu.Unlock()
	if err := f.ensureWritable("wipe"); err != nil {
		return false, err
	}
	if err := f.stopLog(); err != nil {
		return false, err
	}
	f.swapMu.RLock()
	defer f.swapMu.RUnlock()
	if err := f.awaitReaders(); err != nil {
		return false, err
	}
	b, err := f.beginBolt(true)
	if err != nil {
		return false, err
	}
	defer b.Rollback()
	file, err := os.OpenFile(f.path, os.O_RDWR, 0)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	info, err := file.Stat()
	if err != nil {
		return false, err
	}
	size := f.pageSize
	pages := int(info.Size()) / size
	page, zero := make([]byte, size), make([]byte, size)
	for id := from; id < min(from+wipeStepPages, pages); id++ {
		p, err := b.Page(id)
		if err != nil {
			return false, err
		}
		if p != nil && p.Type != "free" { // p is nil past the last page in use
			continue
		}
		if _, err := file.ReadAt(page, int64(id)*int64(size)); err != nil {
			return false, err
		}
		if bytes.Equal(page, zero) {
			continue
		}
		if _, err := file.WriteAt(zero, int64(id)*int64(size)); err != nil {
			return false, err
		}
	}
	return from+wipeStepPages < pages, nil
}

// awaitReaders waits until no transaction can read a freed page. The caller must hold f.writerMu, so that
// no more pages are freed and new readers cannot see the freed ones.
func (f *File) awaitReaders() error {
	for deadline := time.Now().Add(wipeReaderTimeout); ; time.Sleep(time.Millisecond) {
		b, err := f.beginBolt(true)
		if err == nil {
			err = b.Rollback() // updates the count of freed pages still held by readers
		}
		if err != nil || f.bolt.Stats().PendingPageN == 0 {
			return err
		}
		if time.Now().After(deadline) {
			return &crm.Error{Code: crm.CodeUnavailable, Op: "wipe", Item: f.path, Message: "a read transaction is still using the deleted data; try again"}
		}
	}
}
