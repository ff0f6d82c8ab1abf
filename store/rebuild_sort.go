package store

import (
	"bufio"
	"bytes"
	"cmp"
	"container/heap"
	"encoding/binary"
	"errors"
	"hash/maphash"
	"io"
	"iter"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
	"github.com/tradepost-crm/tradepost/store/internal/radix"
)

// A rowGroup holds rows of one bucket whose keys differ only in the record ID at their end. Records are read in ID
// order, and no group's key is a prefix of another's, so a stable sort by group sorts the rows.
type rowGroup struct {
	key     []byte // the rows' key without the ID
	members []byte // id:16 size:1 value, for each row
}

// memberSize returns the size of the first member of a group.
func memberSize(members []byte) int { return idSize + 1 + int(members[idSize]) }

const (
	bucketPrefixSize = 1 + 2 + 2 // space:1 entity:2 index:2, by which a runBuilder keeps buckets apart
	groupHeaderSize  = 4 + 4 + 4 // a run is a sequence of key_size:4 members_size:4 crc:4 key members
)

var errRunCorrupt = errors.New("a temporary file changed after it was written")

// A runBuilder collects rows for one sorted run. It holds no pointers to them, so that they cost the garbage
// collector nothing.
//
// Most rows share their group with a recent row, such as those of a common word or a status, so only the groups are
// sorted. A key that has dropped out of recent starts another group, and finish joins the two.
type runBuilder struct {
	keys    []byte       // the bucket prefix and key of each group
	groups  []radix.Span // in keys
	sizes   []uint32     // bytes of each group's members
	members []byte       // group:4 and member, for each row
	recent  [1 << 14]uint32
	run     run // the result of finish
}

var groupSeed = maphash.MakeSeed()

// A run holds sorted groups.
type run struct {
	data     []byte
	sections []runSection
}

// A runSection is the part of a run that belongs to one bucket. It ends where the next one starts.
type runSection struct {
	bucket rowBucket
	start  int
}

// size returns the memory that the rows need to be sorted, in bytes.
func (b *runBuilder) size() int { return len(b.keys) + len(b.members) + len(b.groups)*(12+4+8+8) }

// add copies a row of a record of entity e into the run.
func (b *runBuilder) add(e crm.EntityID, r row) {
	name, start, idStart := rowBucketOf(r.space, e, r.index), len(b.keys), len(r.key)-idSize
	b.keys = append(append(b.keys, byte(name.space), byte(name.entity>>8), byte(name.entity), byte(name.index>>8), byte(name.index)), r.key[:idStart]...)
	key := b.keys[start:]
	group := &b.recent[maphash.Bytes(groupSeed, key)%uint64(len(b.recent))]
	if int(*group) < len(b.groups) && bytes.Equal(b.groups[*group].Key(b.keys), key) {
		b.keys = b.keys[:start]
	} else {
		*group = uint32(len(b.groups))
		span := radix.Span{Start: uint32(start), KeyStart: uint32(start), KeyEnd: uint32(len(b.keys))}
		b.groups, b.sizes = append(b.groups, span), append(b.sizes, 0)
	}
	b.sizes[*group] += uint32(idSize + 1 + len(r.value))
	b.members = append(binary.LittleEndian.AppendUint32(b.members, *group), r.key[idStart:]...)
	b.members = append(append(b.members, byte(len(r.value))), r.value...)
}

// finish returns the run, which is valid until the next call, and empties the builder.
func (b *runBuilder) finish() run {
	offsets := b.layOut()
	data := b.run.data
	for rest := b.members; len(rest) > 0; {
		group, size := binary.LittleEndian.Uint32(rest), memberSize(rest[4:])
		offsets[group] += uint32(copy(data[offsets[group]:], rest[4:4+size]))
		rest = rest[4+size:]
	}
	for len(data) > 0 {
		end := groupHeaderSize + binary.BigEndian.Uint32(data) + binary.BigEndian.Uint32(data[4:])
		binary.BigEndian.PutUint32(data[8:], checksum.Of(nil, data[groupHeaderSize:end]))
		data = data[end:]
	}
	b.keys, b.groups, b.sizes, b.members = b.keys[:0], b.groups[:0], b.sizes[:0], b.members[:0]
	clear(b.recent[:])
	return b.run
}

// layOut sorts the groups and writes their sizes and keys to b.run. It returns where each group's members belong,
// in the memory of b.sizes.
func (b *runBuilder) layOut() (offsets []uint32) {
	data, sections := slices.Grow(b.run.data[:0], len(b.keys)+len(b.members)+len(b.groups)*groupHeaderSize), b.run.sections[:0]
	var last []byte
	var header int
	for _, entry := range radix.Sort(b.keys, b.groups) {
		group := radix.Position(entry)
		if key := b.groups[group].Key(b.keys); !bytes.Equal(key, last) {
			name := rowBucket{space: space(key[0]), entity: crm.EntityID(binary.BigEndian.Uint16(key[1:])), index: binary.BigEndian.Uint16(key[3:])}
			if len(sections) == 0 || sections[len(sections)-1].bucket != name {
				sections = append(sections, runSection{name, len(data)})
			}
			last, header = key, len(data)
			data = append(append(data, make([]byte, groupHeaderSize)...), key[bucketPrefixSize:]...)
			binary.BigEndian.PutUint32(data[header:], uint32(len(key)-bucketPrefixSize))
		}
		size := b.sizes[group]
		binary.BigEndian.PutUint32(data[header+4:], binary.BigEndian.Uint32(data[header+4:])+size)
		b.sizes[group], data = uint32(len(data)), data[:len(data)+int(size)]
	}
	b.run = run{data, sections}
	return b.sizes
}

// A runSet stores sorted runs, in memory while they fit and then in a temporary file. Calls of add may be concurrent,
// and afterward calls of merge.
type runSet struct {
	path string

	mu         sync.Mutex // protects the rest
	memoryLeft int        // bytes
	file       *os.File   // nil until it is needed
	fileSize   int64
	buckets    map[rowBucket][]storedSection
}

type storedSection struct {
	chunk int // number of the records' chunk
	*io.SectionReader
}

// add stores a copy of the next run of a chunk of records.
func (s *runSet) add(chunk int, r run) error {
	file, offset, err := s.allocate(chunk, r)
	if file != nil {
		_, err = file.WriteAt(r.data, offset)
	}
	return err
}

// allocate registers the sections of r. It returns where to write r, or a nil file if r is kept in memory.
func (s *runSet) allocate(chunk int, r run) (file *os.File, offset int64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var stored io.ReaderAt
	if len(r.data) <= s.memoryLeft {
		s.memoryLeft -= len(r.data)
		stored = bytes.NewReader(bytes.Clone(r.data))
	} else {
		if s.file == nil {
			if s.file, err = os.OpenFile(s.path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600); err != nil {
				return nil, 0, err
			}
			// The file holds personal data, so it must not survive a crash. On a system that cannot remove an open
			// file, close removes it.
			_ = os.Remove(s.path)
		}
		stored, file, offset = s.file, s.file, s.fileSize
		s.fileSize += int64(len(r.data))
	}
	if s.buckets == nil {
		s.buckets = map[rowBucket][]storedSection{}
	}
	end := len(r.data)
	for _, section := range slices.Backward(r.sections) {
		reader := io.NewSectionReader(stored, offset+int64(section.start), int64(end-section.start))
		s.buckets[section.bucket] = append(s.buckets[section.bucket], storedSection{chunk, reader})
		end = section.start
	}
	return file, offset, nil
}

// spilled reports whether the runs needed the temporary file.
func (s *runSet) spilled() bool { return s.file != nil }

func (s *runSet) close() {
	if s.file != nil {
		_ = s.file.Close() // its contents are no longer needed
		_ = os.Remove(s.path)
	}
}

// largestFirst returns the buckets that have rows. Merging them in this order keeps all workers busy until the end.
func (s *runSet) largestFirst() []rowBucket {
	sizes := map[rowBucket]int64{}
	for name, sections := range s.buckets {
		for _, section := range sections {
			sizes[name] += section.Size()
		}
	}
	return slices.SortedFunc(maps.Keys(sizes), func(a, b rowBucket) int {
		return cmp.Or(cmp.Compare(sizes[b], sizes[a]), cmp.Compare(a.space, b.space), cmp.Compare(a.entity, b.entity), cmp.Compare(a.index, b.index))
	})
}

// mergeBufferBytes is the memory for reading all runs of a bucket, up to 1,024 of them.
const mergeBufferBytes = 4 << 20

// merge yields the groups of a bucket in key order, and those with equal keys in the order of their chunks and
// runs. A group is valid until the next one is yielded. Call it once for each bucket.
func (s *runSet) merge(name rowBucket) iter.Seq2[rowGroup, error] {
	return func(yield func(rowGroup, error) bool) {
		var readers minHeap[*runReader]
		sections := s.buckets[name]
		slices.SortStableFunc(sections, func(a, b storedSection) int { return cmp.Compare(a.chunk, b.chunk) })
		bufferSize := int64(min(max(mergeBufferBytes/(len(sections)+1), 4<<10), 64<<10))
		for i, section := range sections { // each begins before its first group, with an empty key
			readers = append(readers, &runReader{in: bufio.NewReaderSize(section, int(min(section.Size(), bufferSize))), left: section.Size(), number: i})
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

// A runReader reads a section of a run. It holds only the key of its next group, so that a merge of many runs needs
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
	if r.left -= groupHeaderSize + keySize + int64(binary.BigEndian.Uint32(r.header[4:])); r.left < 0 || keySize == 0 {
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
	if err == nil && checksum.Of(r.key, buf) != binary.BigEndian.Uint32(r.header[8:]) {
		err = errRunCorrupt
	}
	return buf, err
}

func (r *runReader) Less(other *runReader) bool {
	c := bytes.Compare(r.key, other.key)
	return c < 0 || c == 0 && r.number < other.number
}

// A minHeap implements [heap.Interface].
type minHeap[T interface{ Less(T) bool }] []T

func (h minHeap[T]) Len() int           { return len(h) }
func (h minHeap[T]) Less(i, j int) bool { return h[i].Less(h[j]) }
func (h minHeap[T]) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *minHeap[T]) Push(v any)        { *h = append(*h, v.(T)) }

func (h *minHeap[T]) Pop() any {
	v := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return v
}
