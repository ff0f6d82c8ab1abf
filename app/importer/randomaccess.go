package importer

import (
	"context"
	"errors"
	"io"
)

// maxBufferedBytes is how much of a workbook's file is kept in memory.
const maxBufferedBytes = 4 << 20

// A randomAccess is an [io.ReaderAt] for a file that can be read only from its start, such as an encrypted upload. It
// opens the file again to go back, which happens a few times for a workbook. It is not safe for concurrent use.
type randomAccess struct {
	head []byte
	size int64

	reopen   func() (io.ReadCloser, error)
	stream   io.ReadCloser // nil until a read goes beyond head
	position int64         // of stream
}

// newRandomAccess reads r to its end, or up to limit bytes. reopen must return the same content.
func newRandomAccess(r io.Reader, limit int64, reopen func() (io.ReadCloser, error)) (*randomAccess, error) {
	r = io.LimitReader(r, limit)
	head, err := io.ReadAll(io.LimitReader(r, maxBufferedBytes))
	if err != nil {
		return nil, err
	}
	rest, err := io.Copy(io.Discard, r)
	return &randomAccess{head: head, size: int64(len(head)) + rest, reopen: reopen}, err
}

// ReadAt implements [io.ReaderAt].
func (f *randomAccess) ReadAt(p []byte, offset int64) (n int, err error) {
	if offset < 0 || offset >= f.size {
		return 0, io.EOF
	}
	if end := min(offset+int64(len(p)), f.size); end <= int64(len(f.head)) {
		n = copy(p, f.head[offset:])
	} else if err = f.seek(offset); err == nil {
		n, err = io.ReadFull(f.stream, p[:end-offset])
		f.position += int64(n)
	}
	if err == nil && n < len(p) {
		err = io.EOF
	}
	return n, err
}

func (f *randomAccess) seek(offset int64) error {
	if f.stream == nil || offset < f.position {
		stream, err := f.reopen()
		if err != nil {
			return err
		}
		err = f.close()
		if f.stream, f.position = stream, 0; err != nil {
			return err
		}
	}
	n, err := io.CopyN(io.Discard, f.stream, offset-f.position)
	f.position += n
	return err
}

func (f *randomAccess) close() error {
	if f.stream == nil {
		return nil
	}
	return f.stream.Close()
}

// A cancelableReader fails once its context has ended. A check for each row is not enough, because a file can have
// gigabytes between two rows.
type cancelableReader struct {
	ctx context.Context
	r   io.Reader
}

func (c cancelableReader) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.r.Read(p)
}

func isCanceled(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}
