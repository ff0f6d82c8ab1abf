package data

import (
	"archive/zip"
	"compress/flate"
	"errors"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"strings"
	"sync"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// readImportSource calls use with the content of a file, or with a ZIP archive of a folder.
func readImportSource(c *cli.Env, name string, use func(io.Reader) error) error {
	f, err := c.Open(name)
	if err != nil {
		return cli.LocalError("import", name, err)
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.IsDir() {
		return use(f)
	}
	r, w := io.Pipe()
	var writer sync.WaitGroup
	var zipErr error
	writer.Go(func() {
		zipErr = zipFolder(w, folder{c, name})
		w.CloseWithError(zipErr)
	})
	err = use(r)
	r.Close()
	if writer.Wait(); zipErr != nil && !errors.Is(zipErr, io.ErrClosedPipe) {
		return zipErr
	}
	return err
}

// A folder is a local directory as an [fs.FS].
type folder struct {
	c    *cli.Env
	root string
}

func (f folder) Open(name string) (fs.File, error) { return f.c.Open(filepath.Join(f.root, name)) }

// zipFolder archives a folder without its hidden files and the failed rows of earlier imports. The same files give
// the same bytes, so that an import can resume.
func zipFolder(w io.Writer, dir folder) error {
	archive := zip.NewWriter(w)
	compressor, _ := flate.NewWriter(nil, flate.BestSpeed) // the level is valid
	archive.RegisterCompressor(zip.Deflate, func(w io.Writer) (io.WriteCloser, error) {
		compressor.Reset(w)
		return compressor, nil
	})
	err := fs.WalkDir(dir, ".", func(name string, entry fs.DirEntry, err error) error {
		hidden := name != "." && strings.HasPrefix(path.Base(name), ".")
		switch {
		case err != nil:
		case hidden && entry.IsDir():
			return fs.SkipDir
		case hidden || entry.IsDir() || strings.HasSuffix(name, failedFileSuffix) || strings.HasSuffix(name, failedArchiveSuffix):
		case !entry.Type().IsRegular():
			err = errors.New("this is a symbolic link or a device; replace it with a regular file")
		default:
			err = addToZIP(archive, dir, name)
		}
		if err == nil || errors.Is(err, io.ErrClosedPipe) {
			return err
		}
		return cli.LocalError("import", filepath.Join(dir.root, name), err)
	})
	if err != nil {
		return err
	}
	return archive.Close()
}

// addToZIP compresses only tables. The node can then read a ZIP file in the folder without unpacking it.
func addToZIP(archive *zip.Writer, dir fs.FS, name string) error {
	f, err := dir.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	header := &zip.FileHeader{Name: name}
	if ext := strings.ToLower(path.Ext(name)); ext == ".csv" || ext == ".jsonl" {
		header.Method = zip.Deflate
	}
	w, err := archive.CreateHeader(header)
	if err == nil {
		_, err = io.Copy(w, f)
	}
	return err
}
