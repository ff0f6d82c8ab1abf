package audit

import (
	"errors"
	"io"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Reader divides a log, or a copy of one, into excerpts. It is not safe for concurrent use.
type Reader struct {
	dir      string
	position int64
	oldest   int64   // earlier entries have expired or are corrupt
	cursor   *cursor // at position, or nil

	log *Log // nil for a copy

	// For a copy:
	size      int64
	statement []byte
	signed    Head // what statement covers
}

// NewReader returns a Reader of signed excerpts that starts at an entry number. The log needs Config.Sign.
func (l *Log) NewReader(from int64) *Reader { return &Reader{dir: l.cfg.Dir, position: from, log: l} }

// HeadAt returns the tree head after n entries, or the nearest one if the log lacks that entry. It reads one segment.
func (l *Log) HeadAt(n int64) (Head, error) {
	if head := l.Head(); n >= head.Size {
		return head, nil
	}
	c, err := seek(l.cfg.Dir, n)
	if err != nil {
		return Head{}, err
	}
	return c.tree.head(), nil
}

func newCopyReader(dir string, size int64) *Reader {
	statement, c := readStatement(dir)
	return &Reader{dir: dir, size: size, statement: statement, signed: c.Head}
}

// Next flushes the log and returns its next entries. If there are none, it returns an empty excerpt without any I/O.
// After an error with code corrupt, it continues with the next segment, once there is one.
func (r *Reader) Next() (Excerpt, error) {
	end, err := r.end()
	if err != nil || r.position >= end {
		return Excerpt{Start: r.position, End: r.position}, err
	}
	return r.read(end)
}

// Send passes the remaining excerpts to receive, which returns the result of [Archive.Receive]. It sends at least one,
// which may be empty, and goes back if the receiver lacks earlier entries. It returns the number of the next entry.
func (r *Reader) Send(receive func(Excerpt) (next int64, err error)) (int64, error) {
	end, err := r.end()
	for more := end > 0; more && err == nil; more = r.position < end {
		var x Excerpt
		if x, err = r.read(end); err != nil {
			break
		}
		var next int64
		if next, err = receive(x); err == nil && next != x.End && (next >= x.Start || next < r.oldest) {
			err = excerptError("the response asks for entry %d", next)
		}
		if err != nil {
			next = x.Start
		}
		if next != r.position {
			r.position, r.cursor = next, nil
		}
	}
	return r.position, err
}

// end returns the number of durable entries. A crash could replace later ones.
func (r *Reader) end() (int64, error) {
	if r.log == nil {
		return r.size, nil
	}
	err := r.log.Flush()
	return r.log.Head().Size, err
}

func (r *Reader) read(end int64) (Excerpt, error) {
	starts, err := listSegments(r.dir)
	if err != nil {
		return Excerpt{}, err
	}
	if len(starts) > 0 {
		r.oldest = max(r.oldest, starts[0])
	}
	if r.cursor == nil || r.position < r.oldest {
		r.position = max(r.position, r.oldest)
		r.cursor, err = seek(r.dir, r.position)
	}
	var x Excerpt
	if err == nil {
		x, err = r.pack(end)
	}
	if err != nil {
		r.cursor = nil
		if i := segmentFor(starts, r.position) + 1; i < len(starts) && crm.CodeOf(err) == crm.CodeCorrupt {
			r.oldest = starts[i]
		} else if i > 0 && r.log != nil && crm.CodeOf(err) == crm.CodeCorrupt {
			err = errors.Join(err, r.log.endSegment(starts[i-1]))
		}
		return Excerpt{}, err
	}
	r.position = x.End
	return x, nil
}

func (r *Reader) pack(end int64) (_ Excerpt, err error) {
	c := r.cursor
	if c.tree.size < r.signed.Size {
		end = min(end, r.signed.Size)
	}
	x, p := excerpt{oldest: r.oldest, before: c.tree.clone()}, newPacker()
	var packed []byte
	var until time.Time
	for e := new(Entry); c.tree.size < end && len(packed) < targetBytes && x.weight < targetWeight; {
		h, err := c.next(e)
		if err == io.EOF {
			err = corruptError(c.path, "entries are missing")
		}
		if err != nil && len(packed) == 0 {
			return Excerpt{}, err
		}
		if err != nil {
			r.cursor = nil // the next call reports it
			break
		}
		packed, x.weight, until = p.append(packed, e, fingerprintOf(h, c.tree.size-1)), x.weight+e.weight(), e.Time
	}
	if head := c.tree.head(); r.log != nil {
		if now := r.log.cfg.Now(); head.Size == r.log.Size() || until.IsZero() {
			until = now
		}
		x.statement, err = r.log.cfg.Sign(checkpointText(r.log.cfg.Signer.Name(), head, until) + x.rangeLine())
	} else if head == r.signed {
		x.statement = r.statement
	}
	return Excerpt{x.encode(packed), x.before.size, c.tree.size, c.tree.head().Root}, err
}

// HasActivity reports whether the log has more than routine entries without records, starting at an entry number. An
// idle node writes only such entries. Those from before Open all count as activity.
func (l *Log) HasActivity(from int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.activityEnd > from
}
