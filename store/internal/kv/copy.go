package kv

import (
	"errors"
	"io"
)

// BeginCopy starts a read transaction for [Tx.WriteTo]. It waits for the writable transaction to end, and
// moves the write-ahead log into the file.
func (f *File) BeginCopy() (*Tx, error) {
	f.writerMu.Lock()
	defer f.writerMu.Unlock()
	if err := f.ensureWritable("copy"); err != nil {
		return nil, err
	}
	if err := f.stopLog(); err != nil {
		return nil, f.WrapError("copy", err)
	}
	tx, err := f.Begin(false)
	if err == nil {
		tx.copyable = f.wal == nil || f.wal.salt == 0
	}
	return tx, err
}

// WriteTo writes the transaction's snapshot to w as a valid file. The copy includes freed
// pages with their old contents. If the file has a write-ahead log, t must come from [File.BeginCopy].
func (t *Tx) WriteTo(w io.Writer) (int64, error) {
	if t.snapshot != nil && !t.copyable {
		return 0, t.f.WrapError("copy", errors.New("the latest commits are in the write-ahead log"))
	}
	n, err := t.bolt.WriteTo(w)
	return n, t.f.WrapError("copy", err)
}
