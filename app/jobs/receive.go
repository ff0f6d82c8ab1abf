package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
)

const (
	// stagedSuffix marks a directory that replaces a job's directory once it has a job.json.
	stagedSuffix = ".new"
	// syncBytes limits the unsynced bytes of a copy, so that a large file does not delay the Raft log's fsyncs.
	syncBytes = 8 << 20
)

// status returns what this master has of a job.
func (c *cluster) status(id int) copyStatus {
	c.mu.Lock()
	defer c.mu.Unlock()
	entry, err := c.find(id)
	if err != nil {
		return copyStatus{}
	}
	s, err := c.openFiles(entry)
	if s.close(); err != nil {
		s.Generation = version{} // the holder replaces unreadable files
	}
	return s.copyStatus
}

// receive durably applies an update to this master's copy of a job. After an error or a crash, the copy has either
// its old or its new state. It also keeps the old one while the upload is still arriving, and the holder then repeats
// the update.
func (c *cluster) receive(ctx context.Context, id int, u copyUpdate, content io.Reader) error {
	next, err := decodeJob(u.State)
	if err == nil && c.cfg.CheckEncryption != nil {
		err = c.cfg.CheckEncryption() // without the cluster's keys, the copy would be unreadable after a restart
	}
	if err != nil {
		return err
	}
	next.ID, next.IsCopy = id, true
	if next.isOpen() && next.hasUpload() && !slices.Contains(c.Uploads(), next.upload) {
		defer c.blobs().Hold(next.upload.Owner)()
		if done, err := c.fetchUpload(ctx, next.upload); !done {
			return cmp.Or(diskError("copy job", err), u.skip(content))
		}
	}
	unlock, err := c.lockJob(ctx, id)
	if err != nil {
		return err
	}
	defer unlock()
	have := c.status(id)
	if !have.Version.before(next.Version) || !u.Replace && have.Generation != next.Generation {
		return errLeaseLost
	}
	if err := c.release(ctx, id, next.Version.Lease); err != nil {
		return err
	}
	dir := c.path(id, "")
	if u.Replace {
		dir += stagedSuffix
		if err := errors.Join(installStaged(dir), c.makeDir(dir)); err != nil {
			return err
		}
	}
	err = c.writeCopy(dir, next, u, content)
	c.mu.Lock()
	defer c.mu.Unlock()
	if u.Replace {
		err = errors.Join(err, installStaged(dir))
	}
	if err != nil {
		return diskError("copy job", err)
	}
	if previous, _ := c.find(id); previous != nil && previous.upload != next.upload {
		c.deleteUpload(previous.upload)
	}
	c.entries = append(slices.DeleteFunc(c.entries, func(e *jobEntry) bool { return e.ID == id }), next)
	sortByID(c.entries)
	c.nextID = max(c.nextID, id+1)
	c.notifyChanged()
	return c.removeUnusedFiles(next)
}

// skip discards the content of the update's parts.
func (u copyUpdate) skip(content io.Reader) error {
	var size int64
	for _, part := range u.Parts {
		size += part.To - part.From
	}
	_, err := io.CopyN(io.Discard, content, size)
	return err
}

// writeCopy writes the parts of an update to dir, and then job.json.
func (c *cluster) writeCopy(dir string, entry *jobEntry, u copyUpdate, content io.Reader) error {
	for _, part := range u.Parts {
		if err := c.appendPart(dir, part, content); err != nil {
			return err
		}
	}
	state, err := entry.encode()
	if err != nil {
		return err
	}
	return c.cfg.WriteFileAtomic(filepath.Join(dir, stateFile), state)
}

func (c *cluster) appendPart(dir string, part filePart, content io.Reader) error {
	keys := c.cfg.Keys
	switch {
	case !slices.Contains(copiedFiles, part.Name):
		return fmt.Errorf("%q is not a file of a job", part.Name)
	case part.Name == massPlanFile: // see saveMassPlan
		keys = nil
	}
	f, err := openWithKeys(filepath.Join(dir, part.Name), os.O_RDWR|os.O_CREATE, keys)
	if err != nil {
		return err
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	if err == nil && size != part.From {
		err = fmt.Errorf("%s has %d bytes, want %d", f.Name(), size, part.From)
	}
	for ; err == nil && size < part.To; size += syncBytes {
		if _, err = io.CopyN(f, content, min(syncBytes, part.To-size)); err == nil {
			err = f.Sync()
		}
	}
	return err
}

// installStaged moves a staged directory into place if it is complete, and otherwise removes it.
func installStaged(staged string) error {
	if _, err := os.Stat(filepath.Join(staged, stateFile)); errors.Is(err, fs.ErrNotExist) {
		return os.RemoveAll(staged)
	} else if err != nil {
		return err
	}
	dir := strings.TrimSuffix(staged, stagedSuffix)
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	if err := os.Rename(staged, dir); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(dir))
}
