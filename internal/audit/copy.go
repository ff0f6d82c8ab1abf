package audit

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
)

const (
	// An append may decode the last segment of a copy again, so a segment ends at this size or weight.
	copySegmentSize   = 512 << 10
	copySegmentWeight = 64 << 20
	// statementFile holds the node's signature of the copy's latest tree head, and the node's certificate.
	statementFile = "head"
	// originFile holds Copy.origin as a decimal number, once entries have expired.
	originFile = "origin"
)

// A Copy is a range of consecutive entries of a node's log in an [Archive]. Its directory has the format of a log.
type Copy struct {
	Source
	Head   Head
	first  int64
	origin int64   // first, before entries expired; the archive does not ask for those again
	scan   *cursor // where find stopped in an own log, whose segments are too large to read for each excerpt
}

// openCopy returns nil if the directory has no segment.
func openCopy(s Source) (*Copy, error) {
	starts, err := listSegments(s.Dir)
	if err != nil || len(starts) == 0 {
		return nil, err
	}
	end, err := seek(s.Dir, math.MaxInt64)
	if err != nil {
		return nil, err
	}
	return &Copy{Source: s, Head: end.tree.head(), first: starts[0], origin: readNumber(s.Dir, originFile, starts[0])}, nil
}

// NewReader returns a Reader at the end of the copy, for [Reader.Send].
func (c *Copy) NewReader() *Reader {
	r := newCopyReader(c.Dir, c.Head.Size)
	r.position = c.Head.Size
	return r
}

// find sets stored[i] if the copy has the last entry that heads[i] covers. The heads must be consecutive.
func (c *Copy) find(heads []Head, stored []bool) (err error) {
	at := c.scan
	c.scan = nil
	for i, e := 0, new(Entry); i < len(heads); i++ {
		switch h := heads[i]; {
		case h.Size <= c.first || h.Size > c.Head.Size:
			continue
		case h.Size == c.Head.Size:
			stored[i] = stored[i] || h == c.Head
			return nil
		case at == nil || at.tree.size != h.Size-1:
			at, err = seek(c.Dir, h.Size)
		default:
			_, err = at.next(e)
		}
		if err != nil || at.tree.head() != heads[i] {
			return err
		}
		stored[i] = true
	}
	if c.Index == 0 {
		c.scan = at
	}
	return nil
}

func (c *Copy) addSegment(t *tree) error {
	return atomicfile.Write(filepath.Join(c.Dir, segmentName(t.size)), segmentHeader(t), 0o600)
}

// A copyTail is the state for appending to the last segment of a copy. Building it decodes and hashes every entry.
type copyTail struct {
	path   string
	size   int64
	crc    uint32 // of the first size bytes of the segment
	weight int
	tree   tree
	packer *packer
}

// tail returns cached, which may be nil, if it describes the copy's last segment as it is on disk. Otherwise it builds one.
func (c *Copy) tail(cached *copyTail) (*copyTail, error) {
	if cached != nil && filepath.Dir(cached.path) == c.Dir && cached.tree.head() == c.Head {
		if crc, err := cached.readCRC(); err == nil && crc == cached.crc {
			return cached, nil
		}
	}
	at, err := seek(c.Dir, c.Head.Size)
	if err != nil {
		return nil, err
	}
	if at.tree.head() != c.Head {
		return nil, corruptError(c.Dir, "the copy has changed")
	}
	t := &copyTail{path: at.path, size: at.bytesRead, weight: at.weight, tree: at.tree, packer: at.toPacker()}
	t.crc, err = t.readCRC()
	return t, err
}

func (t *copyTail) readCRC() (uint32, error) {
	f, err := os.Open(t.path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	h := crc32.New(castagnoli)
	_, err = io.CopyN(h, f, t.size)
	return h.Sum32(), err
}

// append adds entries durably, and returns the growth of chargedBytes. It takes the tail from cache, and leaves the new
// one there if it succeeds.
func (c *Copy) append(cache *atomic.Pointer[copyTail], entries []Entry, leaves []tlog.Hash) (bytes int64, err error) {
	t, err := c.tail(cache.Swap(nil))
	if err == nil && (t.size >= copySegmentSize || t.weight >= copySegmentWeight) {
		bytes = max(0, copySegmentSize-t.size)
		if err = c.addSegment(&t.tree); err == nil {
			t, err = c.tail(nil)
		}
	}
	if err != nil {
		return 0, err
	}
	batch := make([]byte, batchHeaderSize)
	for i, h := range leaves {
		batch = t.packer.append(batch, &entries[i], fingerprintOf(h, t.tree.size))
		t.tree.add(h, nil)
		t.weight += entries[i].weight()
	}
	if err := os.Truncate(t.path, t.size); err != nil { // removes the rest of a failed write
		return 0, err
	}
	f := appendFile{path: t.path, size: t.size, pending: fillBatchHeader(batch), dirSynced: true}
	t.size, t.crc = t.size+int64(len(batch)), crc32.Update(t.crc, castagnoli, batch)
	written, err := f.sync()
	if err = errors.Join(err, f.close()); err == nil {
		c.Head = t.tree.head()
		cache.Store(t)
	}
	return bytes + written, err
}

// expireSegment deletes the oldest segment if it is complete and was last written before a time. It returns the
// decrease of chargedBytes.
func (c *Copy) expireSegment(before time.Time) (int64, error) {
	starts, err := listSegments(c.Dir)
	if err != nil || len(starts) < 2 || c.Index == 0 {
		return 0, err
	}
	path := filepath.Join(c.Dir, segmentName(starts[0]))
	info, err := os.Stat(path)
	if err != nil || !info.ModTime().Before(before) {
		return 0, err
	}
	if err := writeNumber(c.Dir, originFile, c.origin); err != nil {
		return 0, err
	}
	if err := os.Remove(path); err != nil {
		return 0, err
	}
	c.first = starts[1]
	return max(info.Size(), copySegmentSize), nil
}

// chargedBytes returns the size of a log. A segment that ended because of its weight counts as full, so that a limit
// on size also limits the time to read it.
func chargedBytes(dir string) (total int64) {
	starts, _ := listSegments(dir) // reading the log reports the error
	for i, first := range starts {
		if info, err := os.Stat(filepath.Join(dir, segmentName(first))); err == nil && i < len(starts)-1 {
			total += max(info.Size(), copySegmentSize)
		} else if err == nil {
			total += info.Size()
		}
	}
	return total
}

// saveStatement stores a signature of c.Head, unless the stored one is as new.
func (c *Copy) saveStatement(statement []byte) error {
	signed, _ := parseUnverifiedCheckpoint(statement)
	if _, old := readStatement(c.Dir); signed.Head != c.Head || cmp.Or(cmp.Compare(signed.Size, old.Size), signed.Time.Compare(old.Time)) <= 0 {
		return nil
	}
	return atomicfile.Write(filepath.Join(c.Dir, statementFile), statement, 0o600)
}

// readStatement returns a copy's statement without verifying it, or zero values.
func readStatement(dir string) ([]byte, Checkpoint) {
	statement, _ := os.ReadFile(filepath.Join(dir, statementFile)) // verifyCopy reports an unreadable file
	c, _ := parseUnverifiedCheckpoint(statement)
	return statement, c
}

// VerifyArchive is [Verify] for the archive. It compares each copy with the tree head that its node signed, and returns
// the number of entries that those cover.
func (s *Searcher) VerifyArchive(ca *x509.Certificate) (entries int64, _ *Finding, err error) {
	copies, err := s.copies()
	for _, c := range copies {
		v, err := verifyCopy(c, ca)
		if v.Finding != nil {
			v.Finding.Evidence += fmt.Sprintf(", in this master's copy of the log of node %d (%s)", c.Node, c.name())
		}
		if err != nil || v.Finding != nil {
			return entries, v.Finding, err
		}
		_, signed := readStatement(c.Dir)
		entries += max(0, min(signed.Size, v.Size)-v.First)
	}
	return entries, nil, err
}

func verifyCopy(s Source, ca *x509.Certificate) (VerifyResult, error) {
	known := VerifyOptions{Signers: note.VerifierList(), First: math.MaxInt64} // Coverage reports missing entries
	switch statement, err := os.ReadFile(filepath.Join(s.Dir, statementFile)); {
	case errors.Is(err, fs.ErrNotExist): // it follows the entries
	case err != nil:
		return VerifyResult{}, err
	default:
		c, _, err := openStatement(statement, s.Node, ca)
		if err != nil {
			return VerifyResult{Finding: &Finding{Kind: Changed, Evidence: err.Error()}}, nil
		}
		known.Heads = []Head{c.Head}
	}
	return Verify(s.Dir, known)
}
