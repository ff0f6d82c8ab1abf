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
	rows []runRow

	order, spare []uint64 // scratch space for sort
	run          []byte   // the result of finish
}

// A runRow locates a row in runBuilder.data.
type runRow struct{ start, keyEnd, end uint32 }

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
	b.rows = append(b.rows, runRow{uint32(start), uint32(keyEnd), uint32(len(b.data))})
}

// A sort entry has digitSize bytes of a row's key above its position in runBuilder.rows, which limits a run to
// 2²⁴ rows.
const (
	digitSize    = 5
	positionBits = 64 - 8*digitSize
)

// row returns the group key and the member of a sort entry.
func (b *runBuilder) row(entry uint64) (key, member []byte) {
	r := b.rows[entry&(1<<positionBits-1)]
	return b.data[r.start:r.keyEnd], b.data[r.keyEnd:r.end]
}

// sort sorts entries whose keys agree in their first depth bytes. It is a stable radix sort, most significant
// digit first (Knuth, The Art of Computer Programming, section 5.2.5). Comparing whole keys is several times
// slower, because they have long common prefixes.
func (b *runBuilder) sort(entries []uint64, depth int) {
	for i, e := range entries {
		key, _ := b.row(e)
		rest := key[min(depth, len(key)):]
		digit := binary.BigEndian.Uint64(rest[:8])        // the member follows the key
		digit &^= 1<<(64-8*min(len(rest), digitSize)) - 1 // so clear what lies beyond the key or the digit
		entries[i] = digit | e&(1<<positionBits-1)
	}
	sortByDigit(entries, b.spare[:len(entries)])
	for len(entries) > 0 {
		n := 1
		for n < len(entries) && entries[n]>>positionBits == entries[0]>>positionBits {
			n++
		}
		if n > 1 {
			if key, _ := b.row(entries[0]); len(key) > depth+digitSize {
				b.sort(entries[:n], depth+digitSize)
			}
		}
		entries = entries[n:]
	}
}

// sortByDigit sorts entries that are in order of position, with a counting sort for each byte in which their
// digits differ. spare must have the same length.
func sortByDigit(entries, spare []uint64) {
	if len(entries) < 128 {
		slices.Sort(entries)
		return
	}
	var differences uint64
	for _, e := range entries {
		differences |= e ^ entries[0]
	}
	for shift := uint(positionBits); shift < 64; shift += 8 {
		if byte(differences>>shift) == 0 {
			continue
		}
		var next [256]int32
		for _, e := range entries {
			next[byte(e>>shift)]++
		}
		total := int32(0)
		for i, n := range next {
			next[i], total = total, total+n
		}
		for _, e := range entries {
			spare[next[byte(e>>shift)]] = e
			next[byte(e>>shift)]++
		}
		copy(entries, spare)
	}
}

// finish returns the encoded run, which is valid until the next call, and empties the builder.
func (b *runBuilder) finish() []byte {
	b.order, b.spare = slices.Grow(b.order[:0], len(b.rows)), slices.Grow(b.spare[:0], len(b.rows))
	for i := range b.rows {
		b.order = append(b.order, uint64(i))
	}
	b.sort(b.order, 0)
	run := slices.Grow(b.run[:0], len(b.data))
	for rest := b.order; len(rest) > 0; {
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
