package store

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

func runCheck(t *testing.T, db *DB) (out []Finding) {
	t.Helper()
	view(t, db, func(tx *Tx) (err error) { out, err = tx.Check(t.Context()); return err })
	return out
}

// corruptStoredRecord flips a bit of the stored record.
func corruptStoredRecord(t *testing.T, db *DB, r *crm.Record) {
	t.Helper()
	if r.Deleted {
		valueRef{bucketDead, nil, RecordKey{r.Entity, r.ID}.bytes()}.flip(t, db.file)
		return
	}
	valueRef{bucketLive, entityKey(r.Entity), r.ID[:]}.flip(t, db.file)
}

func digestOf(t *testing.T, db *DB, territory crm.TerritoryID) (d Digest) {
	t.Helper()
	view(t, db, func(tx *Tx) (err error) { d, err = tx.Digest(territory); return err })
	return d
}

// TestPutAndDropOverCorruptRecord replaces or drops an unreadable record or tombstone in each possible
// way. Nothing of it may remain, and the statistics must count it as discarded.
func TestPutAndDropOverCorruptRecord(t *testing.T) {
	a := account(1, 16, 2, "Häusler")
	live := deal(4, a, 3, "Lost", -150)
	dead := live.Clone()
	dead.Deleted = true
	moved := deal(4, account(2, 17, 2, "Other"), 4, "Found", 20)
	movedDeleted := moved.Clone()
	movedDeleted.Deleted = true
	for _, old := range []*crm.Record{live, dead} {
		for name, next := range map[string]*crm.Record{"same": live, "moved": moved, "moved and deleted": movedDeleted, "dropped": nil} {
			t.Run(fmt.Sprintf("deleted %v %s", old.Deleted, name), func(t *testing.T) {
				db, want := openBaseWithSchema(t), openBaseWithSchema(t)
				put(t, db, a, deal(5, a, 3, "Beside", 1), old)
				put(t, want, a, deal(5, a, 3, "Beside", 1), old)
				corruptStoredRecord(t, db, old)
				change := func(tx *Tx) error {
					if next != nil {
						return tx.Put(next)
					}
					ok, err := tx.Drop(old.Entity, old.ID)
					if !ok {
						t.Error("Drop = false, want true")
					}
					return err
				}
				update(t, db, change)
				update(t, want, change)
				checkBase(t, db)
				if got, want := rawDump(t, db.file), rawDump(t, want.file); got != want {
					t.Errorf("file after replacing a corrupt record:\n%s\nwant\n%s", got, want)
				}
				if n := db.Stats().Lost; n != 1 {
					t.Errorf("%d records are counted as lost", n)
				}
			})
		}
	}
}

// TestReadsNameTheCorruptRecord checks that every read path identifies the corrupt record, so that only
// that record needs to be fetched again.
func TestReadsNameTheCorruptRecord(t *testing.T) {
	db := openBaseWithSchema(t)
	a := putDeals(t, db, 10)
	corruptStoredRecord(t, db, deal(105, a, 2, "Deal 5", 5))
	e := schemaOf(t, db).EntityByID(entityDeal)
	reads := map[string]func(*Reader) error{
		"record": func(r *Reader) error { _, err := r.Record(entityDeal, recordID(105)); return err },
		"scan": func(r *Reader) error {
			for _, err := range r.Scan(e) {
				if err != nil {
					return err
				}
			}
			return nil
		},
		"report": func(r *Reader) error {
			def, err := parseReport(r.Schema(), 0)
			if err != nil {
				return err
			}
			_, err = NewColumns(0).Run(t.Context(), r, def)
			return err
		},
	}
	for _, f := range e.Fields {
		if f.ID >= crm.FirstField && f.Kind != crm.Choices {
			reads["list by "+f.Name] = func(r *Reader) error {
				_, err := r.List(query.List{Entity: e, Sort: []query.Key{{Field: f}}, Limit: 100})
				return err
			}
		}
	}
	for name, read := range reads {
		err := db.View(func(tx *Tx) error {
			r, err := NewReader(tx, nil)
			if err != nil {
				return err
			}
			return read(r)
		})
		d, ok := errors.AsType[*CorruptRecordError](err)
		if !ok || d.Record != (RecordKey{entityDeal, recordID(105)}) || crm.CodeOf(err) != crm.CodeCorrupt {
			t.Errorf("%s: got %v, want a CorruptRecordError for deal 105", name, err)
		}
	}
}

// TestPutOverTwoCorruptRecords repairs two records of one digest bucket in turn.
func TestPutOverTwoCorruptRecords(t *testing.T) {
	db := openBaseWithSchema(t)
	a, b := account(1, 16, 2, "A"), account(257, 16, 3, "B")
	if a.ID[15] != b.ID[15] {
		t.Fatal("the fixture's records are in different digest buckets")
	}
	put(t, db, a, b)
	want := digestOf(t, db, 16)
	corruptStoredRecord(t, db, a)
	corruptStoredRecord(t, db, b)
	put(t, db, a)
	if len(runCheck(t, db)) == 0 {
		t.Error("Check missed the remaining corrupt record")
	}
	put(t, db, b)
	checkBase(t, db)
	if digestOf(t, db, 16) != want {
		t.Error("the digest differs after the repair")
	}
}

func TestOverlayOverCorruptRecord(t *testing.T) {
	db := openBaseWithSchema(t)
	j := populatedJournal(t, db)
	k := RecordKey{entityAccount, recordID(1)}
	view(t, db, func(tx *Tx) error {
		for _, change := range []func(*JournalTx) error{
			func(j *JournalTx) error { return j.PutOverlay(tx.Schema(), account(1, 16, crm.Pending, "Mayer")) },
			func(j *JournalTx) error { return j.DropOverlay(tx.Schema(), k.Entity, k.ID) },
		} {
			valueRef{bucketOverlay, nil, k.bytes()}.flip(t, j.file)
			updateJournal(t, j, change)
			checkJournal(t, db, j)
		}
		return nil
	})
	if n := j.Stats().Lost; n != 2 {
		t.Errorf("%d records are counted as lost", n)
	}
}

// liveRecords returns all live records of a file.
func liveRecords(t *testing.T, db *DB) map[RecordKey]*crm.Record {
	t.Helper()
	out := map[RecordKey]*crm.Record{}
	view(t, db, func(tx *Tx) error {
		for _, e := range tx.entities() {
			for r, err := range tx.Scan(e) {
				if err != nil {
					return err
				}
				out[RecordKey{r.Entity, r.ID}] = r.Clone()
			}
		}
		return nil
	})
	return out
}

func TestBucketRecords(t *testing.T) {
	db := populatedBase(t)
	want := map[digestBucketKey][]RecordKey{}
	for k, r := range liveRecords(t, db) {
		at := digestBucketKey{r.Territory, r.ID[15]}
		want[at] = append(want[at], k)
	}
	view(t, db, func(tx *Tx) error {
		for territory := range tx.Territories() {
			for b := range DigestBuckets {
				var got []RecordKey
				for k, err := range tx.BucketRecords(territory, byte(b)) {
					if err != nil {
						return err
					}
					if tx.BucketOf(k.ID) != byte(b) {
						t.Errorf("%s is not in bucket %d", k, b)
					}
					got = append(got, k)
				}
				byKey := cmpopts.SortSlices(func(a, b RecordKey) bool { return string(a.bytes()) < string(b.bytes()) })
				if diff := cmp.Diff(want[digestBucketKey{territory, byte(b)}], got, byKey, cmpopts.EquateEmpty()); diff != "" {
					t.Errorf("territory %d bucket %d:\n%s", territory, b, diff)
				}
			}
		}
		return nil
	})
}

// TestRepairByBuckets corrupts several records in each way that a bucket repair can fix. It then drops
// each bucket named by a scrub and puts the correct records, which must restore the file exactly.
func TestRepairByBuckets(t *testing.T) {
	corruptions := map[string]func(t *testing.T, db *DB, r *crm.Record){
		"value": func(t *testing.T, db *DB, r *crm.Record) { corruptStoredRecord(t, db, r) },
		"cut value": func(t *testing.T, db *DB, r *crm.Record) {
			updateRaw(t, db, func(tx *Tx) error { return tx.liveBucket(r.Entity).Put(r.ID[:], []byte{1}) })
		},
		"lost record": func(t *testing.T, db *DB, r *crm.Record) {
			updateRaw(t, db, func(tx *Tx) error { return tx.liveBucket(r.Entity).Delete(r.ID[:]) })
		},
		"lost row": func(t *testing.T, db *DB, r *crm.Record) {
			updateRaw(t, db, func(tx *Tx) error {
				return tx.delete(bucketFeed, feedKey(r.Territory, r.Stamp.Rev, RecordKey{r.Entity, r.ID}))
			})
		},
		"extra row": func(t *testing.T, db *DB, r *crm.Record) {
			updateRaw(t, db, func(tx *Tx) error {
				return tx.put(bucketFeed, feedKey(r.Territory, 1, RecordKey{r.Entity, r.ID}), nil)
			})
		},
		"sum": func(t *testing.T, db *DB, r *crm.Record) {
			updateRaw(t, db, func(tx *Tx) error {
				return tx.put(bucketDigest, digestBucketKey{r.Territory, r.ID[15]}.bytes(), Bucket{Count: 9}.Append(nil))
			})
		},
		"lost sum": func(t *testing.T, db *DB, r *crm.Record) {
			updateRaw(t, db, func(tx *Tx) error {
				return tx.put(bucketDigest, digestBucketKey{r.Territory, r.ID[15]}.bytes(), []byte("short"))
			})
		},
		"lost index rows": func(t *testing.T, db *DB, r *crm.Record) { // only Check detects this
			updateRaw(t, db, func(tx *Tx) error {
				return tx.rows.deleteUnreadableRows(map[RecordKey]bool{{r.Entity, r.ID}: true})
			})
		},
		"lost record and count": func(t *testing.T, db *DB, r *crm.Record) {
			updateRaw(t, db, func(tx *Tx) error {
				return errors.Join(tx.liveBucket(r.Entity).Delete(r.ID[:]), tx.put(bucketCount, entityKey(r.Entity), []byte("short")))
			})
		},
		"other content": func(t *testing.T, db *DB, r *crm.Record) {
			updateRaw(t, db, func(tx *Tx) error {
				other, key := r.Clone(), RecordKey{r.Entity, r.ID}.bytes()
				other.Cells[0].Value = crm.TextValue("Somebody else")
				if r.Entity == entityDeal {
					other.Cells[1].Value = crm.TextValue("Something else")
					other.Cells[0].Value = r.Cells[0].Value
				}
				return tx.liveBucket(r.Entity).Put(r.ID[:], checksum.Fill(key, crm.AppendRecord(make([]byte, checksum.Size), other)))
			})
		},
	}
	for name, corrupt := range corruptions {
		t.Run(name, func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(1, 11))
			db := populatedBase(t)
			originals, want := liveRecords(t, db), rawDump(t, db.file)
			var keys []RecordKey
			for k := range originals {
				if k.Entity >= 16 {
					keys = append(keys, k)
				}
			}
			slices.SortFunc(keys, func(a, b RecordKey) int { return slices.Compare(a.bytes(), b.bytes()) })
			for range 5 {
				i := rnd.IntN(len(keys))
				corrupt(t, db, originals[keys[i]])
				keys = slices.Delete(keys, i, i+1)
			}
			if len(runCheck(t, db)) == 0 {
				t.Fatal("Check found no corruption")
			}
			findings, _ := scrubRound(t, db.file, 100)
			if name == "lost index rows" {
				findings = runCheck(t, db)
			}
			repairBuckets(t, db, findings, originals)
			checkBase(t, db)
			if got := rawDump(t, db.file); got != want {
				t.Error(cmp.Diff(want, got))
			}
		})
	}
}

// updateRaw modifies buckets directly, without updating digests or derived rows.
func updateRaw(t *testing.T, db *DB, fn func(*Tx) error) {
	t.Helper()
	tx, err := db.Begin(true)
	if err == nil {
		err = errors.Join(fn(tx), tx.rows.flush(), tx.commit())
	}
	if err != nil {
		t.Fatal(err)
	}
}

// repairBuckets drops the buckets that the findings name and puts the original records.
func repairBuckets(t *testing.T, db *DB, findings []Finding, originals map[RecordKey]*crm.Record) {
	t.Helper()
	done := map[digestBucketKey]bool{}
	for _, f := range findings {
		at := digestBucketKey{f.Territory, f.DigestBucket}
		if f.Territory == 0 || done[at] {
			continue
		}
		done[at] = true
		update(t, db, func(tx *Tx) error {
			if _, err := tx.DropBucket(at.territory, at.bucket); err != nil {
				return err
			}
			for _, err := range tx.BucketRecords(at.territory, at.bucket) {
				t.Errorf("%s is not empty: %v", at, err)
			}
			for k, r := range originals {
				if (digestBucketKey{r.Territory, k.digestBucket()}) == at {
					if err := tx.Put(r); err != nil {
						return err
					}
				}
			}
			return nil
		})
	}
	if len(done) == 0 {
		t.Errorf("the findings name no bucket: %v", findings)
	}
}

// TestDropBucket drops buckets from an intact file and from one with corrupt records. The returned counts
// must be right, and Check must find nothing.
func TestDropBucket(t *testing.T) {
	for _, corrupt := range []bool{false, true} {
		db := populatedBase(t)
		originals := liveRecords(t, db)
		for k, r := range originals {
			if corrupt && k.Entity >= 16 {
				corruptStoredRecord(t, db, r)
			}
		}
		want := map[digestBucketKey]int{}
		for k, r := range originals {
			want[digestBucketKey{r.Territory, k.digestBucket()}]++
		}
		for at, n := range want {
			if at.territory < 16 {
				continue
			}
			update(t, db, func(tx *Tx) error {
				got, err := tx.DropBucket(at.territory, at.bucket)
				if got != n {
					t.Errorf("DropBucket of %s = %d, want %d", at, got, n)
				}
				return err
			})
		}
		checkBase(t, db)
		if empty := DigestOf(new([DigestBuckets]Bucket)); digestOf(t, db, 16) != empty {
			t.Error("the digest differs from that of an empty territory")
		}
	}
}

// TestRepairSchema repairs an unreadable metadata record by replacing its digest bucket in one
// transaction.
func TestRepairSchema(t *testing.T) {
	db := populatedBase(t)
	originals, want := liveRecords(t, db), dumpRecords(t, db)
	var findings []Finding
	for k, r := range originals {
		if k.Entity == crm.EntityField {
			corruptStoredRecord(t, db, r)
			findings, _ = scrubRound(t, db.file, 1000)
			break
		}
	}
	repairBuckets(t, db, findings, originals)
	checkBase(t, db)
	if got := dumpRecords(t, db); got != want {
		t.Error(cmp.Diff(want, got))
	}
}

func TestRecomputeDigests(t *testing.T) {
	db := populatedBase(t)
	want := rawDump(t, db.file)
	updateRaw(t, db, func(tx *Tx) error {
		if err := tx.clearBucket(bucketDigest); err != nil {
			return err
		}
		return errors.Join(
			tx.put(bucketDigest, digestBucketKey{16, 3}.bytes(), Bucket{Count: 4}.Append(nil)),
			tx.put(bucketDigest, digestBucketKey{17, 3}.bytes(), []byte("short")),
		)
	})
	update(t, db, func(tx *Tx) error {
		for territory := range tx.Territories() {
			if err := tx.RecomputeDigests(territory); err != nil {
				return err
			}
		}
		return nil
	})
	checkBase(t, db)
	if got := rawDump(t, db.file); got != want {
		t.Error(cmp.Diff(want, got))
	}
	for k, r := range liveRecords(t, db) {
		if k.Entity == entityAccount {
			corruptStoredRecord(t, db, r)
			if err := db.Update(func(tx *Tx) error { return tx.RecomputeDigests(r.Territory) }); crm.CodeOf(err) != crm.CodeCorrupt {
				t.Errorf("RecomputeDigests with a corrupt record = %v, want code corrupt", err)
			}
			return
		}
	}
}

// Until a checkpoint, the bucket of an entity's first records exists only in the write-ahead log.
func TestDropBucket_SeesEntitiesThatOnlyTheLogHas(t *testing.T) {
	db := reopen(t, openBaseWithSchema(t), Options{NoSync: true, WriteAheadLog: true})
	dropped := account(1, 16, 2, "Dropped")
	put(t, db, dropped, account(2, 17, 3, "Kept"))
	update(t, db, func(tx *Tx) error {
		if !slices.Contains(tx.entities(), entityAccount) {
			t.Errorf("entities = %v, want the accounts too", tx.entities())
		}
		n, err := tx.DropBucket(16, RecordKey{entityAccount, dropped.ID}.digestBucket())
		if n != 1 {
			t.Errorf("dropped %d records, want 1", n)
		}
		return err
	})
	checkBase(t, db)
}
