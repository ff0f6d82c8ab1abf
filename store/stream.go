package store

import (
	"bufio"
	"errors"
	"io"
	"os"

	"golang.org/x/sync/errgroup"
)

const (
	streamBufferBytes = 512 << 10
	streamSyncBytes   = 32 << 20 // bytes after which a fileStream starts a sync
)

// A fileStream appends to a file in the background, so that producing the data, copying it to the page cache and
// writing it to the disk overlap. Each takes about as long as the others.
type fileStream struct {
	*bufio.Writer
	pipe    *io.PipeWriter
	workers errgroup.Group
}

// newFileStream returns a stream that the caller must close. The file must still be synced afterward, but that has
// little left to do unless noSync is set.
func newFileStream(file *os.File, noSync bool) *fileStream {
	r, w := io.Pipe()
	s := &fileStream{Writer: bufio.NewWriterSize(w, streamBufferBytes), pipe: w}
	syncNeeded := make(chan struct{}, 1)
	s.workers.Go(func() error {
		defer close(syncNeeded)
		buffer := make([]byte, streamBufferBytes)
		for {
			n, err := io.CopyBuffer(struct{ io.Writer }{file}, io.LimitReader(r, streamSyncBytes), buffer) // File.ReadFrom would ignore the buffer
			if err != nil || n < streamSyncBytes {
				r.CloseWithError(err)
				return err
			}
			if !noSync && len(syncNeeded) == 0 {
				syncNeeded <- struct{}{}
			}
		}
	})
	s.workers.Go(func() error {
		for range syncNeeded {
			if err := file.Sync(); err != nil { // a later sync would not report it again
				return err
			}
		}
		return nil
	})
	return s
}

// Close waits until everything is written. It does not close the file, and may be called again.
func (s *fileStream) Close() error {
	return errors.Join(s.Flush(), s.pipe.Close(), s.workers.Wait())
}
