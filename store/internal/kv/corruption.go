package kv

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/boltfile"
)

// RecoverCorruption runs fn and converts a panic inside bbolt or a fault on a mapped page into an error. Only a
// corrupt file or a failing disk causes those. Other panics propagate.
func (f *File) RecoverCorruption(fn func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		r := recover()
		if r == nil {
			return
		}
		_, fault := r.(interface{ Addr() uintptr })
		_, bucketMissing := r.(missingBucket)
		if !fault && !bucketMissing && !panicInBolt() {
			panic(r)
		}
		err = f.CorruptError("page", &pagePanic{f, fmt.Sprint(r)})
	}()
	return fn()
}

// A pagePanic is a panic on a corrupt page that RecoverCorruption recovered.
type pagePanic struct {
	f       *File // the file that was being read
	message string
}

func (recovered *pagePanic) Error() string { return recovered.message }

// RecoverCorruption is File.RecoverCorruption for a transaction. When transactions of two files are nested, the innermost one
// recovers the panic, although the corrupt page may be in the other file. Each enclosing transaction
// therefore checks its own pages, so that the error names the right file.
func (t *Tx) RecoverCorruption(fn func() error) error {
	err := t.f.RecoverCorruption(fn)
	recovered, panicked := errors.AsType[*pagePanic](err)
	if !panicked || recovered.f == t.f || t.done {
		return err
	}
	if ownErr := t.f.RecoverCorruption(t.CheckPages); crm.CodeOf(ownErr) == crm.CodeCorrupt {
		return ownErr
	}
	return err
}

// A missingBucket is the panic value when a required bucket is missing because the page that lists it is
// corrupt.
type missingBucket string

func (b missingBucket) String() string { return "bucket " + string(b) + " is missing" }

// panicInBolt reports whether the current panic started in bbolt. It must be called directly by the
// deferred function that recovers the panic.
func panicInBolt() bool {
	var pcs [64]uintptr
	frames := runtime.CallersFrames(pcs[:runtime.Callers(3, pcs[:])])
	for {
		fr, more := frames.Next()
		if !strings.HasPrefix(fr.Function, "runtime.") {
			return strings.HasPrefix(fr.Function, "go.etcd.io/bbolt")
		}
		if !more {
			return false
		}
	}
}

// CheckPages checks the page structure of the file as of the start of the transaction. The error has code corrupt,
// unless the file cannot be opened.
func (t *Tx) CheckPages() error {
	err := t.Walk(boltfile.Visitor{})
	if _, openFailed := errors.AsType[*crm.Error](err); err == nil || openFailed {
		return err
	}
	return t.f.CorruptError("page", err)
}

// Walk runs [boltfile.Walk] on the bbolt file as of the start of the transaction. It is safe on corrupt pages. It
// omits the commits that are only in the write-ahead log, and visits packed buckets block by block.
func (t *Tx) Walk(v boltfile.Visitor) error {
	r, err := os.Open(t.f.path)
	if err != nil {
		return t.f.WrapError("check", err)
	}
	defer r.Close()
	return boltfile.Walk(r, t.bolt, t.f.pageSize, v)
}

// IsSuperseded reports whether the write-ahead log has replaced or deleted a key that [Tx.Walk] has visited in a bucket
// that is not packed. The next checkpoint discards the value that bbolt has.
func (t *Tx) IsSuperseded(bucket [][]byte, key []byte) bool {
	if t.snapshot == nil || len(bucket) == 0 {
		return false
	}
	path := Path{Top: string(bucket[0]), Nested: string(bytes.Join(bucket[1:], nil))}
	for _, tree := range t.openTable(path, nil).layers() {
		if tree == nil {
			continue
		}
		if _, ok := btreeOf(tree).Get(treeKey(key)); ok {
			return true
		}
	}
	return t.activeBuffer().cleared[path.Top] || t.snapshot.frozen.cleared[path.Top]
}
