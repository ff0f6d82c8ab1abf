package store

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/boltfile"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// Scrub verifies part of the file, to find corruption before the data is needed. Each call is one step of
// a round, which covers the whole file. To start a round, pass nil as from; to continue it, pass the next
// that the previous call returned. next is nil when the round is complete. Each step uses a new snapshot,
// so steps may be any time apart and the file may be written or replaced between them.
//
// budget (at least 1) is the number of entries to check in this step. A read transaction stays open for
// about 1 µs per entry. A step that checks a digest covers at least one digest bucket and scans the
// territory's feed keys, at about 50 ns per record.
//
// A round checks the structure of all pages and the key sizes and value checksums in every bucket. In a
// base file it then checks that each digest bucket matches its records. Corruption is reported as a
// Finding and the scrub continues past it. After a Finding whose Bucket is "page", digests are skipped,
// because a file with a corrupt page is replaced instead of repaired. Index rows, move-out markers and
// similar rows have no checksum, and only Check compares them with the records. An error comes from ctx or
// the file system; next is then the position to resume from.
//
// Scrub reads through the operating system's page cache, so a bad sector under a cached page is found only
// after that page is evicted.
func (f *file) Scrub(ctx context.Context, from []byte, budget int) (next []byte, findings []Finding, err error) {
	if from == nil { // the round reads only the bbolt file
		_ = f.Checkpoint() // a failure is logged, and the older contents are still worth checking
	}
	t, err := f.begin(false)
	if err != nil {
		return from, nil, err
	}
	defer t.Rollback()
	s := &scrubStep{checker: checker{ctx: ctx, t: &t}, budget: max(budget, 1)}
	at := parseScrubPosition(from)
	for err == nil && s.budget > 0 && at.phase != scrubDone {
		at, err = s.runPhase(at)
	}
	if errors.Is(err, errStopCheck) { // too many findings; the rest of the file no longer matters
		at.phase = scrubDone
	}
	findings, err = s.finish(err)
	return at.append(nil), findings, err
}

// The phases of a round.
const (
	scrubEntries        byte = iota + 1
	scrubEntriesCorrupt      // like scrubEntries, but a corrupt page was found, so bbolt cannot safely read the file
	scrubDigests
	scrubDone
)

// A scrubPosition is where a step of Scrub begins.
type scrubPosition struct {
	phase byte
	path  [][]byte        // in the entry phases, names of nested buckets and a key; nil for the beginning
	sum   digestBucketKey // in scrubDigests, the first digest bucket that has not been checked
}

// append encodes the position as Scrub returns it. One byte holds the phase. In the entry phases, each
// element of path follows, prefixed with its 2-byte length. In scrubDigests, the territory (4 bytes) and
// digest bucket (1 byte) follow.
func (p scrubPosition) append(dst []byte) []byte {
	if p.phase == scrubDone {
		return nil
	}
	dst = append(dst, p.phase)
	if p.phase == scrubDigests {
		return append(dst, p.sum.bytes()...)
	}
	for _, name := range p.path {
		dst = append(binary.BigEndian.AppendUint16(dst, uint16(len(name))), name...)
	}
	return dst
}

// parseScrubPosition decodes the output of append. Invalid input gives the start of a round.
func parseScrubPosition(b []byte) scrubPosition {
	start := scrubPosition{phase: scrubEntries}
	switch {
	case len(b) == 6 && b[0] == scrubDigests:
		return scrubPosition{phase: scrubDigests, sum: digestBucketKey{territoryAt(b[1:]), b[5]}}
	case len(b) == 0 || b[0] != scrubEntries && b[0] != scrubEntriesCorrupt:
		return start
	}
	p := scrubPosition{phase: b[0]}
	for b = b[1:]; len(b) >= 2; {
		n := int(binary.BigEndian.Uint16(b))
		if b = b[2:]; n > len(b) {
			return start
		}
		p.path, b = append(p.path, b[:n]), b[n:]
	}
	return p
}

// A scrubStep holds the state of one call of Scrub.
type scrubStep struct {
	checker
	budget int // entries left to check in this step
}

// runPhase continues the phase of the position at and returns the next position. On error it returns at.
func (s *scrubStep) runPhase(at scrubPosition) (scrubPosition, error) {
	if at.phase == scrubDigests {
		return s.checkDigests(at)
	}
	return s.checkEntries(at)
}

// errBudgetExhausted ends a page walk because the step's budget is used up.
var errBudgetExhausted = errors.New("pause")

// checkEntries checks pages and entries, starting at the position.
func (s *scrubStep) checkEntries(at scrubPosition) (scrubPosition, error) {
	var top string
	var rule *bucketRule // the validation rule for the top-level bucket named top
	var key []byte
	next := at
	w := boltfile.Visitor{From: at.path}
	w.Visit = func(path [][]byte, k, v []byte) error {
		if s.budget == 0 {
			next.path = clonePath(path, k)
			return errBudgetExhausted
		}
		s.budget--
		if len(path) == 0 { // bbolt allows only buckets at the top level
			return s.reportf(bucketFormat, fmt.Sprintf("%x", k), "the key is outside any bucket")
		}
		if string(path[0]) != top {
			top, rule = string(path[0]), bucketRuleOf(s.t.f.kind, path[0])
		}
		if isPacked(top) {
			if err := rule.checkBlock(k, v); err != nil {
				return s.reportf(bucket{name: top}, fmt.Sprintf("%x", k), "%v", err)
			}
			return s.ctx.Err()
		}
		if rule == nil {
			return s.ctx.Err()
		}
		key = key[:0]
		for _, name := range path[1:] {
			key = append(key, name...)
		}
		key = append(key, k...)
		if err := rule.check(key, v); err != nil && !s.t.kv.IsSuperseded(path, k) { // it may have been repaired during the round
			return s.reportEntry(rule, key, err)
		}
		return s.ctx.Err()
	}
	w.OnCorrupt = func(path [][]byte, keys boltfile.KeyRange, err error) error {
		next.phase = scrubEntriesCorrupt
		return s.reportCorruptSubtree(path, keys, err)
	}
	switch err := s.t.kv.Walk(w); {
	case errors.Is(err, errBudgetExhausted):
		return next, nil
	case err != nil:
		return at, err
	case s.t.f.kind == baseFile && next.phase == scrubEntries:
		return scrubPosition{phase: scrubDigests}, nil
	}
	return scrubPosition{phase: scrubDone}, nil
}

func clonePath(path [][]byte, key []byte) [][]byte {
	var out [][]byte
	for _, name := range append(slices.Clip(path), key) {
		out = append(out, bytes.Clone(name))
	}
	return out
}

func (s *scrubStep) reportEntry(r *bucketRule, k []byte, err error) error {
	if len(k) == recordKeySize && r.keySize == recordKeySize && r.bucket != bucketRefused { // a refused record does not exist
		return s.reportRecordf(0, r.bucket, recordKeyAt(k), "%v", err)
	}
	return s.reportf(r.bucket, fmt.Sprintf("%x", k), "%v", err)
}

// reportCorruptSubtree reports a part of the tree that cannot be walked.
func (s *scrubStep) reportCorruptSubtree(path [][]byte, keys boltfile.KeyRange, err error) error {
	item := fmt.Sprintf("from key %x", keys.Lo)
	for i := len(path) - 1; i > 0; i-- {
		item = fmt.Sprintf("%x %s", path[i], item)
	}
	if len(path) > 0 {
		item = string(path[0]) + " " + item
	}
	return s.report(Finding{Bucket: "page", Item: item, Detail: err.Error()})
}

// checkDigests checks as many digest buckets as the budget allows, in the first territory at or after the
// position.
func (s *scrubStep) checkDigests(at scrubPosition) (scrubPosition, error) {
	next := scrubPosition{phase: scrubDone}
	err := s.t.f.kv.RecoverCorruption(func() error {
		tx := &Tx{transaction: *s.t, rows: rowTable{t: s.t}, sums: sumTable{t: s.t}} // skip loading the schema, which may be corrupt
		t, ok := tx.firstTerritory(at.sum.territory)
		if !ok {
			return nil
		}
		from := 0
		if t == at.sum.territory {
			from = int(at.sum.bucket)
		}
		to := min(from+max(1, s.budget/int(tx.sums.recordsPerBucket(t)+1)), DigestBuckets)
		next = digestPosition(t, to)
		return s.checkSums(tx, t, from, to)
	})
	if crm.CodeOf(err) == crm.CodeCorrupt {
		err = s.report(Finding{Bucket: "page", Item: fmt.Sprintf("digest of territory %d", at.sum.territory), Detail: err.Error()})
	}
	if err != nil {
		return at, err
	}
	return next, nil
}

// digestPosition returns the position of the given digest bucket in territory t, or the start of the next
// territory if t has no such bucket.
func digestPosition(t crm.TerritoryID, digestBucket int) scrubPosition {
	switch {
	case digestBucket < DigestBuckets:
		return scrubPosition{phase: scrubDigests, sum: digestBucketKey{t, byte(digestBucket)}}
	case t < math.MaxUint32:
		return scrubPosition{phase: scrubDigests, sum: digestBucketKey{t + 1, 0}}
	}
	return scrubPosition{phase: scrubDone}
}

// firstTerritory returns the first territory >= t that has live records or a digest.
func (tx *Tx) firstTerritory(t crm.TerritoryID) (crm.TerritoryID, bool) {
	var first []byte
	for _, b := range []bucket{bucketFeed, bucketDigest} {
		k, _ := tx.topBucket(b).Seek(appendTerritory(nil, t), nil)
		if len(k) >= 4 && (first == nil || bytes.Compare(k[:4], first) < 0) {
			first = k[:4]
		}
	}
	if first == nil {
		return 0, false
	}
	return territoryAt(first), true
}

// checkSums compares the digest buckets [from, to) of t with the records listed in its feed.
func (s *scrubStep) checkSums(tx *Tx, t crm.TerritoryID, from, to int) error {
	var sums [DigestBuckets]Bucket
	walked := 0
	for k, err := range tx.feedRecords(t) {
		if err != nil {
			return err
		}
		if walked++; walked%1024 == 0 && s.ctx.Err() != nil {
			return s.ctx.Err()
		}
		b := int(k.digestBucket())
		if b < from || b >= to {
			continue
		}
		s.budget--
		v := tx.liveValue(k)
		if len(v) < checksum.Size {
			if err := s.reportRecordf(t, bucketFeed, k, "the feed row has no live record"); err != nil {
				return err
			}
			continue
		}
		sums[b].add(recordHash(k, v[checksum.Size:]))
	}
	s.budget -= 1 + walked/16
	for b := from; b < to; b++ {
		at := digestBucketKey{t, byte(b)}
		if stored, err := tx.sums.stored(at); err != nil || sums[b] != stored {
			if err := s.reportSumMismatch(at); err != nil {
				return err
			}
		}
	}
	return s.ctx.Err()
}
