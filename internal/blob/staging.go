package blob

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/platform"
)

// A Staging is the path of a directory of incomplete blobs, which the first write creates.
type Staging string

// Path returns the path of the named partial blob.
func (s Staging) Path(name string) string { return filepath.Join(string(s), name) }

// Open opens the named partial blob for appending, and creates it if needed. The caller must ensure that a name
// has one writer at a time.
func (s Staging) Open(name string) (*Partial, error) {
	if err := MakeDir(string(s)); err != nil {
		return nil, WriteError(err)
	}
	f, err := os.OpenFile(s.Path(name), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, WriteError(err)
	}
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &Partial{file: f, size: size}, nil
}

// Temp creates a partial blob with a random name.
func (s Staging) Temp() (*Partial, error) { return s.Open("temp-" + rand.Text()) }

// Size returns the size of the named partial blob in bytes, or 0 if there is none.
func (s Staging) Size(name string) (int64, error) {
	info, err := os.Stat(s.Path(name))
	if err != nil {
		return 0, ignoreNotExist(err)
	}
	return info.Size(), nil
}

// Prune deletes the partial blobs for which unused returns true.
func (s Staging) Prune(unused func(fs.FileInfo) bool) error {
	entries, err := os.ReadDir(string(s))
	for _, entry := range entries {
		info, err := entry.Info()
		if err == nil && unused(info) {
			err = os.Remove(s.Path(entry.Name()))
		}
		if ignoreNotExist(err) != nil {
			return err
		}
	}
	return ignoreNotExist(err)
}

// A Partial is an open incomplete blob. Written bytes survive the end of the process, and after Sync a power loss.
// It is not safe for concurrent use.
type Partial struct {
	file   *os.File
	size   int64
	closed bool
}

// Size returns the number of bytes written, including those before it was opened.
func (p *Partial) Size() int64 { return p.size }

// maxReserve limits the tenth of a disk that blobs leave free, so that a node can still save edits.
const maxReserve = 256 << 20

// Write appends b. The error may have code disk_full; the bytes written until then remain.
func (p *Partial) Write(b []byte) (int, error) {
	free, total, err := platform.DiskSpace(p.file.Name())
	if err == nil && total > 0 && free-int64(len(b)) < min(total/10, maxReserve) { // not every file system reports its size
		return 0, WriteError(syscall.ENOSPC)
	}
	n, err := p.file.Write(b)
	p.size += int64(n)
	return n, WriteError(err)
}

// ReadAt implements [io.ReaderAt].
func (p *Partial) ReadAt(b []byte, offset int64) (int, error) { return p.file.ReadAt(b, offset) }

// Sync makes the content and the name durable.
func (p *Partial) Sync() error {
	return WriteError(errors.Join(p.file.Sync(), atomicfile.SyncDir(filepath.Dir(p.file.Name()))))
}

// Close syncs and closes the file, which stays in the staging directory. Later calls do nothing.
func (p *Partial) Close() error {
	if p.closed {
		return nil
	}
	p.closed = true
	return WriteError(errors.Join(p.file.Sync(), p.file.Close()))
}

// Discard closes and deletes the file. It does nothing after a successful Commit.
func (p *Partial) Discard() error {
	p.closed = true
	_ = p.file.Close() // the content is not needed
	return ignoreNotExist(os.Remove(p.file.Name()))
}

// ID reads the content and returns the ID that it has for an owner.
func (p *Partial) ID(owner crm.RecordID) (ID, error) {
	h := sha256.New()
	size, err := io.Copy(h, io.NewSectionReader(p, 0, p.size))
	return ID{owner, [sha256.Size]byte(h.Sum(nil)), size}, err
}

// Commit verifies the content, moves it into a store and closes p. If the content does not match id, it is discarded
// and the error has code corrupt. After any other error, it stays in the staging directory.
func (p *Partial) Commit(ctx context.Context, to Store, id ID) (err error) {
	content := io.NewSectionReader(p, 0, p.size)
	switch dir, isDir := to.(Dir); {
	case p.size != id.Size:
		err = corruptError(id, "the content has the wrong size")
	case isDir && dir.Staging() == Staging(filepath.Dir(p.file.Name())): // rename instead of copying
		if _, err = io.Copy(io.Discard, Verified(id, content)); err == nil {
			err = dir.install(id, p)
		}
	default:
		err = to.Put(ctx, id, content)
	}
	if err == nil || crm.CodeOf(err) == crm.CodeCorrupt {
		return errors.Join(err, p.Discard())
	}
	return errors.Join(err, p.Close())
}
