package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"sync"
	"syscall"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

// A Checksummed log adds a checksum to each entry, covering every field that Raft uses, and verifies it on
// every read. No underlying store does this: raft-wal checks only the last write before a crash, so a
// later bit flip, such as in an entry's term, would be replicated unnoticed. Reads are safe during Close,
// and a panic on corrupt data becomes an error.
//
// An entry is stored with 0x80 added to its type, and with a 4-byte crc32c appended to its data. The
// checksum covers index 8 ‖ term 8 ‖ type 1 ‖ extensions ‖ data. All numbers are big-endian.
type Checksummed struct {
	Store

	mu     sync.RWMutex // protects closed; held while reading
	closed bool
}

const checksumFlag = 0x80

var (
	errChecksum = errors.New("checksum does not match")
	crcTable    = crc32.MakeTable(crc32.Castagnoli)
)

func checksum(l *raft.Log) uint32 {
	head := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(make([]byte, 0, 17), l.Index), l.Term)
	sum := crc32.Checksum(append(head, byte(l.Type)), crcTable)
	return crc32.Update(crc32.Update(sum, crcTable, l.Extensions), crcTable, l.Data)
}

// StoreLog appends an entry.
func (s *Checksummed) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends copies of the entries with their checksums.
func (s *Checksummed) StoreLogs(logs []*raft.Log) error {
	out := make([]*raft.Log, len(logs))
	for i, log := range logs {
		l := *log
		l.Data = binary.BigEndian.AppendUint32(append(make([]byte, 0, len(log.Data)+4), log.Data...), checksum(log))
		l.Type |= checksumFlag
		out[i] = &l
	}
	return s.Store.StoreLogs(out)
}

// GetLog reads one entry. The error is raft.ErrLogNotFound if there is none, and wraps ErrCorrupt if the
// entry is corrupt.
func (s *Checksummed) GetLog(index uint64, log *raft.Log) error {
	err := s.safeRead(func() error { return s.Store.GetLog(index, log) })
	if err == nil {
		err = stripChecksum(index, log)
	}
	if err == nil || errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, wal.ErrClosed) {
		return err
	}
	if _, isIOError := errors.AsType[syscall.Errno](err); isIOError {
		return fmt.Errorf("entry %d of the raft log: %w", index, err)
	}
	return fmt.Errorf("%w: entry %d of the raft log: %w", ErrCorrupt, index, err)
}

// stripChecksum verifies and removes an entry's checksum.
func stripChecksum(index uint64, log *raft.Log) error {
	if log.Index != index {
		return fmt.Errorf("stored index is %d", log.Index)
	}
	if log.Type&checksumFlag == 0 {
		return errChecksum
	}
	end := len(log.Data) - 4
	if end < 0 {
		return errChecksum
	}
	sum := binary.BigEndian.Uint32(log.Data[end:])
	log.Type &^= checksumFlag
	if log.Data = log.Data[:end:end]; checksum(log) != sum {
		return errChecksum
	}
	return nil
}

// FirstIndex returns the index of the first entry, 0 if there is none.
func (s *Checksummed) FirstIndex() (index uint64, err error) {
	err = s.safeRead(func() error {
		index, err = s.Store.FirstIndex()
		return err
	})
	return index, err
}

func (s *Checksummed) safeRead(do func() error) (err error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return wal.ErrClosed
	}
	defer func() {
		if panicValue := recover(); panicValue != nil {
			err = fmt.Errorf("panic: %v", panicValue)
		}
	}()
	return do()
}

// Close waits for readers and closes the log.
func (s *Checksummed) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	return s.Store.Close()
}
