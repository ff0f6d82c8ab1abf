package audit

import (
	"errors"
	"io"
	"io/fs"
	"iter"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Query says which entries to read. Empty fields ask for nothing.
type Query struct {
	From, To time.Time // From is in it, To is not
	Actor    string
	Action   string // or its beginning, up to a dot: "account" is also "account.patch"
	Entity   string // of records that were seen, or "account" of "account.patch"
	Record   crm.RecordID
	Outcome  string            // "any" asks for all that were refused
	Only     func(*Entry) bool // asks for what the others cannot say; nil: for nothing
}

func (q *Query) takes(e *Entry) bool {
	return (q.From.IsZero() || !e.Time.Before(q.From)) && (q.To.IsZero() || e.Time.Before(q.To)) &&
		(q.Actor == "" || q.Actor == e.Actor) && (q.Entity == "" || q.Entity == e.Entity || e.Entity == "" && strings.HasPrefix(e.Action, q.Entity+".")) &&
		(q.Action == "" || q.Action == e.Action || strings.HasPrefix(e.Action, q.Action+".")) &&
		(q.Record.IsZero() || slices.Contains(e.Records, q.Record)) &&
		(q.Outcome == "" || q.Outcome == e.Outcome || q.Outcome == "any" && e.Outcome != "") &&
		(q.Only == nil || q.Only(e))
}

// Found is an entry with its number, which counts from 0.
type Found struct {
	Number int64
	Entry
}

// Read yields the entries of the log in dir that q asks for, the oldest first. It
// holds one segment in memory. What it yields is good until the next one. An error
// ends it.
func Read(dir string, q Query) iter.Seq2[*Found, error] {
	return func(yield func(*Found, error) bool) {
		firsts, err := segmentsOf(dir)
		if err != nil {
			yield(nil, err)
			return
		}
		read(dir, firsts, q)(yield)
	}
}

func read(dir string, firsts []int64, q Query) iter.Seq2[*Found, error] {
	return func(yield func(*Found, error) bool) {
		var f Found
		for s, err := range batches(dir, firsts) {
			if err != nil {
				yield(nil, err)
				return
			}
			for ; len(s.bytes) > 0; s.at++ {
				f.Number = s.at
				if _, err := s.unpacker.entry(&f.Entry); err != nil {
					yield(nil, damaged(dir, err.Error()))
					return
				}
				if q.takes(&f.Entry) && !yield(&f, nil) {
					return
				}
			}
		}
	}
}

// Last returns the newest n entries of the log that q asks for, the newest first, and of those only
// the ones with a number below before, unless that is 0. It reads no segment that it does not need.
func (l *Log) Last(q Query, before int64, n int) (out []Found, err error) {
	firsts, err := segmentsOf(l.cfg.Dir)
	from := q.From
	q.From = time.Time{} // an entry before it ends the search
	for i := len(firsts) - 1; i >= 0 && len(out) < n && err == nil; i-- {
		if before > 0 && firsts[i] >= before {
			continue
		}
		var part []Found
		older := false
		for f, wrong := range read(l.cfg.Dir, firsts[i:i+1], q) {
			if err = wrong; err != nil || before > 0 && f.Number >= before {
				break
			}
			if f.Time.Before(from) {
				older = true
				continue
			}
			if len(part) >= 2*n {
				part = slices.Delete(part, 0, n)
			}
			part = append(part, *f)
			part[len(part)-1].Records = slices.Clone(f.Records)
		}
		slices.Reverse(part)
		if out = append(out, part[:min(len(part), n-len(out))]...); older {
			break
		}
	}
	return out, err
}

// batches yields the segments of a log from the one with the number first on, at each of
// their batches. A batch that is being written ends the log.
func batches(dir string, firsts []int64) iter.Seq2[*segment, error] {
	return func(yield func(*segment, error) bool) {
		begun := false
		for i, first := range firsts {
			path := filepath.Join(dir, segmentName(first))
			s, err := openSegment(path)
			if !begun && i < len(firsts)-1 && errors.Is(err, fs.ErrNotExist) {
				continue // it has just expired
			}
			begun = true
			for err == nil {
				if err = s.batch(); err == nil && !yield(s, nil) {
					return
				}
			}
			broken, ok := errors.AsType[*batchError](err)
			if err != io.EOF && !(ok && broken.torn && i == len(firsts)-1) {
				yield(nil, damaged(path, err.Error()))
				return
			}
		}
	}
}

// Read yields the entries of the log that q asks for, as [Read] does.
func (l *Log) Read(q Query) iter.Seq2[*Found, error] { return Read(l.cfg.Dir, q) }
