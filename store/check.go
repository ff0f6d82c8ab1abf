package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/boltfile"
)

// A Finding is a problem found by Check or Scrub.
type Finding struct {
	Bucket string // a bucket name from docs/internals/storage-format.md, or "page"
	Item   string // the affected record, key or territory
	Detail string // description of the problem

	Record RecordKey // the affected record; zero if there are none or several

	// Territory and DigestBucket identify the digest bucket to repair by calling Tx.DropBucket and putting its
	// records again. Territory is 0 if there is none or it is unknown.
	Territory    crm.TerritoryID
	DigestBucket byte
}

func (f Finding) String() string { return fmt.Sprintf("%s: %s: %s", f.Bucket, f.Item, f.Detail) }

// maxFindings limits the findings of one check. A file with that many is replaced, not repaired.
const maxFindings = 1000

var errStopCheck = errors.New("stop checking")

// A checker collects findings about one transaction.
type checker struct {
	ctx      context.Context
	t        *transaction
	findings []Finding
}

func (c *checker) reportf(b bucket, item, format string, args ...any) error {
	return c.report(Finding{Bucket: string(b.topLevelName()), Item: item, Detail: fmt.Sprintf(format, args...)})
}

// reportRecordf reports a problem with a live record of territory t.
func (c *checker) reportRecordf(t crm.TerritoryID, b bucket, k RecordKey, format string, args ...any) error {
	return c.report(Finding{string(b.topLevelName()), k.String(), fmt.Sprintf(format, args...), k, t, k.digestBucket()})
}

func (c *checker) report(f Finding) error {
	c.findings = append(c.findings, f)
	if len(c.findings) >= maxFindings {
		return errStopCheck
	}
	return c.ctx.Err()
}

// finish converts the error that ended a check into its result. Corruption becomes a finding, while a
// context error is returned.
func (c *checker) finish(err error) ([]Finding, error) {
	if crm.CodeOf(err) == crm.CodeCorrupt {
		c.findings = append(c.findings, Finding{Bucket: "page", Item: c.t.f.Path(), Detail: err.Error()})
		err = nil
	}
	if errors.Is(err, errStopCheck) {
		err = nil
	}
	if err == nil && c.t.f.kind == baseFile {
		err = c.fillTerritories()
	}
	return c.findings, err
}

// fillTerritories fills in the territory and digest bucket of findings about unreadable live records. If
// there are any, it scans all feed rows once.
func (c *checker) fillTerritories() error {
	unlocated := map[RecordKey][]*Finding{}
	for i := range c.findings {
		if f := &c.findings[i]; f.Bucket == string(bucketLive.topLevelName()) && f.Territory == 0 && f.Record != (RecordKey{}) {
			unlocated[f.Record] = append(unlocated[f.Record], f)
		}
	}
	if len(unlocated) == 0 {
		return nil
	}
	w := boltfile.Visitor{From: [][]byte{bucketFeed.topLevelName()}}
	w.OnCorrupt = func([][]byte, boltfile.KeyRange, error) error { return nil } // already reported as a separate finding
	w.Visit = func(path [][]byte, key, _ []byte) error {
		if string(path[0]) != string(w.From[0]) {
			return errStopCheck
		}
		if len(key) == feedKeySize {
			k := recordKeyAt(key)
			for _, f := range unlocated[k] {
				f.Territory, f.DigestBucket = territoryAt(key), k.digestBucket()
			}
		}
		return c.ctx.Err()
	}
	if err := c.t.kv.Walk(w); !errors.Is(err, errStopCheck) {
		return err
	}
	return nil
}

// forEachEntry calls fn for every key of a top-level bucket. If size is not 0, a key of any other length
// is reported as a finding and not passed to fn.
func (c *checker) forEachEntry(b bucket, size int, fn func(k, v []byte) error) error {
	cur := c.t.topBucket(b).Cursor()
	for k, v := cur.First(); k != nil; k, v = cur.Next() {
		if err := c.ctx.Err(); err != nil {
			return err
		}
		if size != 0 && len(k) != size {
			if err := c.reportf(b, fmt.Sprintf("%x", k), "the key has %d bytes, not %d", len(k), size); err != nil {
				return err
			}
			continue
		}
		if err := fn(k, v); err != nil {
			return err
		}
	}
	return nil
}

// checkValues checks every entry of the buckets against the key size and value format of its bucket.
func (c *checker) checkValues(buckets ...bucket) error {
	var errs error
	for _, b := range buckets {
		r := bucketRuleOf(c.t.f.kind, b.topLevelName())
		errs = errors.Join(errs, c.forEachEntry(b, r.keySize, func(k, v []byte) error {
			if err := r.check(k, v); err != nil {
				return c.reportf(b, fmt.Sprintf("%x", k), "%v", err)
			}
			return nil
		}))
	}
	return errs
}

func (c *checker) hasKey(b bucket, key []byte) bool {
	return c.t.topBucket(b).Has(key)
}

// checkRows checks that the file has every derived row that the records require, and no others.
func (c *checker) checkRows(t *rowTable, s *crm.Schema, records func(func(*crm.Record) error) error) error {
	wantRows := 0
	err := records(func(r *crm.Record) error {
		for _, row := range rowsOf(s.EntityByID(r.Entity), r) {
			wantRows++
			if !t.has(r.Entity, row) {
				if err := c.reportMissingRow(r, row); err != nil {
					return err
				}
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	gotRows, err := c.countRows()
	if err == nil && gotRows != wantRows {
		err = c.reportf(bucketIndex, "all rows", "found %d rows, expected %d", gotRows, wantRows)
	}
	return err
}

func (c *checker) reportMissingRow(r *crm.Record, row row) error {
	t := r.Territory
	if r.Deleted || c.t.f.kind != baseFile {
		t = 0
	}
	return c.reportRecordf(t, row.space.bucket(), RecordKey{r.Entity, r.ID}, "row %x of index %d is missing", row.key, row.index)
}

func (c *checker) countRows() (int, error) {
	n := 0
	count := func(_, _ []byte) error { n++; return c.ctx.Err() }
	for _, b := range []bucket{bucketRoots, bucketTombstoneLinks, bucketWords} {
		if err := c.t.topBucket(b).ForEach(count); err != nil {
			return n, err
		}
	}
	indexes := c.t.topBucket(bucketIndex)
	err := indexes.ForEachBucket(func(k []byte) error { return indexes.Bucket(k).ForEach(count) })
	return n, err
}
