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

// Kinds of tampering.
const (
	Edited    = "edited"
	Removed   = "removed"
	Reordered = "reordered"
	Truncated = "cut off" // entries are missing at the end
	Changed   = "changed" // the log was tampered with, but the kind of tampering cannot be determined
)

// A Finding describes the first entry that fails verification.
type Finding struct {
	Entry    int64 // entry number
	End      int64 // exclusive end of the range that may be affected
	Kind     string
	Evidence string // how the tampering was detected
}

// Err returns the finding as a user-facing error.
func (f *Finding) Err() *crm.Error {
	item := fmt.Sprintf("entry %d", f.Entry)
	if f.End > f.Entry+1 {
		item = fmt.Sprintf("entries %d to %d", f.Entry, f.End-1)
	}
	return &crm.Error{Code: crm.CodeTampered, Op: "verify audit log", Item: item,
		Message: f.Kind + ": " + f.Evidence + ". Keep a copy of the directory and investigate who had write access to it"}
}

// VerifyOptions holds the trusted information, from outside the log, that the log is verified against.
type VerifyOptions struct {
	Signers note.Verifiers
	Heads   []Head // tree heads reported to other nodes
	First   int64  // the first entry that must exist; earlier ones were deleted on purpose
}

// VerifyResult is the result of [Verify].
type VerifyResult struct {
	First       int64    // number of the oldest entry present
	Head                 // tree head of the whole log
	Checkpoints int      // number of checkpoints and reported tree heads checked
	Archived    int64    // number of verified entries in the archive; see Searcher.VerifyArchive
	Finding     *Finding // nil if the log is intact
}

// Verify rehashes the whole log in dir. It detects any entry that was edited, removed, reordered or
// truncated after a tree head was signed or reported. An error means that the log could not be read.
func Verify(dir string, known VerifyOptions) (VerifyResult, error) {
	v := verifier{dir: dir}
	notes, err := readNotes(dir) // read these first, because the log may keep growing
	if err != nil {
		return v.VerifyResult, err
	}
	for i, text := range notes {
		c, err := verifyCheckpoint(text, known.Signers)
		if err != nil {
			v.setFinding(0, 0, Changed, "checkpoint %d of the file %s is not signed by the node: %v", i+1, checkpointsFile, err)
			return v.VerifyResult, nil
		}
		v.heads = append(v.heads, trustedHead{c.Head, "signed on " + c.Time.Format("2006-01-02 15:04 UTC")})
	}
	for _, h := range known.Heads {
		v.heads = append(v.heads, trustedHead{h, "reported to the masters"})
	}
	slices.SortStableFunc(v.heads, func(a, b trustedHead) int { return cmp.Compare(a.Size, b.Size) })
	segmentStarts, err := listSegments(dir)
	for i, first := range segmentStarts {
		if err == nil && v.Finding == nil {
			err = v.verifySegment(first, i == len(segmentStarts)-1)
		}
	}
	if err == nil && v.Finding == nil && v.First > max(known.First, v.expiredCount) {
		v.setFinding(v.expiredCount, v.First, Removed, "the entries before %s are missing and were not deleted by retention", segmentName(v.First))
	}
	if err != nil || v.Finding != nil {
		return v.VerifyResult, err
	}
	v.checkHeads()
	v.Head = v.tree.head()
	if len(v.heads) > 0 && v.Finding == nil {
		last := v.heads[len(v.heads)-1]
		v.setFinding(v.Size, last.Size, Truncated,
			"the log had %d entries when its tree head was %s; the first %d are intact",
			last.Size, last.origin, v.verifiedSize)
	}
	return v.VerifyResult, nil
}

// A trustedHead is a tree head that the node has signed or reported, so the log must match it. The origin
// field, such as "reported to the masters", is quoted in findings.
type trustedHead struct {
	Head
	origin string
}

// A verifier hashes a log from its first segment to its last.
type verifier struct {
	VerifyResult
	dir          string
	started      bool          // a segment was found
	tree         tree          // Merkle tree of the entries so far
	heads        []trustedHead // trusted heads that remain to be checked, smallest first
	verifiedSize int64         // the last size at which the tree matched a trusted head
	expiredCount int64         // entries that the log records as deleted by retention
}

func (v *verifier) setFinding(entry, end int64, kind, evidence string, args ...any) {
	v.Finding = &Finding{entry, max(end, entry+1), kind, fmt.Sprintf(evidence, args...)}
}

// verifySegment verifies the segment whose first entry has the number first.
func (v *verifier) verifySegment(first int64, newest bool) error {
	path := filepath.Join(v.dir, segmentName(first))
	isTornTail := func(err error) bool {
		batchErr, ok := errors.AsType[*batchError](err)
		return ok && batchErr.torn && newest
	}
	s, err := openSegment(path)
	batchErr, isBatchErr := errors.AsType[*batchError](err)
	switch {
	case isTornTail(err), !v.started && !newest && errors.Is(err, fs.ErrNotExist): // still being written, or just deleted by retention
		return nil
	case isBatchErr:
		v.setFinding(first, 0, Edited, "%s: %s", path, batchErr.reason)
		return nil
	case err != nil:
		return err
	case !v.started:
		v.started, v.First, v.verifiedSize = true, first, first
		v.heads = slices.DeleteFunc(v.heads, func(h trustedHead) bool { return h.Size < first })
	case first > v.tree.size:
		v.setFinding(v.tree.size, first, Removed, "the entries before %s are missing", path)
		return nil
	case first < v.tree.size || !slices.Equal(v.tree.peaks, s.tree.peaks):
		v.setFinding(v.verifiedSize, first, Changed, "the header of %s does not match the preceding entries", path)
		return nil
	}
	v.tree = s.tree
	for v.Finding == nil {
		err := s.readBatch()
		if err == io.EOF || isTornTail(err) {
			return nil
		}
		v.verifyBatch(s)
		if err != nil && v.Finding == nil {
			v.setFinding(v.tree.size, 0, Edited, "%s: %v", path, err)
		}
	}
	return nil
}

// verifyBatch verifies the entries of one batch.
func (v *verifier) verifyBatch(s *segmentReader) {
	var e Entry
	for len(s.unreadBatch) > 0 && v.Finding == nil {
		h, number, err := s.readAndHashEntry(&e)
		if err != nil || number != v.tree.size {
			v.diagnose(s, number, err)
			return
		}
		v.checkHeads()
		v.tree.add(h, nil)
		if e.Action == actionExpired {
			v.expiredCount = max(v.expiredCount, int64(e.Rows))
		}
	}
}

// checkHeads compares the tree with the trusted heads of the same size.
func (v *verifier) checkHeads() {
	for ; len(v.heads) > 0 && v.heads[0].Size == v.tree.size && v.Finding == nil; v.heads = v.heads[1:] {
		if v.heads[0].Root != v.tree.root() {
			v.setFinding(v.verifiedSize, v.tree.size, Changed, "the entries do not match the tree head %s", v.heads[0].origin)
			return
		}
		v.verifiedSize = v.tree.size
		v.Checkpoints++
	}
}

// maxDisplacement is the farthest that an entry is assumed to have been moved: the capacity of a segment.
// If a fingerprint implies a larger distance, the entry is reported as edited instead of moved.
const maxDisplacement = 1 << 22

// diagnose classifies the tampering when the next entry is unreadable or was originally written under a
// different number.
func (v *verifier) diagnose(s *segmentReader, number int64, err error) {
	at := v.tree.size
	switch {
	case err != nil:
		v.setFinding(at, 0, Edited, "the entry is malformed")
	case number < at-maxDisplacement || number > at+maxDisplacement:
		v.setFinding(at, 0, Edited, "the entry does not match its fingerprint")
	case number < at || s.containsEntry(at):
		v.setFinding(at, 0, Reordered, "found entry %d in its place", number)
	default:
		v.setFinding(at, number, Removed, "found entry %d in its place", number)
	}
}

// containsEntry searches the rest of the segment for the entry originally written under number.
func (s *segmentReader) containsEntry(number int64) bool {
	var e Entry
	for {
		for len(s.unreadBatch) > 0 {
			_, n, err := s.readAndHashEntry(&e)
			if err != nil {
				return false
			}
			if n == number {
				return true
			}
		}
		_ = s.readBatch() // entries can be read after a checksum error
		if len(s.unreadBatch) == 0 {
			return false
		}
	}
}
