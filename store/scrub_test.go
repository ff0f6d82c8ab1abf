package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
	"github.com/tradepost-crm/tradepost/store/internal/kv"
)

// scrubRound runs a full round of Scrub with the given budget and returns the findings and the number of
// steps.
func scrubRound(t testing.TB, f *file, budget int) (all []Finding, steps int) {
	t.Helper()
	var from []byte
	for {
		next, findings, err := f.Scrub(t.Context(), from, budget)
		if err != nil {
			t.Fatalf("Scrub from %x: %v", from, err)
		}
		steps, all = steps+1, append(all, findings...)
		if next == nil {
			return all, steps
		}
		if slices.Equal(next, from) {
			t.Fatalf("Scrub made no progress at %x", from)
		}
		from = next
	}
}

// populatedBase returns a base with records, tombstones and markers in three territories, plus one of each
// other kind of entry.
func populatedBase(t *testing.T) *DB {
	t.Helper()
	populated.once.Do(func() {
		view(t, buildPopulatedBase(t), func(tx *Tx) error { _, err := tx.WriteTo(&populated.image); return err })
	})
	if populated.image.Len() == 0 {
		t.Fatal("an earlier test failed to build the file")
	}
	path := filepath.Join(t.TempDir(), "base.db")
	if err := os.WriteFile(path, populated.image.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return openBaseAt(t, path)
}

// populated holds the file that populatedBase copies, because building it takes 300 commits.
var populated struct {
	once  sync.Once
	image bytes.Buffer
}

func buildPopulatedBase(t *testing.T) *DB {
	db := openBaseWithSchema(t)
	rnd := rand.New(rand.NewPCG(1, 7))
	for rev := crm.Rev(2); rev < 300; rev++ {
		put(t, db, randomRecord(rnd, rev, 100))
	}
	update(t, db, func(tx *Tx) error {
		return errors.Join(
			tx.SetRev(300),
			tx.SetMeta("applied", []byte{1}),
			tx.SetRefused(crm.RecordRef{Entity: entityAccount, ID: recordID(8)}, recordID(9)),
			tx.SetNode(NodeState{Node: 3}),
			tx.PutOutcome(crm.Outcome{Node: 3, Seq: 8, Rev: 6, Kind: crm.Parked, Code: crm.CodeTransition}),
			tx.Stage([]byte{1}, []byte("staged")),
			stageForLoad(tx),
		)
	})
	return db
}

func populatedJournal(t *testing.T, db *DB) *Journal {
	j := openJournal(t)
	view(t, db, func(tx *Tx) error {
		updateJournal(t, j, goldenJournal(tx.Schema()))
		return nil
	})
	return j
}

// TestScrubOfIntactFiles checks that Scrub finds nothing with any budget, leaves no transaction open, and
// takes more steps with smaller budgets.
func TestScrubOfIntactFiles(t *testing.T) {
	db := populatedBase(t)
	j := populatedJournal(t, db)
	for _, f := range []*file{db.file, j.file} {
		last := 0
		for _, budget := range []int{1 << 20, 100, 7, 1, 0} {
			findings, steps := scrubRound(t, f, budget)
			if len(findings) > 0 {
				t.Errorf("budget %d: %v", budget, findings)
			}
			if steps < last || budget == 1 && steps < 10 {
				t.Errorf("%s: %d steps with a budget of %d, %d with a larger one", f.kind, steps, budget, last)
			}
			last = steps
			if n := f.Stats().OpenReads; n != 0 {
				t.Errorf("%d transactions are open after a round", n)
			}
		}
	}
}

// TestScrubWhileWritten changes and compacts the file between steps and checks that there are no false
// positives.
func TestScrubWhileWritten(t *testing.T) {
	db, m := populatedBase(t), newModel()
	m.rev = 300
	rnd := rand.New(rand.NewPCG(1, 8))
	var from []byte
	for range 400 {
		next, findings, err := db.Scrub(t.Context(), from, 1+rnd.IntN(40))
		if err != nil || len(findings) > 0 {
			t.Fatalf("Scrub from %x: %v, %v", from, findings, err)
		}
		from = next
		m.rev++
		put(t, db, randomRecord(rnd, m.rev, 100))
		if rnd.IntN(50) == 0 {
			if err := db.Compact(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// checksummedValues returns a reference to every value in the file that has a checksum.
func checksummedValues(t *testing.T, f *file) (out []valueRef) {
	t.Helper()
	checkpoint(t, f)
	tx, err := f.begin(false)
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback()
	for _, r := range bucketRules[f.kind] {
		if !r.checksummed {
			continue
		}
		top := tx.topBucket(r.bucket)
		at := func(b *kv.Table, nested []byte) {
			_ = b.ForEach(func(k, v []byte) error {
				if v != nil {
					out = append(out, valueRef{r.bucket, nested, slices.Clone(k)})
				}
				return nil
			})
		}
		at(top, nil)
		_ = top.ForEachBucket(func(name []byte) error { at(top.Bucket(name), slices.Clone(name)); return nil })
	}
	return out
}

// checkpoint moves everything to bbolt, so that a test can read it there.
func checkpoint(t testing.TB, f *file) {
	t.Helper()
	if err := f.Checkpoint(); err != nil {
		t.Fatal(err)
	}
}

// A valueRef locates a stored value to corrupt.
type valueRef struct {
	bucket      bucket
	nested, key []byte
}

// flip flips the last bit of the value. A second call restores it.
func (s valueRef) flip(t *testing.T, f *file) {
	t.Helper()
	tx, err := f.begin(true)
	if err != nil {
		t.Fatal(err)
	}
	b := tx.topBucket(s.bucket)
	if s.nested != nil {
		b = b.Bucket(s.nested)
	}
	v := slices.Clone(b.Get(s.key))
	v[len(v)-1] ^= 1
	if err := errors.Join(b.Put(s.key, v), tx.commit()); err != nil {
		t.Fatal(err)
	}
}

// TestScrubFindsEachValue corrupts each checksummed value in turn. The finding must identify the value
// and, for a live record, its territory and digest bucket.
func TestScrubFindsEachValue(t *testing.T) {
	db := populatedBase(t)
	j := populatedJournal(t, db)
	key := &crm.IdempotencyEntry{Expires: 1}
	appendUpdates(t, db, account(1, 16, 2, "Acme"), 3, 4)
	baseErr := db.Update(func(tx *Tx) error { return tx.PutIdempotencyEntry(key) })
	journalErr := j.Update(func(tx *JournalTx) error { return tx.PutIdempotencyEntry(key) })
	if err := errors.Join(baseErr, journalErr); err != nil {
		t.Fatal(err)
	}
	for _, f := range []*file{db.file, j.file} {
		all := checksummedValues(t, f)
		seen := map[string]int{}
		for _, s := range all {
			if name := s.bucket.name; seen[name] > 5 {
				continue
			}
			seen[s.bucket.name]++
			s.flip(t, f)
			findings, _ := scrubRound(t, f, 50)
			s.flip(t, f)
			if !slices.ContainsFunc(findings, func(found Finding) bool { return s.identifiedBy(t, db, found) }) {
				t.Errorf("%s %x: findings %v", s.bucket.name, s.key, findings)
			}
			if count := len(findings); count > 1 && (s.bucket != bucketLive || count > 2) {
				t.Errorf("%s %x: too many findings: %v", s.bucket.name, s.key, findings)
			}
		}
		for _, r := range bucketRules[f.kind] {
			if r.checksummed && seen[r.bucket.name] == 0 {
				t.Errorf("the fixture has no %s", r.bucket.name)
			}
		}
	}
}

// identifiedBy reports whether the finding fully identifies the value.
func (s valueRef) identifiedBy(t *testing.T, db *DB, f Finding) bool {
	if f.Bucket != string(s.bucket.topLevelName()) || f.Item == "" || f.Detail == "" {
		return false
	}
	switch s.bucket {
	case bucketLive:
		k := recordKeyAt(slices.Concat(s.nested, s.key))
		view(t, db, func(tx *Tx) error {
			r, err := tx.Record(k.Entity, k.ID)
			if err != nil || f.Territory != r.Territory || f.DigestBucket != tx.BucketOf(k.ID) {
				t.Errorf("%s of territory %d: finding %+v, %v", k, r.Territory, f, err)
			}
			return nil
		})
		return f.Record == k
	case bucketDead, bucketOverlay:
		return f.Record == recordKeyAt(s.key) && f.Territory == 0
	}
	return f.Record == RecordKey{} && f.Territory == 0
}

// TestScrubComparesDigests checks that Scrub detects each kind of mismatch between a digest and its
// records.
func TestScrubComparesDigests(t *testing.T) {
	a := account(1, 16, 2, "Häusler")
	k := RecordKey{a.Entity, a.ID}
	at := digestBucketKey{16, k.digestBucket()}
	for name, corrupt := range map[string]func(*Tx) error{
		"sum":       func(tx *Tx) error { return tx.put(bucketDigest, at.bytes(), Bucket{Count: 1}.Append(nil)) },
		"no sum":    func(tx *Tx) error { return tx.delete(bucketDigest, at.bytes()) },
		"short sum": func(tx *Tx) error { return tx.put(bucketDigest, at.bytes(), []byte("short")) },
		"no record": func(tx *Tx) error { return tx.liveBucket(k.Entity).Delete(k.ID[:]) },
		"no row":    func(tx *Tx) error { return tx.delete(bucketFeed, feedKey(16, 2, k)) },
		"two rows":  func(tx *Tx) error { return tx.put(bucketFeed, feedKey(16, 1, k), nil) },
		"other record": func(tx *Tx) error {
			other := account(1, 16, 2, "Mayer")
			return tx.liveBucket(k.Entity).Put(k.ID[:], checksum.Fill(k.bytes(), crm.AppendRecord(make([]byte, checksum.Size), other)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			db := openBaseWithSchema(t)
			put(t, db, a, deal(2, a, 2, "D", 1), account(3, 17, 2, "Other"))
			update(t, db, corrupt)
			for _, budget := range []int{1, 1000} {
				findings, _ := scrubRound(t, db.file, budget)
				if !slices.ContainsFunc(findings, func(f Finding) bool { return f.Territory == 16 && f.DigestBucket == at.bucket }) {
					t.Errorf("findings: %v", findings)
				}
				if slices.ContainsFunc(findings, func(f Finding) bool { return f.Territory == 17 || f.Territory == 16 && f.DigestBucket != at.bucket }) {
					t.Errorf("got findings for intact buckets: %v", findings)
				}
			}
		})
	}
}

// TestScrubOfCorruptPages flips bits in the pages of an open file, as a failing disk would. The round must
// finish, and if it finds nothing, all records and feeds must be unchanged.
func TestScrubOfCorruptPages(t *testing.T) {
	db := populatedBase(t)
	if err := db.Compact(); err != nil {
		t.Fatal(err)
	}
	want := dumpRecords(t, db)
	rnd := rand.New(rand.NewPCG(1, 9))
	found, pages, used := 0, 0, int64(0)
	view(t, db, func(tx *Tx) error { used = tx.Size(); return nil })
	for range rounds(300) {
		at := 2*page + rnd.Int64N(used-2*page)
		if rnd.IntN(2) == 0 { // the start of a page, which holds its structure
			at = at/page*page + rnd.Int64N(64)
		}
		bit := rnd.IntN(8)
		flipBit(t, db.Path(), at, bit)
		findings, _ := scrubRound(t, db.file, 500)
		if len(findings) > 0 {
			found++
		} else if got := dumpRecords(t, db); got != want {
			t.Errorf("a flip at %d went unnoticed", at)
		}
		if slices.ContainsFunc(findings, func(f Finding) bool { return f.Bucket == "page" }) {
			pages++
		}
		flipBit(t, db.Path(), at, bit)
	}
	if found < rounds(100) || pages < rounds(50) {
		t.Errorf("detected %d of %d bit flips, %d as page corruption; want at least %d and %d",
			found, rounds(300), pages, rounds(100), rounds(50))
	}
}

// dumpRecords returns all records and tombstones, and the feed rows of live records, as text.
func dumpRecords(t *testing.T, db *DB) string {
	t.Helper()
	var b strings.Builder
	view(t, db, func(tx *Tx) error {
		for _, e := range tx.entities() {
			for r, err := range tx.scanWithTombstones(e) {
				if err != nil {
					return err
				}
				fmt.Fprintf(&b, "%d %s %x\n", e, r.ID, crm.AppendRecord(nil, r))
			}
		}
		for territory := range tx.Territories() {
			for k, err := range tx.feedRecords(territory) {
				if err != nil {
					return err
				}
				fmt.Fprintln(&b, territory, k)
			}
		}
		return nil
	})
	return b.String()
}

// TestScrubContinuesPastCorruptPage corrupts one whole page and checks that later pages are still
// scrubbed.
func TestScrubContinuesPastCorruptPage(t *testing.T) {
	db := openBaseWithSchema(t)
	var all []*crm.Record
	for n := range 2000 {
		all = append(all, account(n, 16, 2, fmt.Sprintf("Account %d", n)))
	}
	put(t, db, all...)
	last := RecordKey{entityAccount, recordID(1999)}
	update(t, db, func(tx *Tx) error { return tx.liveBucket(last.Entity).Put(last.ID[:], []byte("damaged")) })
	leaf := leafOf(t, db, RecordKey{entityAccount, recordID(1000)})
	w, err := os.OpenFile(db.Path(), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if _, err := w.WriteAt(make([]byte, page), leaf); err != nil {
		t.Fatal(err)
	}
	for _, budget := range []int{10, 1 << 20} {
		findings, _ := scrubRound(t, db.file, budget)
		pageFinding := slices.IndexFunc(findings, func(f Finding) bool { return f.Bucket == "page" })
		recordFinding := slices.IndexFunc(findings, func(f Finding) bool { return f.Bucket == "live" && f.Record == last })
		if pageFinding < 0 || recordFinding < pageFinding {
			t.Errorf("findings: %v", findings)
		}
	}
	if err := db.Update(func(tx *Tx) error { return tx.Put(account(1999, 16, 3, "Repaired")) }); crm.CodeOf(err) != crm.CodeCorrupt {
		t.Errorf("Put over a corrupt record in a file with a corrupt page = %v, want code corrupt", err)
	}
}

// leafOf returns the file offset of the page that holds the record.
func leafOf(t *testing.T, db *DB, k RecordKey) (at int64) {
	t.Helper()
	b, err := os.ReadFile(db.Path())
	if err != nil {
		t.Fatal(err)
	}
	view(t, db, func(tx *Tx) error {
		v := tx.liveValue(k)
		if n := bytes.Count(b, v); n != 1 {
			t.Fatalf("the file has %d copies of %s, want 1", n, k)
		}
		at = int64(bytes.Index(b, v)) / page * page
		return nil
	})
	return at
}

func TestScrubEndsWithItsContext(t *testing.T) {
	db := populatedBase(t)
	ctx, cancel := context.WithCancel(t.Context())
	from, _, err := db.Scrub(ctx, nil, 10)
	if err != nil {
		t.Fatal(err)
	}
	cancel()
	if next, _, err := db.Scrub(ctx, from, 10); !errors.Is(err, context.Canceled) || !slices.Equal(next, from) {
		t.Errorf("Scrub = %x, %v, want %x", next, err, from)
	}
	db.Close()
	if next, _, err := db.Scrub(t.Context(), from, 10); crm.CodeOf(err) != crm.CodeUnavailable || !slices.Equal(next, from) {
		t.Errorf("Scrub of a closed file = %x, %v", next, err)
	}
}

// FuzzPosition checks that arbitrary Scrub positions parse and round-trip.
func FuzzPosition(f *testing.F) {
	f.Add([]byte(nil))
	f.Add([]byte{scrubEntries, 0, 4, 'l', 'i', 'v', 'e', 0, 2, 0, 16})
	f.Add([]byte{scrubDigests, 0, 0, 0, 16, 7})
	f.Fuzz(func(t *testing.T, b []byte) {
		p := parseScrubPosition(b)
		reparsed := parseScrubPosition(p.append(nil))
		if reparsed.phase != p.phase || reparsed.sum != p.sum || !slices.EqualFunc(reparsed.path, p.path, slices.Equal) {
			t.Errorf("%x parses to %+v, but to %+v after a round trip", b, p, reparsed)
		}
	})
}

func TestCheckBlock(t *testing.T) {
	const block = "\x01a\x01x\x01b\x01y"
	rule := bucketRuleOf(journalFile, bucketWords.topLevelName())
	if err := rule.checkBlock([]byte("b"), []byte(block)); err != nil {
		t.Error(err)
	}
	for name, damaged := range map[string]string{
		"empty":          "",
		"truncated":      block[:7],
		"out of order":   "\x01c\x01x\x01b\x01y",
		"other last key": "\x01a\x01x\x01c\x01y",
		"invalid row":    "\x01a\x00\x01b\x01y",
	} {
		if rule.checkBlock([]byte("b"), []byte(damaged)) == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
