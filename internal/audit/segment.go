package audit

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/tlog"
)

// A segment is a file of entries, named by the number of its first one. It begins with
// a batch that has no entries but the tree before it, so that the segments before
// can be taken away and the heads still be checked.
const (
	segmentMagic  = "TPWITN\x00\x02"
	segmentSuffix = ".log"
	batchHeader   = 12      // bytes: length, checksum of the bytes, checksum of these two
	maxBatch      = 1 << 30 // bytes
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// segmentName sorts as the numbers do.
func segmentName(first int64) string { return fmt.Sprintf("%016d%s", first, segmentSuffix) }

// segmentsOf returns the numbers of the first entries, in order.
func segmentsOf(dir string) (firsts []int64, err error) {
	list, err := os.ReadDir(dir)
	for _, d := range list {
		if digits, ok := strings.CutSuffix(d.Name(), segmentSuffix); ok {
			first, err := strconv.ParseInt(digits, 10, 64)
			if err != nil || segmentName(first) != d.Name() {
				return nil, damaged(filepath.Join(dir, d.Name()), "the name is not that of a segment")
			}
			firsts = append(firsts, first)
		}
	}
	return firsts, err
}

// beginSegment returns the bytes before the first entry.
func beginSegment(t *tree) []byte {
	batch := binary.AppendUvarint(make([]byte, batchHeader), uint64(t.size))
	for _, h := range t.peaks {
		batch = append(batch, h[:]...)
	}
	return append([]byte(segmentMagic), closeBatch(batch)...)
}

// closeBatch fills in the header, for which batch has left room.
func closeBatch(batch []byte) []byte {
	binary.BigEndian.PutUint32(batch, uint32(len(batch)-batchHeader))
	binary.BigEndian.PutUint32(batch[4:], crc32.Checksum(batch[batchHeader:], castagnoli))
	binary.BigEndian.PutUint32(batch[8:], crc32.Checksum(batch[:8], castagnoli))
	return batch
}

// A batchError says why the next batch of a segment cannot be read.
type batchError struct {
	torn bool // it was not finished
	why  string
}

func (e *batchError) Error() string { return e.why }

// nextBatch returns the first batch of b, and how long it is with its header. The batch
// is there, if it can be, even when its checksum is wrong. A batch that a crash has left
// unfinished ends with the file, or with zeros, with which an entry seldom does.
func nextBatch(b []byte) (batch []byte, size int, err error) {
	unfinished := &batchError{true, "the batch was not finished"}
	zeros := bytes.HasSuffix(b, make([]byte, printSize))
	if len(b) < batchHeader {
		return nil, 0, unfinished
	}
	if crc32.Checksum(b[:8], castagnoli) != binary.BigEndian.Uint32(b[8:]) {
		return nil, 0, &batchError{zeros, "the length of a batch was changed"}
	}
	size = batchHeader + int(binary.BigEndian.Uint32(b))
	if size > len(b) {
		return nil, 0, unfinished
	}
	batch = b[batchHeader:size]
	if crc32.Checksum(batch, castagnoli) != binary.BigEndian.Uint32(b[4:]) {
		return batch, size, &batchError{zeros && size == len(b), "the bytes of a batch were changed"}
	}
	return batch, size, nil
}

// A segment is one that is being read.
type segment struct {
	unpacker
	tree tree   // of the entries before it
	at   int64  // number of the next entry
	rest []byte // of the file
	size int64  // of what was read of it
	line []byte // of the entry that was read last, behind a zero byte
}

// openSegment reads a file and the tree with which it begins.
func openSegment(path string) (*segment, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	s := &segment{rest: b}
	if len(b) < len(segmentMagic) {
		return nil, &batchError{true, "the segment was not begun"}
	}
	if string(b[:len(segmentMagic)]) != segmentMagic {
		return nil, &batchError{len(bytes.Trim(b, "\x00")) == 0, "this is no segment of this version"}
	}
	batch, size, err := nextBatch(b[len(segmentMagic):])
	if err != nil {
		return nil, err
	}
	first, n := binary.Uvarint(batch)
	s.tree.size, s.at = int64(first), int64(first)
	for hashes := batch[max(n, 0):]; len(hashes) >= tlog.HashSize; hashes = hashes[tlog.HashSize:] {
		s.tree.peaks = append(s.tree.peaks, tlog.Hash(hashes[:tlog.HashSize]))
	}
	s.advance(len(segmentMagic) + size)
	if filepath.Base(path) != segmentName(s.tree.size) || !s.tree.whole() {
		return nil, &batchError{false, "the segment begins with another entry than its name says"}
	}
	return s, nil
}

func (s *segment) advance(n int) { s.rest, s.size = s.rest[n:], s.size+int64(n) }

// batch goes to the next batch; io.EOF: there is none. Of one whose checksum is
// wrong the entries can be tried.
func (s *segment) batch() error {
	if len(s.rest) == 0 {
		return io.EOF
	}
	batch, size, err := nextBatch(s.rest)
	if batch != nil {
		s.bytes = batch
		s.advance(size)
	}
	return err
}

// entry reads the next entry of the batch into e, and returns its leaf hash and the
// number under which it was written.
func (s *segment) entry(e *Entry) (h tlog.Hash, number int64, err error) {
	print, err := s.unpacker.entry(e)
	if err != nil {
		return h, 0, err
	}
	s.line = e.AppendLine(append(s.line[:0], 0))
	h = leafHash(s.line)
	number = s.at + int64(int32(print-printOf(h, s.at)))
	s.at++
	return h, number, nil
}

// segmentFor returns the index of the segment that entry n is in, -1 if it is not
// here.
func segmentFor(firsts []int64, n int64) int {
	i, found := slices.BinarySearch(firsts, n)
	if found {
		return i
	}
	return i - 1
}
