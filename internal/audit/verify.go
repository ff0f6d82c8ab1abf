package audit

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"golang.org/x/mod/sumdb/note"

	"github.com/tradepost-crm/tradepost/crm"
)

// What can have been done to a log.
const (
	Edited    = "edited"
	Removed   = "removed"
	Reordered = "reordered"
	CutOff    = "cut off" // at the end
	Changed   = "changed" // one of these, by somebody who hid which
)

// A Finding is the first entry that is not what it was.
type Finding struct {
	Entry int64 // its number
	End   int64 // after the last one that may be concerned
	What  string
	How   string // it shows
}

// Err returns the finding as an error for people.
func (f *Finding) Err() *crm.Error {
	item := fmt.Sprintf("entry %d", f.Entry)
	if f.End > f.Entry+1 {
		item = fmt.Sprintf("entries %d to %d", f.Entry, f.End-1)
	}
	return &crm.Error{Code: crm.CodeTampered, Op: "verify audit log", Item: item,
		Message: f.What + ": " + f.How + ". Keep a copy of the directory, and ask who could write to it"}
}

// Known is what a log is checked against beside its own files.
type Known struct {
	Signers note.Verifiers
	Heads   []Head // that others were told of
	First   int64  // the first entry that must be there; those before were taken away on purpose
}

// Verified says what was checked.
type Verified struct {
	First       int64    // number of the first entry that is there
	Head                 // of all of them
	Checkpoints int      // and heads, against which the entries were held
	Finding     *Finding // nil: the log is what it was
}

// Verify hashes the whole log in dir again. It finds any entry that was edited,
// removed, moved or cut off since a head was signed or told to others. An error
// means that the log could not be read.
func Verify(dir string, known Known) (Verified, error) {
	v := verifier{dir: dir}
	notes, err := readNotes(dir) // before the entries, which go on
	if err != nil {
		return v.Verified, err
	}
	for i, text := range notes {
		c, err := openCheckpoint(text, known.Signers)
		if err != nil {
			v.found(0, 0, Changed, "checkpoint %d of the file %s is not signed by the node: %v", i+1, checkpointsFile, err)
			return v.Verified, nil
		}
		v.heads = append(v.heads, witnessed{c.Head, "signed on " + c.Time.Format("2006-01-02 15:04 UTC")})
	}
	for _, h := range known.Heads {
		v.heads = append(v.heads, witnessed{h, "told to the masters"})
	}
	slices.SortStableFunc(v.heads, func(a, b witnessed) int { return cmp.Compare(a.Size, b.Size) })
	firsts, err := segmentsOf(dir)
	for i, first := range firsts {
		if err == nil && v.Finding == nil {
			err = v.segment(first, i == len(firsts)-1)
		}
	}
	if err == nil && v.Finding == nil && v.First > max(known.First, v.expired) {
		v.found(v.expired, v.First, Removed, "the entries before %s are not there, and the log did not take them away itself", segmentName(v.First))
	}
	if err != nil || v.Finding != nil {
		return v.Verified, err
	}
	v.hold()
	v.Head = v.tree.head()
	if len(v.heads) > 0 && v.Finding == nil {
		last := v.heads[len(v.heads)-1]
		v.found(v.Size, last.Size, CutOff, "the log had %d entries when its head was %s; the first %d are as they were", last.Size, last.how, v.good)
	}
	return v.Verified, nil
}

// A witnessed head is one that cannot be taken back.
type witnessed struct {
	Head
	how string
}

// A verifier hashes a log from its first segment to its last.
type verifier struct {
	Verified
	dir     string
	begun   bool        // a segment was found
	tree    tree        // of the entries so far
	heads   []witnessed // that the tree has yet to come to
	good    int64       // size at which the tree was last as it was witnessed
	expired int64       // entries that the log has taken away, as it says
}

func (v *verifier) found(entry, end int64, what, how string, args ...any) {
	v.Finding = &Finding{entry, max(end, entry+1), what, fmt.Sprintf(how, args...)}
}

// segment goes through the file that begins with the entry first.
func (v *verifier) segment(first int64, newest bool) error {
	path := filepath.Join(v.dir, segmentName(first))
	unfinished := func(err error) bool {
		broken, ok := errors.AsType[*batchError](err)
		return ok && broken.torn && newest
	}
	s, err := openSegment(path)
	broken, isBroken := errors.AsType[*batchError](err)
	switch {
	case unfinished(err), !v.begun && !newest && errors.Is(err, fs.ErrNotExist): // it has just expired
		return nil
	case isBroken:
		v.found(first, 0, Edited, "%s: %s", path, broken.why)
		return nil
	case err != nil:
		return err
	case !v.begun:
		v.begun, v.First, v.good = true, first, first
		v.heads = slices.DeleteFunc(v.heads, func(h witnessed) bool { return h.Size < first })
	case first > v.tree.size:
		v.found(v.tree.size, first, Removed, "the entries before %s are not there", path)
		return nil
	case first < v.tree.size || !slices.Equal(v.tree.peaks, s.tree.peaks):
		v.found(v.good, first, Changed, "%s was begun after other entries", path)
		return nil
	}
	v.tree = s.tree
	for v.Finding == nil {
		err := s.batch()
		if err == io.EOF || unfinished(err) {
			return nil
		}
		v.batch(s)
		if err != nil && v.Finding == nil {
			v.found(v.tree.size, 0, Edited, "%s: %v", path, err)
		}
	}
	return nil
}

// batch goes through the entries of one batch.
func (v *verifier) batch(s *segment) {
	var e Entry
	for len(s.bytes) > 0 && v.Finding == nil {
		h, number, err := s.entry(&e)
		if err != nil || number != v.tree.size {
			v.blame(s, number, err)
			return
		}
		v.hold()
		v.tree.add(h, nil)
		if e.Action == actionExpired {
			v.expired = max(v.expired, int64(e.Rows))
		}
	}
}

// hold holds the tree against the heads of its size.
func (v *verifier) hold() {
	for ; len(v.heads) > 0 && v.heads[0].Size == v.tree.size && v.Finding == nil; v.heads = v.heads[1:] {
		if v.heads[0].Root != v.tree.root() {
			v.found(v.good, v.tree.size, Changed, "they are not those whose head was %s", v.heads[0].how)
			return
		}
		v.good = v.tree.size
		v.Checkpoints++
	}
}

// farthest is how far an entry is thought to have been moved: as many as a segment may
// hold. A print that says more is one of an entry that was edited.
const farthest = 1 << 22

// blame says what happened where the log goes wrong: in the place of the next entry
// there is one that had the given number, or one that cannot be read.
func (v *verifier) blame(s *segment, number int64, err error) {
	at := v.tree.size
	switch {
	case err != nil:
		v.found(at, 0, Edited, "its bytes are no entry")
	case number < at-farthest || number > at+farthest:
		v.found(at, 0, Edited, "it is not the entry that was written")
	case number < at || s.has(at):
		v.found(at, 0, Reordered, "entry %d stands in its place", number)
	default:
		v.found(at, number, Removed, "entry %d stands in its place", number)
	}
}

// has looks in the rest of the segment for the entry that had a number.
func (s *segment) has(number int64) bool {
	var e Entry
	for {
		for len(s.bytes) > 0 {
			_, n, err := s.entry(&e)
			if err != nil {
				return false
			}
			if n == number {
				return true
			}
		}
		if s.batch(); len(s.bytes) == 0 {
			return false
		}
	}
}
