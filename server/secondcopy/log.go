package secondcopy

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"
)

const (
	trimInterval = time.Minute     // between rewrites that only save space
	rewriteRetry = 5 * time.Second // after a rewrite has failed
)

// minGrowth is the number of bytes by which a log grows before a rewrite merges its frames. A frame with one audit entry
// consists mostly of signatures.
const minGrowth = 16 << 20

// A source is a log on the replica's own disk. Its methods are safe for concurrent use.
type source interface {
	span() (span, error)
	// continues reports whether the source or the masters have everything in a copy that ends at m.
	continues(m mark) (bool, error)
	after(n uint64) cursor
}

// A span is the part of a source that the copy needs: the entries after start, up to end.
type span struct {
	start, end uint64
	version    uint64 // changes when existing entries do
}

// A cursor returns the data of the next frame, or nil if there is none yet.
type cursor func() (data []byte, end mark, err error)

// A logCopy keeps a source in one file. It drops entries by writing the file's next generation, and keeps appending to
// the current one meanwhile. It also does that on a disk that was just attached, which may hold erased data.
type logCopy struct {
	sealer sealer
	kind   kind
	name   string
	source source
	dir    location

	current, next *generation // either may be nil
	number        int         // of the newest generation
	rewrittenAt   time.Time   // when the last rewrite ended
	rewrittenSize int64       // of current at that time
	rewriteErr    error
	durable       atomic.Pointer[span] // nil until a rewrite has succeeded
}

type generation struct {
	file
	span
	cursor cursor // nil: continue after end
}

// errDiverged means that a copy has entries that the replica lacks, because the replica's disk was rolled back.
var errDiverged = errors.New("the copy has another history")

// attach finds the newest generation and its last intact frame. It calls progress after each frame.
func (l *logCopy) attach(ctx context.Context, progress func()) error {
	names, err := l.dir.list(l.name + "-*" + completeSuffix)
	if err != nil || len(names) == 0 {
		return err
	}
	name := names[len(names)-1]
	if _, err := fmt.Sscanf(name, l.name+"-%d", &l.number); err != nil {
		return errDiverged
	}
	g := &generation{file: file{path: l.dir.join(name)}}
	var end mark
	err = g.path.use(os.O_RDONLY, func(f *os.File) (err error) {
		frames := frameReader{r: bufio.NewReaderSize(f, chunkSize)}
		for _, err = frames.next(); err == nil && ctx.Err() == nil; progress() {
			var frame []byte
			if frame, err = frames.next(); err == nil {
				end = markOf(frame)
			}
		}
		g.size = frames.offset
		return err
	})
	damaged := errors.Is(err, errDamaged)
	if ctx.Err() != nil || !damaged && !errors.Is(err, io.EOF) {
		return cmp.Or(ctx.Err(), err)
	}
	if ok, err := l.source.continues(end); !ok {
		return cmp.Or(err, errDiverged)
	}
	s, err := l.source.span()
	if err != nil || g.size == 0 {
		return err
	}
	l.current, g.end = g, max(end.n, s.start)
	if damaged {
		return g.path.use(os.O_WRONLY, func(f *os.File) error { return f.Truncate(g.size) })
	}
	return nil
}

func (l *logCopy) isCurrent() bool {
	s, err := l.source.span()
	durable := l.durable.Load()
	return err == nil && durable != nil && durable.end >= s.end && durable.version == s.version
}

func (l *logCopy) check() error {
	if l.current == nil {
		return nil
	}
	return l.current.check()
}

func (l *logCopy) step(context.Context) (more bool, err error) {
	s, err := l.source.span()
	if err != nil {
		return false, err
	}
	if l.current != nil {
		if more, err = l.extend(l.current, s.end); err == nil && l.durable.Load() != nil {
			l.durable.Store(new(l.current.span))
		}
	}
	if l.next != nil || l.needsRewrite(s) { // even if the disk is full, because this may free space
		if done, err := l.rewrite(s); done || err != nil {
			l.next, l.rewrittenAt, l.rewriteErr = nil, time.Now(), err
		}
	}
	return more || l.next != nil, cmp.Or(err, l.rewriteErr)
}

func (l *logCopy) needsRewrite(s span) bool {
	durable, age := l.durable.Load(), time.Since(l.rewrittenAt)
	switch {
	case l.rewriteErr != nil:
		return age >= rewriteRetry
	case durable == nil || durable.version != s.version || s.start < durable.start:
		return true
	}
	halfObsolete := s.start > durable.start && s.start-durable.start >= s.end-s.start
	fragmented := l.current.size > 2*l.rewrittenSize+minGrowth
	return age >= trimInterval && (halfObsolete || fragmented)
}

// rewrite writes a part of the next generation. Once that is complete, it removes the others.
func (l *logCopy) rewrite(s span) (done bool, err error) {
	name := fmt.Sprintf("%s-%08d", l.name, l.number+1)
	path := l.dir.join(name + partialSuffix)
	if l.next == nil {
		l.next = &generation{file: file{path: path}, span: span{s.start, s.start, s.version}}
	}
	if l.current != nil {
		s.end = max(s.end, l.current.end)
	}
	more, err := l.extend(l.next, s.end)
	if more {
		err = checkSpace(l.dir, chunkSize)
	} else if err == nil {
		err = l.next.complete()
	}
	if err != nil {
		return false, cmp.Or(err, path.remove())
	}
	if more {
		return false, nil
	}
	l.current, l.number, l.rewrittenSize = l.next, l.number+1, l.next.size
	names, err := l.dir.list(l.name + "-*")
	for _, old := range names {
		if old != name+completeSuffix {
			err = cmp.Or(err, l.dir.join(old).remove())
		}
	}
	if err = cmp.Or(err, l.dir.syncDir()); err == nil {
		l.durable.Store(new(l.current.span))
	}
	return true, err
}

// extend appends about one chunk to g, and reports whether g still ends before target.
func (l *logCopy) extend(g *generation, target uint64) (more bool, err error) {
	next, end := g.cursor, g.end
	if g.cursor = nil; next == nil { // it is kept only if its data is written
		next = l.source.after(end)
	}
	var b []byte
	if g.size == 0 {
		b = l.sealer.header(l.kind)
	}
	for end < target && len(b) < chunkSize {
		data, at, err := next()
		if err != nil {
			return false, err
		}
		if data == nil { // the source has skipped the remaining numbers
			end = target
			break
		}
		frame, err := l.sealer.seal(l.kind, at, data)
		if err != nil {
			return false, err
		}
		b, end = append(b, frame...), at.n
	}
	if len(b) > 0 {
		if err := g.append(b); err != nil {
			return false, err
		}
	}
	g.cursor, g.end = next, end
	return end < target, nil
}
