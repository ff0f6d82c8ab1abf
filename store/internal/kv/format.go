package kv

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/tradepost-crm/tradepost/crm"
)

// FormatBucket is the bucket in which every file records its kind, its version and the position of its log.
const FormatBucket = "tradepost"

// A Format describes one kind of file. [Open] creates it, and refuses a file that differs from it.
type Format struct {
	Kind    string // name of the kind, for the file and for error messages
	Version uint32
	Buckets []string // the top-level buckets other than FormatBucket
	Packed  []string // those that store many rows in each bbolt value, as do the buckets nested in them; see [AppendRow]
	Remedy  string   // what to do about a corrupt file, for error messages
}

func (f *Format) isPacked(top string) bool { return slices.Contains(f.Packed, top) }

func (f *File) initialize(tx *bolt.Tx) error {
	for _, name := range append([]string{FormatBucket}, f.format.Buckets...) {
		if _, err := tx.CreateBucket([]byte(name)); err != nil {
			return err
		}
	}
	b := tx.Bucket([]byte(FormatBucket))
	version := binary.BigEndian.AppendUint32(nil, f.format.Version)
	return errors.Join(b.Put([]byte("kind"), []byte(f.format.Kind)), b.Put([]byte("format"), version))
}

func (f *File) checkFormat(tx *bolt.Tx) error {
	formatError := func(format string, args ...any) error {
		return &crm.Error{Code: crm.CodeFormat, Op: "open", Item: f.path, Message: fmt.Sprintf(format, args...)}
	}
	b := tx.Bucket([]byte(FormatBucket))
	if b == nil {
		return formatError("this bbolt file belongs to another application; use a different path")
	}
	if k := string(b.Get([]byte("kind"))); k != f.format.Kind {
		return formatError("this is a %q file, not a %s file; use a different path", k, f.format.Kind)
	}
	v := b.Get([]byte("format"))
	if len(v) != 4 {
		return f.CorruptError("format", errors.New("no version"))
	}
	switch n := binary.BigEndian.Uint32(v); {
	case n < f.format.Version:
		return formatError("the file has format version %d but this binary supports only version %d; "+
			"export the data with the build that wrote the file, and import it into a new cluster",
			n, f.format.Version)
	case n > f.format.Version:
		return formatError("the file has format version %d but this binary supports only version %d; upgrade tradepost", n, f.format.Version)
	}
	for _, want := range f.format.Buckets {
		if tx.Bucket([]byte(want)) == nil {
			return f.CorruptError("format", fmt.Errorf("bucket %s is missing", want))
		}
	}
	return nil
}
