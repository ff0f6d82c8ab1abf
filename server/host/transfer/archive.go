package transfer

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/gzip"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// Pack writes the files of dirs to w as one tar.gz archive. skip, if not nil, excludes files and directories by their
// name in the archive. The files that a restore has set aside are always excluded. A link or special file is an error.
// File content in a bucket is archived as if it were in the directory.
func Pack(ctx context.Context, w io.Writer, skip func(name string) bool, dirs ...string) error {
	compressed, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is valid
	archive := tar.NewWriter(compressed)
	for _, dir := range dirs {
		err := fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
			isConfig := name == config.FileName || strings.HasSuffix(name, config.LastGoodSuffix)
			isLocal := name == markerFile || name == datadir.BucketFile || isConfig
			skipped := isLocal || strings.HasPrefix(name, "before-") || skip != nil && skip(name)
			switch {
			case err == nil && skipped && e.IsDir():
				return fs.SkipDir
			case err != nil || skipped || e.IsDir():
				return err
			case !e.Type().IsRegular():
				return datadir.Errorf("archive", filepath.Join(dir, name), "not a regular file; replace it with its content")
			}
			return packFile(archive, name, filepath.Join(dir, name))
		})
		if err == nil && (skip == nil || !skip(datadir.BlobsDir)) {
			err = packBucket(ctx, archive, dir)
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(archive.Close(), compressed.Close())
}

// packBucket adds the blobs of the node in dir that are not in its directory.
func packBucket(ctx context.Context, archive *tar.Writer, dir string) error {
	blobs, err := datadir.LastBlobs(dir)
	if err != nil {
		return err
	}
	local := datadir.Blobs(dir)
	for info, err := range blobs.List(ctx) {
		if err == nil && datadir.Missing(local.Path(info.ID)) {
			err = packBlob(ctx, archive, blobs, info)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func packBlob(ctx context.Context, archive *tar.Writer, from blob.Store, info blob.Info) error {
	r, err := from.Open(ctx, info.ID)
	if err != nil {
		return err
	}
	defer r.Close()
	name := blob.Dir(datadir.BlobsDir).Path(info.ID)
	if err := archive.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: info.ID.Size, ModTime: info.StoredAt}); err != nil {
		return err
	}
	_, err = io.Copy(archive, blob.Verified(info.ID, r))
	return err
}

func packFile(archive *tar.Writer, name, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if err := archive.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: info.Size(), ModTime: info.ModTime()}); err != nil {
		return err
	}
	_, err = io.Copy(archive, f)
	return err
}

// Unpack durably extracts an archive from [Pack] into dir, and verifies its checksum. The node cannot start until
// [Enable] is called. The error has code invalid; dir may then hold some of the files.
func Unpack(r io.Reader, dir string) error {
	if err := unpack(r, dir); err != nil {
		return datadir.Errorf("extract archive", "", "%v; repeat the command", err)
	}
	return nil
}

func unpack(r io.Reader, dir string) error {
	compressed, err := gzip.NewReader(r)
	if err != nil {
		return err
	}
	for archive := tar.NewReader(compressed); ; {
		h, err := archive.Next()
		switch {
		case err == io.EOF:
			_, err = io.Copy(io.Discard, compressed) // the checksum comes last
			return err
		case err != nil:
			return err
		case h.Typeflag != tar.TypeReg || !fs.ValidPath(h.Name) || !filepath.IsLocal(h.Name):
			return fmt.Errorf("%.100q is not a regular file inside the directory", h.Name)
		case h.Name == datadir.BucketFile: // it would give access to another organization's files
			return fmt.Errorf("%s must not be in an archive", h.Name)
		case h.Name == "node.json":
			h.Name = datadir.DisabledIdentityFile
		}
		if err := unpackFile(archive, filepath.Join(dir, h.Name)); err != nil {
			return err
		}
	}
}

func unpackFile(r io.Reader, path string) error {
	if err := datadir.MakeDir(filepath.Dir(path)); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, r)
	return errors.Join(err, f.Sync(), f.Close(), atomicfile.SyncDir(filepath.Dir(path)))
}
