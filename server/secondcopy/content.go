package secondcopy

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// A contentCopy keeps one file for each blob that the masters have not acknowledged. As far as there is room, it also
// keeps the recently acknowledged ones, which restored masters may lack.
type contentCopy struct {
	sealer sealer
	blobs  *blobsync.Replicator
	dir    location

	meter   spaceMeter
	budget  budget
	partial map[blob.ID]*partialContent

	mu      sync.Mutex // held to change the rest, and by other goroutines to read it
	done    map[blob.ID]bool
	omitted map[blob.ID]bool // the synced blobs that do not fit
}

type partialContent struct {
	file
	copied int64 // bytes of the blob
	exists bool  // the disk had the file already; size and copied say how much of it has been checked
}

// contentName reveals nothing about the content, because an ID includes its random owner.
func contentName(id blob.ID) string { return fmt.Sprintf("%.10x", sha256.Sum256([]byte(id.String()))) }

// attach keeps the complete files that are still needed, and removes the others.
func (c *contentCopy) attach(_ context.Context, progress func()) error {
	c.partial, c.done = map[blob.ID]*partialContent{}, map[blob.ID]bool{}
	unsent, synced, err := c.list()
	if err := cmp.Or(err, c.dir.makeDir()); err != nil {
		return err
	}
	needed := map[string]blob.ID{}
	for _, id := range slices.AppendSeq(unsent, maps.Keys(synced)) {
		needed[contentName(id)+completeSuffix] = id
	}
	names, err := c.dir.list("*.t??")
	for _, name := range names {
		path := c.dir.join(name)
		if id, ok := needed[name]; ok {
			c.partial[id] = &partialContent{file: file{path: path}, exists: true}
		} else {
			err = cmp.Or(err, path.remove())
		}
		progress()
	}
	return cmp.Or(err, c.check())
}

// list returns the node's blobs that belong in the copy. None is in both results.
func (c *contentCopy) list() (unsent []blob.ID, synced map[blob.ID]time.Time, err error) {
	if unsent, err = c.blobs.Uploads(); err == nil {
		synced, err = c.blobs.RecentUploads()
	}
	for _, id := range unsent {
		delete(synced, id)
	}
	return unsent, synced, err
}

// selected returns the results of list without the omitted blobs.
func (c *contentCopy) selected(unsent []blob.ID, synced map[blob.ID]time.Time) []blob.ID {
	return append(slices.DeleteFunc(slices.Collect(maps.Keys(synced)), func(id blob.ID) bool { return c.omitted[id] }), unsent...)
}

func (c *contentCopy) isCurrent() bool {
	unsent, synced, err := c.list()
	c.mu.Lock()
	defer c.mu.Unlock()
	ids := c.selected(unsent, synced)
	return err == nil && len(ids) == len(c.done) && !slices.ContainsFunc(ids, func(id blob.ID) bool { return !c.done[id] })
}

// check measures the budget.
func (c *contentCopy) check() (err error) {
	used := int64(0)
	for id := range c.done {
		used += id.Size
	}
	for id := range c.partial {
		used += c.bytesOnDisk(id)
	}
	c.budget, err = c.meter.measure(used)
	return err
}

func (c *contentCopy) bytesOnDisk(id blob.ID) int64 {
	switch p := c.partial[id]; {
	case c.done[id] || p != nil && p.exists:
		return id.Size
	case p != nil:
		return p.copied
	}
	return 0
}

// step removes one file, or copies or checks one chunk of the blob with the fewest bytes left, so that a large file does not
// delay small ones. Synced blobs wait for all unsent ones.
func (c *contentCopy) step(ctx context.Context) (more bool, err error) {
	unsent, synced, err := c.list()
	if err != nil {
		return false, err
	}
	omitted := c.budget.omit(unsent, synced, func(id blob.ID) bool { return c.bytesOnDisk(id) > 0 })
	c.mu.Lock()
	c.omitted = omitted
	c.mu.Unlock()
	ids := c.selected(unsent, synced)
	needed := make(map[blob.ID]bool, len(ids))
	for _, id := range ids {
		if needed[id] = true; !c.done[id] && c.partial[id] == nil {
			c.partial[id] = &partialContent{file: file{path: c.dir.join(contentName(id) + partialSuffix)}}
		}
	}
	for id := range c.done {
		if !needed[id] {
			return true, c.drop(id)
		}
	}
	next, least := blob.ID{}, int64(-1)
	for id, p := range c.partial {
		if !needed[id] {
			return true, c.drop(id)
		}
		left := id.Size - p.copied
		if _, ok := synced[id]; ok {
			left += maxFile
		}
		if least < 0 || left < least {
			next, least = id, left
		}
	}
	if least < 0 {
		return false, nil
	}
	if p := c.partial[next]; p.exists {
		return true, c.checkChunk(next, p)
	}
	return true, c.copyChunk(ctx, next, c.partial[next])
}

func (c *contentCopy) drop(id blob.ID) error {
	name := contentName(id)
	if err := cmp.Or(c.dir.join(name+partialSuffix).remove(), c.dir.join(name+completeSuffix).remove(), c.dir.syncDir()); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.partial, id)
	delete(c.done, id)
	return nil
}

func (c *contentCopy) markDone(id blob.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.partial, id)
	c.done[id] = true
}

// checkChunk reads the next chunk of an existing file. It removes a damaged file, which is then written again.
func (c *contentCopy) checkChunk(id blob.ID, p *partialContent) error {
	count := 1
	if p.size == 0 {
		count += 2 // the header and the blob's ID
	}
	err := p.path.use(os.O_RDONLY, func(f *os.File) (err error) {
		frames := frameReader{r: bufio.NewReader(io.NewSectionReader(f, p.size, maxFile))}
		for ; count > 0 && err == nil; count-- {
			_, err = frames.next()
		}
		if err == nil {
			p.size, p.copied = p.size+frames.offset, min(id.Size, p.copied+chunkSize)
		}
		return err
	})
	if err != nil {
		return c.drop(id)
	}
	if p.copied == id.Size {
		c.markDone(id)
	}
	return nil
}

func (c *contentCopy) copyChunk(ctx context.Context, id blob.ID, p *partialContent) error {
	if err := checkSpace(c.dir, id.Size-p.copied); err != nil {
		return err
	}
	content, err := c.blobs.Store().Open(ctx, id)
	if blob.IsMissingOrCorrupt(err) { // it was erased, or the node reports the damage itself
		c.markDone(id)
		return p.path.remove()
	} else if err != nil {
		return err
	}
	defer content.Close()
	chunk := make([]byte, min(chunkSize, id.Size-p.copied))
	if _, err := io.ReadFull(io.NewSectionReader(content, p.copied, chunkSize), chunk); err != nil {
		return err
	}
	b, err := c.sealer.seal(kindContent, mark{}, chunk)
	if err == nil && p.size == 0 {
		var name []byte
		name, err = c.sealer.seal(kindContent, mark{}, []byte(id.String()))
		b = slices.Concat(c.sealer.header(kindContent), name, b)
	}
	if err == nil {
		err = p.append(b)
	}
	if err != nil {
		return err
	}
	if p.copied += int64(len(chunk)); p.copied < id.Size {
		return nil
	}
	if err = p.complete(); err == nil {
		c.markDone(id)
	}
	return err
}
