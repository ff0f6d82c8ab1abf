package audit

import (
	"bytes"
	"encoding/binary"
	"errors"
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

// A segment is a file of entries, named after the number of its first entry. Instead of entries, its first
// batch holds the Merkle tree state of all earlier entries, so that tree heads can still be verified after
// earlier segments are deleted.
const (
	segmentMagic    = "TPAUDT\x00\x03"
	segmentSuffix   = ".log"
	batchHeaderSize = 12      // bytes: the payload length, the payload checksum, and a checksum of those two fields
	maxBatchSize    = 1 << 30 // bytes
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// segmentName returns a file name that sorts in numeric order.
func segmentName(first int64) string { return fmt.Sprintf("%016d%s", first, segmentSuffix) }

// listSegments returns the number of the first entry of each segment in dir, in order.
func listSegments(dir string) (segmentStarts []int64, err error) {
	list, err := os.ReadDir(dir)
	for _, d := range list {
		if digits, ok := strings.CutSuffix(d.Name(), segmentSuffix); ok {
			first, err := strconv.ParseInt(digits, 10, 64)
			if err != nil || segmentName(first) != d.Name() {
				return nil, corruptError(filepath.Join(dir, d.Name()), "invalid segment file name")
			}
			segmentStarts = append(segmentStarts, first)
		}
	}
	return segmentStarts, err
}

// segmentHeader returns the bytes that precede the first entry of a segment.
func segmentHeader(t *tree) []byte {
	batch := t.appendTo(make([]byte, batchHeaderSize))
	return append([]byte(segmentMagic), fillBatchHeader(batch)...)
}

// fillBatchHeader writes the length and checksums into the first batchHeaderSize bytes of batch, which are
// reserved for them.
func fillBatchHeader(batch []byte) []byte {
	binary.BigEndian.PutUint32(batch, uint32(len(batch)-batchHeaderSize))
	binary.BigEndian.PutUint32(batch[4:], crc32.Checksum(batch[batchHeaderSize:], castagnoli))
	binary.BigEndian.PutUint32(batch[8:], crc32.Checksum(batch[:8], castagnoli))
	return batch
}

// A batchError says why the next batch of a segment cannot be read.
type batchError struct {
	torn   bool // the write was incomplete
	reason string
}

func (e *batchError) Error() string { return e.reason }

func isTorn(err error) bool {
	batchErr, ok := errors.AsType[*batchError](err)
	return ok && batchErr.torn
}

// nextBatch returns the payload of the first batch in b, and the batch's size including the header. If only
// the payload checksum is wrong, it returns the payload along with the error. An unreadable batch is treated
// as a torn write if it is truncated by the end of the file or ends in zeros. A valid entry rarely ends in
// zeros.
func nextBatch(b []byte) (batch []byte, size int, err error) {
	errIncomplete := &batchError{true, "incomplete batch"}
	endsInZeros := bytes.HasSuffix(b, make([]byte, fingerprintSize))
	if len(b) < batchHeaderSize {
		return nil, 0, errIncomplete
	}
	if crc32.Checksum(b[:8], castagnoli) != binary.BigEndian.Uint32(b[8:]) {
		return nil, 0, &batchError{endsInZeros, "batch header checksum mismatch"}
	}
	size = batchHeaderSize + int(binary.BigEndian.Uint32(b))
	if size > len(b) {
		return nil, 0, errIncomplete
	}
	batch = b[batchHeaderSize:size]
	if crc32.Checksum(batch, castagnoli) != binary.BigEndian.Uint32(b[4:]) {
		return batch, size, &batchError{endsInZeros && size == len(b), "batch checksum mismatch"}
	}
	return batch, size, nil
}

// A segmentReader reads one segment file.
type segmentReader struct {
	unpacker
	tree       tree   // Merkle tree of the entries before the segment
	nextNumber int64  // number of the next entry
	unreadFile []byte // unread part of the file
	bytesRead  int64  // bytes read so far
	line       []byte // JSON line of the last entry read, prefixed with a zero byte
}

// openSegment reads a segment file and parses the tree in its header.
func openSegment(path string) (*segmentReader, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	s := &segmentReader{unreadFile: b}
	if len(b) < len(segmentMagic) {
		return nil, &batchError{true, "incomplete segment header"}
	}
	if string(b[:len(segmentMagic)]) != segmentMagic {
		return nil, &batchError{len(bytes.Trim(b, "\x00")) == 0, "not a segment file, or an unsupported version"}
	}
	batch, size, err := nextBatch(b[len(segmentMagic):])
	if err != nil {
		return nil, err
	}
	first, n := binary.Uvarint(batch)
	s.tree.size, s.nextNumber = int64(first), int64(first)
	for hashes := batch[max(n, 0):]; len(hashes) >= tlog.HashSize; hashes = hashes[tlog.HashSize:] {
		s.tree.peaks = append(s.tree.peaks, tlog.Hash(hashes[:tlog.HashSize]))
	}
	s.advance(len(segmentMagic) + size)
	if filepath.Base(path) != segmentName(s.tree.size) || !s.tree.valid() {
		return nil, &batchError{false, "the segment's first entry does not match its file name"}
	}
	return s, nil
}

func (s *segmentReader) advance(n int) {
	s.unreadFile, s.bytesRead = s.unreadFile[n:], s.bytesRead+int64(n)
}

// readBatch advances to the next batch, or returns io.EOF. After a checksum error, the caller can still
// try to decode the entries.
func (s *segmentReader) readBatch() error {
	if len(s.unreadFile) == 0 {
		return io.EOF
	}
	batch, size, err := nextBatch(s.unreadFile)
	if batch != nil {
		s.unreadBatch = batch
		s.advance(size)
	}
	return err
}

// readAndHashEntry reads the next entry of the batch into e. It returns the entry's leaf hash and,
// computed from its fingerprint, the number under which it was originally written.
func (s *segmentReader) readAndHashEntry(e *Entry) (h tlog.Hash, number int64, err error) {
	fingerprint, err := s.unpacker.readEntry(e)
	if err != nil {
		return h, 0, err
	}
	s.line = e.AppendLine(append(s.line[:0], 0))
	h = leafHash(s.line)
	number = s.nextNumber + int64(int32(fingerprint-fingerprintOf(h, s.nextNumber)))
	s.nextNumber++
	return h, number, nil
}

// segmentFor returns the index of the segment that contains entry n, or -1 if n precedes all segments.
func segmentFor(segmentStarts []int64, n int64) int {
	i, found := slices.BinarySearch(segmentStarts, n)
	if found {
		return i
	}
	return i - 1
}
