package store

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/boltfile"
)

// recoverCorruption runs fn and converts a panic inside bbolt or a fault on a mapped page into an error. Only a
// corrupt file or a failing disk causes those. Other panics propagate.
func (f *file) recoverCorruption(fn func() error) (err error) {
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
		err = f.corruptError("page", &pagePanic{f, fmt.Sprint(r)})
	}()
	return fn()
}

// A pagePanic is a panic on a corrupt page that recoverCorruption recovered.
type pagePanic struct {
	f       *file // the file that was being read
	message string
}

func (recovered *pagePanic) Error() string { return recovered.message }

// recoverCorruption is file.recoverCorruption for a transaction. When transactions of both files are nested, the innermost one
// recovers the panic, although the corrupt page may be in the other file. Each enclosing transaction
// therefore checks its own pages, so that the error names the right file.
func (t *transaction) recoverCorruption(fn func() error) error {
	err := t.f.recoverCorruption(fn)
	recovered, panicked := errors.AsType[*pagePanic](err)
	if !panicked || recovered.f == t.f || t.done {
		return err
	}
	if ownErr := t.f.recoverCorruption(t.checkPages); crm.CodeOf(ownErr) == crm.CodeCorrupt {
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

// checkPages checks the page structure of the file as of the start of the transaction. The error has code corrupt,
// unless the file cannot be opened.
func (t *transaction) checkPages() error {
	err := t.walk(boltfile.Visitor{})
	if _, openFailed := errors.AsType[*crm.Error](err); err == nil || openFailed {
		return err
	}
	return t.f.corruptError("page", err)
}

// walk runs [boltfile.Walk] on the bbolt file as of the start of the transaction. It is safe on corrupt pages. It
// omits the commits that are only in the write-ahead log, and visits packed buckets block by block.
func (t *transaction) walk(v boltfile.Visitor) error {
	r, err := os.Open(t.f.path)
	if err != nil {
		return t.f.wrapError("check", err)
	}
	defer r.Close()
	return boltfile.Walk(r, t.bolt, t.f.pageSize, v)
}
