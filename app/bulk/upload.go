package bulk

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// An upload is a blob in the format of an encryptedFile. No record owns it, so a branch neither sends nor
// receives it, and a backup omits it.

const (
	// spaceCheckBytes is the number of uploaded bytes between checks of the free disk space.
	spaceCheckBytes = 64 << 20
	// deleteTimeout limits the deletion of a blob, which may be in a bucket.
	deleteTimeout = 10 * time.Second
)

func (j *Jobs) blobs() *blobsync.Replicator { return j.cfg.App.Env().Blobs }

func (e *jobEntry) hasUpload() bool { return e.upload != blob.ID{} }

// storeUpload encrypts and stores the file of a new job.
func (j *Jobs) storeUpload(ctx context.Context, entry *jobEntry, owner crm.RecordID, r io.Reader) error {
	if j.cfg.FetchKeys != nil {
		j.cfg.FetchKeys(ctx)
	}
	if err := j.cluster.checkSharedKey(); err != nil {
		return err
	}
	hash := sha256.New()
	plaintext := &uploadReader{Reader: io.TeeReader(r, hash), ctx: ctx, jobs: j}
	content, err := encryptReader(plaintext, j.cfg.Keys)
	if err == nil {
		entry.upload, err = j.blobs().Put(ctx, owner, content)
	}
	entry.File.Bytes, entry.File.SHA256 = plaintext.size, hex.EncodeToString(hash.Sum(nil))
	return err
}

// checkSharedKey returns an error if there are other masters, and they could not decrypt a blob.
func (c *cluster) checkSharedKey() error {
	if c == nil || c.cfg.CheckEncryption == nil {
		return nil
	}
	if masters, err := c.masters.Suffrage(); err != nil || len(masters) == 1 {
		return err
	}
	return c.cfg.CheckEncryption()
}

// An uploadReader fails when an upload gets too large for Config.MaxFileBytes or for the disk.
type uploadReader struct {
	io.Reader
	ctx           context.Context
	jobs          *Jobs
	size, checked int64 // bytes read, and bytes for which the disk has room
}

func (r *uploadReader) Read(p []byte) (int, error) {
	if r.size >= r.checked {
		if err := cmp.Or(r.ctx.Err(), r.jobs.checkFreeSpace(spaceCheckBytes)); err != nil {
			return 0, err
		}
		r.checked += spaceCheckBytes
	}
	n, err := r.Reader.Read(p)
	r.size += int64(n)
	if limit := r.jobs.cfg.MaxFileBytes; r.size > limit {
		return 0, &crm.Error{Code: crm.CodeTooLarge, Message: fmt.Sprintf("the file is larger than %d MiB; import it in parts", limit>>20)}
	}
	return n, err
}

// A jobUpload describes the upload of an open job.
type jobUpload struct {
	api.JobFile
	file    importer.File // without Open
	content blob.ID
	actor   string
}

func (j *Jobs) findUpload(id int) (jobUpload, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	entry, err := j.find(id)
	switch {
	case err != nil:
		return jobUpload{}, err
	case entry.Mass != nil:
		return jobUpload{}, stateError(entry, "this job is a mass update and has no file")
	case !entry.isOpen() || !entry.hasUpload():
		return jobUpload{}, stateError(entry, "the import has finished, so its file was deleted; upload the file again")
	}
	file := importer.File{Name: entry.File.Name, UploadedAt: entry.CreatedAt, Limiter: j.workbooks}
	return jobUpload{entry.File, file, entry.upload, entry.Actor}, nil
}

// An uploadReaderAt reads the plaintext of an upload at any offset. It opens the blob on demand, so that a plan holds
// no file while it waits. It does not verify the blob's hash; each member of an archive has a checksum.
type uploadReaderAt struct {
	jobs *Jobs
	id   blob.ID

	mu      sync.Mutex
	content blob.Reader // nil while it is closed
	cipher  fileCipher
}

func (u *uploadReaderAt) ReadAt(p []byte, offset int64) (int, error) {
	if offset < 0 || offset > u.id.Size {
		return 0, io.EOF
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.content == nil {
		if err := u.open(); err != nil {
			return 0, diskError("import", err)
		}
	}
	position := offset
	if u.cipher.block != nil {
		position += fileHeaderSize
	}
	n, err := u.content.ReadAt(p, position)
	if u.cipher.crypt(p[:n], p[:n], offset); err != io.EOF {
		err = diskError("import", err)
	}
	return n, err
}

func (u *uploadReaderAt) open() error {
	content, err := u.jobs.blobs().Open(context.Background(), u.id) // see openUpload
	if err != nil {
		return err
	}
	head, err := io.ReadAll(io.NewSectionReader(content, 0, fileHeaderSize))
	if err == nil {
		u.cipher, err = parseHeader(head, u.jobs.cfg.Keys)
	}
	if err != nil {
		return errors.Join(err, content.Close())
	}
	u.content = content
	return nil
}

func (u *uploadReaderAt) release() {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.content != nil {
		u.content.Close()
		u.content = nil
	}
}

// openUpload returns the plaintext of an upload. It has no context, because a plan outlives the request that made it.
func (j *Jobs) openUpload(id blob.ID) (io.ReadCloser, error) {
	return j.openBlob(context.Background(), id)
}

// openBlob returns the plaintext of an upload or a segment. A master downloads it first if needed.
func (j *Jobs) openBlob(ctx context.Context, id blob.ID) (io.ReadCloser, error) {
	content, err := j.blobs().Open(ctx, id)
	if err != nil {
		return nil, err
	}
	plaintext, err := decryptReader(content, j.cfg.Keys)
	if err != nil {
		return nil, errors.Join(err, content.Close())
	}
	return struct {
		io.Reader
		io.Closer
	}{plaintext, content}, nil
}

// deleteBlob deletes a blob, if id is not zero. After a failure, the blob is collected later.
func (j *Jobs) deleteBlob(id blob.ID) {
	if id == (blob.ID{}) {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), deleteTimeout)
	defer cancel()
	if err := j.blobs().Delete(ctx, id); err != nil {
		j.cfg.Logger.Warn("cannot delete an import file; it will be collected later", "error", err)
	}
}

// dropUnusedUpload deletes the upload of a job that has finished. The caller must hold mu.
func (j *Jobs) dropUnusedUpload(entry *jobEntry) error {
	if entry.isOpen() || !entry.hasUpload() {
		return nil
	}
	j.deleteBlob(entry.upload)
	entry.upload = blob.ID{}
	return j.save(entry)
}
