package kv

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"

	berrors "go.etcd.io/bbolt/errors"

	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// A log record is salt:8 crc:4 commit:8 size:8 operations. The CRC covers everything after it. The salt is
// random and changes whenever the log is started, so that neither an older record nor a stored value can pass
// for a current record.
const (
	saltSize         = 8
	recordHeaderSize = saltSize + checksum.Size + 8 + 8
)

// sealRecord fills in the header of a record.
func sealRecord(record []byte, salt uint64, commit int) {
	body := record[saltSize+checksum.Size:]
	binary.BigEndian.PutUint64(record, salt)
	binary.BigEndian.PutUint64(body, uint64(commit))
	binary.BigEndian.PutUint64(body[8:], uint64(len(record)-recordHeaderSize))
	binary.BigEndian.PutUint32(record[saltSize:], checksum.Of(nil, body))
}

// findRecords adds the operations of every intact record in a segment to found, by commit number. It searches
// past damaged records, so that the caller can tell a gap from the end of the log.
func findRecords(segment []byte, salt uint64, found map[int][]byte) {
	marker := binary.BigEndian.AppendUint64(nil, salt)
	for {
		_, rest, _ := bytes.Cut(segment, marker)
		if len(rest) < recordHeaderSize-saltSize {
			return
		}
		body := rest[checksum.Size:]
		ops, size := body[16:], binary.BigEndian.Uint64(body[8:])
		if size > uint64(len(ops)) || checksum.Of(nil, body[:16+size]) != binary.BigEndian.Uint32(rest) {
			segment = rest
			continue
		}
		found[int(binary.BigEndian.Uint64(body))], segment = ops[:size], ops[size:]
	}
}

// A segment is one of the two files of a write-ahead log. It is overwritten from the start each time it is
// reused.
type segment struct {
	file *os.File
	size int64 // bytes allocated
	used int64 // bytes of current records
}

// A segment doubles in size, in steps between these bounds in bytes.
const (
	minSegmentGrowth = 16 << 10
	maxSegmentGrowth = 1 << 20
)

func openSegment(path string) (*segment, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &segment{file: file, size: info.Size()}, nil
}

// rewind starts the segment over. If a very large commit has grown it beyond keep bytes, it frees the rest.
func (s *segment) rewind(keep int64) {
	if s.used = 0; s.size > keep && s.file.Truncate(keep) == nil {
		s.size = keep
	}
}

// append writes a record without syncing it. After an error the record is incomplete, and the next one
// overwrites it. maxSize is Options.MaxSize.
//
// The file is extended with zeros in advance. Syncing a write into existing blocks needs no commit of the
// file system's own journal.
func (s *segment) append(record []byte, maxSize int) error {
	if end := s.used + int64(len(record)); end > s.size {
		size := end + min(max(s.size, minSegmentGrowth), maxSegmentGrowth)
		if maxSize > 0 && size > int64(maxSize) {
			return berrors.ErrMaxSizeReached
		}
		if _, err := s.file.WriteAt(make([]byte, size-end), end); err != nil {
			return err
		}
		s.size = size
	}
	if _, err := s.file.WriteAt(record, s.used); err != nil {
		return err
	}
	s.used += int64(len(record))
	return nil
}
