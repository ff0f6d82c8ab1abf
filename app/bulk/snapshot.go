package bulk

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/blob"
)

// snapshotOf returns the snapshot in a job's record, which may be nil. One from before a restore does not count,
// because backups omit its blobs.
func snapshotOf(rec *crm.Record, timeline uint64) (s jobfile.Snapshot) {
	if rec != nil && !rec.Deleted {
		_ = json.Unmarshal([]byte(rec.Value(crm.JobSnapshot).Str()), &s) // empty before the first snapshot
	}
	if s.Timeline != timeline {
		return jobfile.Snapshot{Timeline: timeline}
	}
	return s
}

// blobOwner returns the owner of the blob that a snapshot of a job adds. The upload has number 0.
func blobOwner(timeline uint64, job, number int) crm.RecordID {
	owner := queueGroup.Derive(fmt.Sprint("blobs of timeline ", timeline))
	binary.BigEndian.PutUint32(owner[8:], uint32(job))
	binary.BigEndian.PutUint32(owner[12:], uint32(number))
	return owner
}

// parseBlobOwner reverses blobOwner.
func parseBlobOwner(timeline uint64, owner crm.RecordID) (job, number int, ok bool) {
	job, number = int(binary.BigEndian.Uint32(owner[8:])), int(binary.BigEndian.Uint32(owner[12:]))
	return job, number, owner == blobOwner(timeline, job, number)
}

// writeSnapshot returns the snapshot that follows prev, once a majority of the masters has its blobs.
func (c *cluster) writeSnapshot(ctx context.Context, entry *jobEntry, prev jobfile.Snapshot) (jobfile.Snapshot, error) {
	if err := c.checkSharedKey(); err != nil {
		return prev, err
	}
	var files [len(jobfile.DataFiles)]*jobfile.File
	var seg jobfile.Segment
	c.table.mu.Lock()
	next := jobfile.Snapshot{Timeline: prev.Timeline, Number: prev.Number + 1, Version: entry.Version, Generation: entry.Generation}
	if entry.isOpen() && entry.Undo == nil && !entry.Abandoned {
		next.Upload = entry.upload
	}
	state, err := entry.encode()
	for i := 0; i < len(files) && err == nil; i++ {
		if files[i], seg.Ends[i], err = c.files.openDataFile(entry, jobfile.DataFiles[i]); files[i] != nil {
			defer files[i].Close() // it stays readable if the job removes or replaces it
		}
	}
	c.table.mu.Unlock()
	if err != nil {
		return prev, err
	}
	kept := prev.Reusable(next.Generation, seg.Ends)
	parts := []io.Reader{bytes.NewReader(state)}
	for i, start := range prev.Starts(kept) {
		parts = append(parts, io.NewSectionReader(files[i], start, seg.Ends[i]-start))
	}
	content, err := jobfile.EncryptReader(io.MultiReader(parts...), c.cfg.Keys)
	if err == nil && next.Upload != prev.Upload && next.Upload != (blob.ID{}) {
		err = c.files.blobs().Replicate(ctx, next.Upload)
	}
	if err == nil {
		seg.Blob, err = c.files.blobs().Put(ctx, blobOwner(next.Timeline, entry.ID, next.Number), content)
	}
	if err != nil {
		return prev, err
	}
	if err := c.files.blobs().Replicate(ctx, seg.Blob); err != nil {
		c.files.deleteBlob(seg.Blob)
		return prev, err
	}
	seg.StateBytes = int64(len(state))
	next.Segments = append(prev.Segments[:kept:kept], seg)
	return next, nil
}

// openDataFile returns a file and the bytes of it that a resumed job would use, or nil if it is missing or empty. The
// caller must hold table.mu.
func (fst *fileStore) openDataFile(entry *jobEntry, name string) (f *jobfile.File, size int64, err error) {
	path := fst.path(entry.ID, name)
	if info, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0 {
		return nil, 0, nil
	}
	if f, err = fst.openFile(path, os.O_RDONLY); err != nil {
		return nil, 0, err
	}
	switch size, err = f.Seek(0, io.SeekEnd); name {
	case jobfile.FailedRows:
		size = min(size, entry.FailedRowsBytes)
	case jobfile.TentativeResults:
		size = min(size, entry.TentativeResultsBytes)
	}
	return f, size, err
}

// readSnapshot returns the job in a snapshot, as a copy without files.
func (fst *fileStore) readSnapshot(ctx context.Context, s jobfile.Snapshot) (*jobEntry, error) {
	last := s.Segments[len(s.Segments)-1]
	content, err := fst.openBlob(ctx, last.Blob)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	state, err := io.ReadAll(io.LimitReader(content, last.StateBytes))
	if err != nil {
		return nil, err
	}
	entry, err := decodeJob(state)
	if err == nil {
		entry.IsCopy, entry.Source, entry.upload = true, s, s.Upload
	}
	return entry, err
}

// A snapshotFile reads the plaintext of one file from the segments of a snapshot.
type snapshotFile struct {
	parts    []*io.LimitedReader
	segments []io.Closer
}

// openSnapshotFile opens one of jobfile.DataFiles.
func (fst *fileStore) openSnapshotFile(ctx context.Context, s jobfile.Snapshot, name string) (io.ReadCloser, error) {
	f, file := &snapshotFile{}, slices.Index(jobfile.DataFiles[:], name)
	for i, seg := range s.Segments {
		starts, skip := s.Starts(i), seg.StateBytes
		if starts[file] == seg.Ends[file] {
			continue
		}
		for earlier := range file {
			skip += seg.Ends[earlier] - starts[earlier]
		}
		content, err := fst.openBlob(ctx, seg.Blob)
		if err == nil {
			f.segments = append(f.segments, content)
			_, err = io.CopyN(io.Discard, content, skip)
		}
		if err != nil {
			return nil, errors.Join(err, f.Close())
		}
		f.parts = append(f.parts, &io.LimitedReader{R: content, N: seg.Ends[file] - starts[file]})
	}
	return f, nil
}

func (f *snapshotFile) Read(p []byte) (int, error) {
	if len(f.parts) == 0 {
		return 0, io.EOF
	}
	n, err := f.parts[0].Read(p)
	if errors.Is(err, io.EOF) {
		_, err = io.Copy(io.Discard, f.parts[0].R) // a blob is verified at its end
		f.parts = f.parts[1:]
	}
	return n, err
}

func (f *snapshotFile) Close() (err error) {
	for _, seg := range f.segments {
		err = errors.Join(err, seg.Close())
	}
	return err
}

// extractFiles writes the files of a snapshot to a job's directory.
func (fst *fileStore) extractFiles(ctx context.Context, id int, s jobfile.Snapshot) error {
	for i, size := range s.Starts(len(s.Segments)) {
		if size == 0 {
			continue
		}
		keys := fst.cfg.Keys
		if jobfile.DataFiles[i] == jobfile.MassPlan { // see saveMassPlan
			keys = nil
		}
		content, err := fst.openSnapshotFile(ctx, s, jobfile.DataFiles[i])
		if err != nil {
			return err
		}
		defer content.Close()
		f, err := jobfile.Open(fst.path(id, jobfile.DataFiles[i]), os.O_RDWR|os.O_CREATE|os.O_TRUNC, keys)
		if err != nil {
			return err
		}
		_, err = io.Copy(f, content)
		if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return atomicfile.SyncDir(fst.path(id, ""))
}
