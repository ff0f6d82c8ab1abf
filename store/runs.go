package store

import (
	"bufio"
	"bytes"
	"container/heap"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"iter"
	"os"
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
)

// A rowGroup holds rows whose keys differ only in the record ID at their end. Records are read in ID order,
// and no group's key is a prefix of another's, so a stable sort by group sorts the rows.
type rowGroup struct {
	key     []byte // space:1 entity:2 index:2, then the rows' key without the ID; entity is 0 outside spaceIndex
	members []byte // id:16 size:1 value, for each row
}

const (
	groupBucketSize = 1 + 2 + 2 // the part of a group's key that names its bucket
	groupHeaderSize = 4 + 4 + 4 // a run is a sequence of key_size:4 members_size:4 crc:4 key members
)

var errRunCorrupt = errors.New("a temporary file changed after it was written")

// A runBuilder collects rows for one sorted run. It holds no pointers to them, so that they cost the garbage
// collector nothing.
type runBuilder struct {
	data []byte // each row as a group with one member
	rows []span // their keys are those of the groups
	run  []byte // the result of finish
}

// size returns the memory that the rows need to be sorted, in bytes.
func (b *runBuilder) size() int { return len(b.data) + len(b.rows)*(12+8+8) }

// add copies a row of a record of entity e into the run.
func (b *runBuilder) add(e crm.EntityID, r row) {
	if r.space != spaceIndex {
		e = 0
	}
	start := len(b.data)
	b.data = append(append(b.data, byte(r.space), byte(e>>8), byte(e), byte(r.index>>8), byte(r.index)), r.key...)
	keyEnd := len(b.data) - idSize
	b.data = append(append(b.data, byte(len(r.value))), r.value...)
	b.rows = append(b.rows, span{uint32(start), uint32(start), uint32(keyEnd)})
}

// row returns the group key and the member of a sort entry.
func (b *runBuilder) row(entry uint64) (key, member []byte) {
	i := positionOf(entry)
	end := uint32(len(b.data))
	if i+1 < len(b.rows) {
		end = b.rows[i+1].start
	}
	return b.rows[i].key(b.data), b.data[b.rows[i].keyEnd:end]
}

// finish returns the encoded run, which is valid until the next call, and empties the builder.
func (b *runBuilder) finish() []byte {
	run := slices.Grow(b.run[:0], len(b.data))
	for rest := sortKeys(b.data, b.rows); len(rest) > 0; {
		groupKey, _ := b.row(rest[0])
		start := len(run)
		run = append(append(run, make([]byte, groupHeaderSize)...), groupKey...)
		for ; len(rest) > 0; rest = rest[1:] {
			key, member := b.row(rest[0])
			if !bytes.Equal(key, groupKey) {
				break
			}
			run = append(run, member...)
		}
		body := run[start+groupHeaderSize:]
		binary.BigEndian.PutUint32(run[start:], uint32(len(groupKey)))
		binary.BigEndian.PutUint32(run[start+4:], uint32(len(body)-len(groupKey)))
		binary.BigEndian.PutUint32(run[start+8:], crc32.Checksum(body, castagnoli))
	}
	b.data, b.rows, b.run = b.data[:0], b.rows[:0], run
	return run
}

// A runSet stores sorted runs, in memory while they fit and then in a temporary file. Only add is safe for
// concurrent use.
type runSet struct {
	path string

	mu         sync.Mutex // protects the rest
	memoryLeft int        // bytes
	file       *os.File   // nil until it is needed
	fileSize   int64
	runs       [maxSorters][]*io.SectionReader // by share
}

// add stores a copy of the next run of a share.
func (s *runSet) add(share int, run []byte) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	size := int64(len(run))
	if len(run) <= s.memoryLeft {
		s.memoryLeft -= len(run)
		s.runs[share] = append(s.runs[share], io.NewSectionReader(bytes.NewReader(bytes.Clone(run)), 0, size))
		return nil
	}
	if s.file == nil {
		if s.file, err = os.OpenFile(s.path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600); err != nil {
			return err
		}
		// The file holds personal data, so it must not survive a crash. On a system that cannot remove an open
		// file, close removes it.
		_ = os.Remove(s.path)
	}
	_, err = s.file.WriteAt(run, s.fileSize)
	s.runs[share] = append(s.runs[share], io.NewSectionReader(s.file, s.fileSize, size))
	s.fileSize += size
	return err
}

func (s *runSet) close() {
	if s.file != nil {
		_ = s.file.Close() // its contents are no longer needed
		_ = os.Remove(s.path)
	}
}

// mergeBufferBytes is the memory for reading all runs, up to 2,048 of them.
const mergeBufferBytes = 8 << 20

// merge yields the groups of all runs in key order, and those with equal keys in the order of their shares and
// runs. A group is valid until the next one is yielded.
func (s *runSet) merge() iter.Seq2[rowGroup, error] {
	return func(yield func(rowGroup, error) bool) {
		var readers runHeap
		runs := slices.Concat(s.runs[:]...)
		bufferSize := int64(min(max(mergeBufferBytes/(len(runs)+1), 4<<10), 64<<10))
		for i, run := range runs { // each begins before its first group, with an empty key
			readers = append(readers, &runReader{in: bufio.NewReaderSize(run, int(min(run.Size(), bufferSize))), left: run.Size(), number: i})
		}
		var members []byte
		for len(readers) > 0 {
			r := readers[0]
			var err error
			if len(r.key) > 0 {
				if members, err = r.readMembers(members); err == nil && !yield(rowGroup{r.key, members}, nil) {
					return
				}
			}
			if err == nil && r.left == 0 {
				heap.Pop(&readers)
				continue
			}
			if err == nil {
				err = r.readKey()
			}
			if err != nil {
				yield(rowGroup{}, err)
				return
			}
			heap.Fix(&readers, 0)
		}
	}
}

// A runReader reads a run. It holds only the key of its next group, so that a merge of many runs needs
// little memory.
type runReader struct {
	in     *bufio.Reader
	left   int64 // bytes after the next group
	number int   // position of the run in its set
	header [groupHeaderSize]byte
	key    []byte
}

func (r *runReader) readKey() error {
	if _, err := io.ReadFull(r.in, r.header[:]); err != nil {
		return err
	}
	keySize := int64(binary.BigEndian.Uint32(r.header[:]))
	if r.left -= groupHeaderSize + keySize + int64(binary.BigEndian.Uint32(r.header[4:])); r.left < 0 || keySize < groupBucketSize {
		return errRunCorrupt
	}
	r.key = slices.Grow(r.key[:0], int(keySize))[:keySize]
	_, err := io.ReadFull(r.in, r.key)
	return err
}

// readMembers reads the rest of the group whose key was read last, reusing buf.
func (r *runReader) readMembers(buf []byte) ([]byte, error) {
	size := int(binary.BigEndian.Uint32(r.header[4:]))
	buf = slices.Grow(buf[:0], size)[:size]
	_, err := io.ReadFull(r.in, buf)
	if err == nil && crc32.Update(crc32.Checksum(r.key, castagnoli), castagnoli, buf) != binary.BigEndian.Uint32(r.header[8:]) {
		err = errRunCorrupt
	}
	return buf, err
}

// A runHeap implements [heap.Interface].
type runHeap []*runReader

func (h runHeap) Len() int      { return len(h) }
func (h runHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *runHeap) Push(r any)   { *h = append(*h, r.(*runReader)) }

func (h runHeap) Less(i, j int) bool {
	c := bytes.Compare(h[i].key, h[j].key)
	return c < 0 || c == 0 && h[i].number < h[j].number
}

func (h *runHeap) Pop() any {
	r := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return r
}
