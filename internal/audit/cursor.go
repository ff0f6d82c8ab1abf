package audit

import (
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"golang.org/x/mod/sumdb/tlog"
)

// A cursor reads and hashes a log that may be growing. Its tree covers the entries before its position.
type cursor struct {
	*segmentReader
	path   string // of the segment
	weight int    // of the entries read from the segment
}

// seek returns a cursor before entry n of the log in dir, or at the nearer end if the log lacks that entry.
func seek(dir string, n int64) (*cursor, error) {
	starts, err := listSegments(dir)
	if err != nil {
		return nil, err
	}
	if len(starts) == 0 {
		return nil, corruptError(dir, "the log has no segments")
	}
	c := &cursor{path: filepath.Join(dir, segmentName(starts[max(0, segmentFor(starts, n))]))}
	if c.segmentReader, err = openSegment(c.path); err != nil {
		return nil, c.explain(err)
	}
	for e := new(Entry); c.tree.size < n && err == nil; {
		_, err = c.next(e)
	}
	if err != nil && err != io.EOF {
		return nil, err
	}
	return c, nil
}

// next reads an entry and returns its leaf hash. After io.EOF, it can be called again.
func (c *cursor) next(e *Entry) (h tlog.Hash, err error) {
	for len(c.unreadBatch) == 0 {
		if err := c.fill(); err != nil {
			return h, c.explain(err)
		}
	}
	h, number, err := c.readAndHashEntry(e)
	if err != nil || number != c.tree.size {
		return h, corruptError(c.path, errMalformedEntry.Error())
	}
	c.tree.add(h, nil)
	c.weight += e.weight()
	return h, nil
}

// fill advances to the next batch or segment.
func (c *cursor) fill() error {
	batch, size, err := nextBatch(c.unreadFile)
	if err != nil {
		if c.unreadFile, err = readFrom(c.path, c.bytesRead); err != nil && !errors.Is(err, fs.ErrNotExist) { // it may have expired
			return err
		}
		batch, size, err = nextBatch(c.unreadFile)
	}
	if err == nil {
		c.unreadBatch = batch
		c.advance(size)
	}
	if !isTorn(err) {
		return err
	}
	path := filepath.Join(filepath.Dir(c.path), segmentName(c.tree.size))
	s, err := openSegment(path)
	if path == c.path || errors.Is(err, fs.ErrNotExist) || isTorn(err) {
		return io.EOF
	}
	if err == nil {
		*c = cursor{segmentReader: s, path: path}
	}
	return err
}

func (c *cursor) explain(err error) error {
	if batchErr, ok := errors.AsType[*batchError](err); ok {
		return corruptError(c.path, batchErr.reason)
	}
	return err
}

func readFrom(path string, offset int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.NewSectionReader(f, offset, math.MaxInt64))
}
