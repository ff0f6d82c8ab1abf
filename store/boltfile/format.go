// Package boltfile reads and writes the pages of a bbolt file directly, for two things that bbolt cannot do.
// [Check] and [Walk] read a file that may be corrupt without crashing. A [Writer] builds a new file from sorted keys.
package boltfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
)

// nativeEndian is the byte order of bbolt's pages, which is that of the machine that wrote them. A file in
// another byte order fails the magic number check.
var nativeEndian = binary.NativeEndian

const (
	boltMagic         = 0xED0CDAED
	boltVersion       = 2
	pageHeaderSize    = 16
	metaSize          = 64
	bucketHeaderSize  = 16
	elementSize       = 16
	flagBranch        = 0x01
	flagLeaf          = 0x02
	noFreelist        = 1<<64 - 1
	flagBucketElement = 0x01
)

// A boltMeta holds the fields of bbolt's meta page that a pageWalk needs.
type boltMeta struct {
	pageSize uint32
	root     uint64 // page of the root bucket
	freelist uint64 // page of the freelist, or noFreelist
	pages    uint64 // all page numbers in use are below this
	txid     uint64
}

// readMeta returns the newest valid meta page. The second meta page starts at an offset of one page, but
// the page size is known only from a valid meta page, so every possible size is tried.
func readMeta(r io.ReaderAt) (boltMeta, error) {
	var best boltMeta
	found := false
	for at := int64(0); at <= 64<<10; at = max(at*2, 1<<10) {
		m, ok := metaAt(r, at)
		if ok && (at == 0 || at == int64(m.pageSize)) && (!found || m.txid > best.txid) {
			best, found = m, true
		}
	}
	if !found {
		return best, errors.New("neither meta page is valid")
	}
	return best, nil
}

func metaAt(r io.ReaderAt, at int64) (boltMeta, bool) {
	var b [metaSize]byte
	if _, err := r.ReadAt(b[:], at+pageHeaderSize); err != nil {
		return boltMeta{}, false
	}
	h := fnv.New64a()
	h.Write(b[:metaSize-8])
	m := boltMeta{
		pageSize: nativeEndian.Uint32(b[8:]),
		root:     nativeEndian.Uint64(b[16:]),
		freelist: nativeEndian.Uint64(b[32:]),
		pages:    nativeEndian.Uint64(b[40:]),
		txid:     nativeEndian.Uint64(b[48:]),
	}
	ok := nativeEndian.Uint32(b[:]) == boltMagic && nativeEndian.Uint32(b[4:]) == boltVersion && nativeEndian.Uint64(b[56:]) == h.Sum64()
	return m, ok && m.pageSize >= 1<<10 && m.pageSize <= 64<<10
}

// parseElement returns the key and value of the element at the start of e. A leaf element is flags:4
// offset:4 key_size:4 value_size:4, and a branch element is offset:4 key_size:4 page:8. The offset of the
// key is relative to the start of the element.
func parseElement(e []byte, flags uint16) (key, value []byte, err error) {
	pos, ksize, vsize := uint64(nativeEndian.Uint32(e)), uint64(nativeEndian.Uint32(e[4:])), uint64(0)
	if flags == flagLeaf {
		pos, ksize, vsize = uint64(nativeEndian.Uint32(e[4:])), uint64(nativeEndian.Uint32(e[8:])), uint64(nativeEndian.Uint32(e[12:]))
	}
	if pos+ksize+vsize > uint64(len(e)) || ksize > 0 && pos < elementSize {
		return nil, nil, fmt.Errorf("%d+%d bytes at offset %d are out of bounds for %d bytes", ksize, vsize, pos, len(e))
	}
	return e[pos : pos+ksize], e[pos+ksize : pos+ksize+vsize], nil
}
