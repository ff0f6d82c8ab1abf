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
	"sync"
	"sync/atomic"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// columnReports covers two entities, links, system fields and filters.
var columnReports = []struct{ entity, groups, measures, where string }{
	{"deal", "stage", "count,sum(amount)", ""},
	{"deal", "account.name,stage", "count,max(amount)", `stage != "lost"`},
	{"deal", "updated_by,updated_at:month", "count,max(updated_at)", ""},
	{"deal", "account", "count", `account.phone != ""`},
	{"account", "name", "count,min(updated_at)", ""},
	{"account", "id", "count", `"vip" in tags`},
}

// parseReport parses the entry of columnReports at index n.
func parseReport(s *crm.Schema, n int) (*report.Report, error) {
	c := columnReports[n]
	return report.Parse(s, s.Entity(c.entity), c.groups, c.measures, c.where, "", 0)
}

// runReportByScan computes the report with an uncached full scan.
func runReportByScan(rd *Reader, def *report.Report) (*report.Result, error) {
	ts := report.NewTables(rd.Schema())
	for _, e := range ts.Extend(def.Needs()) {
		for rec, err := range rd.Scan(e) {
			if err != nil {
				return nil, err
			}
			ts.Put(e.ID, rec.ID, rec.Value)
		}
	}
	return ts.Run(def)
}

// compareReport returns an error if the cached result of report n differs from a full scan.
func compareReport(c *Columns, rd *Reader, n int) error {
	def, err := parseReport(rd.Schema(), n)
	if err != nil {
		return err
	}
	want, err := runReportByScan(rd, def)
	if err != nil {
		return err
	}
	got, err := c.Run(context.Background(), rd, def)
	if err == nil && len(def.Where.Bounds()) > 0 { // it may have used an index
		got.Scanned = max(got.Scanned, want.Scanned)
	}
	if err == nil && !sameResult(got, want) {
		err = fmt.Errorf("report %d: got %v from the cache, want %v", n, got, want)
	}
	return err
}

func sameResult(a, b *report.Result) bool {
	sameRow := func(a, b []crm.Value) bool { return slices.EqualFunc(a, b, crm.Value.Equal) }
	return a.Scanned == b.Scanned && a.MixedCurrencies == b.MixedCurrencies && slices.Equal(a.Columns, b.Columns) && sameRow(a.Totals, b.Totals) &&
		slices.EqualFunc(a.Rows, b.Rows, sameRow)
}

// TestColumns_RandomChanges applies random changes to the base, overlay, schema and files. After each one
// it checks reports on the latest snapshot and on an older one that is still open.
func TestColumns_RandomChanges(t *testing.T) {
	for seed := range uint64(rounds(4)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(seed, 2))
			db, j, m, c := openBaseWithSchema(t), openJournal(t), newModel(), NewColumns(0)
			for range 150 {
				switch rnd.IntN(12) {
				case 0:
					changeFile(t, rnd, db, j)
				case 1:
					m.rev++
					put(t, db, metadataRecords(m.rev, dealEntityWithExtraFields(rnd.IntN(4)))...)
				case 2, 3, 4:
					changeOverlay(t, rnd, db, j)
				default:
					update(t, db, func(tx *Tx) error { return randomChange(t, rnd, tx, m) })
				}
				read(t, db, j, func(older *Reader) error {
					if rnd.IntN(3) == 0 {
						update(t, db, func(tx *Tx) error { return randomChange(t, rnd, tx, m) })
					}
					read(t, db, j, func(rd *Reader) error {
						return compareReport(c, rd, rnd.IntN(len(columnReports)))
					})
					return compareReport(c, older, rnd.IntN(len(columnReports)))
				})
			}
			if st := c.Stats(); st.Runs != 300 || st.RecordsReread == 0 || st.Scans > st.Runs {
				t.Errorf("%+v: the columns were rebuilt, want incremental updates", st)
			}
		})
	}
}

// dealEntityWithExtraFields returns the deal entity with n extra fields. If n is odd, stage has a
// different kind, which the stored values do not match.
func dealEntityWithExtraFields(n int) *crm.Entity {
	e := dealEntity()
	if n%2 == 1 {
		i := slices.IndexFunc(e.Fields, func(f *crm.Field) bool { return f.ID == dealStage })
		e.Fields[i].Kind = crm.Text
	}
	for i := range n {
		e.Fields = append(e.Fields, &crm.Field{ID: dealClose + crm.FieldID(i) + 1, Name: fmt.Sprintf("extra%d", i), Kind: crm.Text})
	}
	return e
}

func changeOverlay(t *testing.T, rnd *rand.Rand, db *DB, j *Journal) {
	t.Helper()
	var s *crm.Schema
	view(t, db, func(tx *Tx) error { s = tx.Schema(); return nil })
	updateJournal(t, j, func(tx *JournalTx) error {
		if rnd.IntN(3) > 0 {
			return tx.PutOverlay(s, randomRecord(rnd, crm.Pending, 20))
		}
		for _, k := range slices.Collect(tx.OverlayKeys()) {
			if rnd.IntN(2) == 0 {
				if err := tx.DropOverlay(s, k.Entity, k.ID); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

func changeFile(t *testing.T, rnd *rand.Rand, db *DB, j *Journal) {
	t.Helper()
	var err error
	switch rnd.IntN(3) {
	case 0:
		err = db.Compact()
	case 1:
		err = j.Compact()
	default:
		err = db.Replace(copyDB(t, db))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// copyDB returns the path of a copy of the file.
func copyDB(t *testing.T, db *DB) string {
	t.Helper()
	var b bytes.Buffer
	view(t, db, func(tx *Tx) error { _, err := tx.WriteTo(&b); return err })
	path := filepath.Join(t.TempDir(), "copy.db")
	if err := os.WriteFile(path, b.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// putDeals puts an account with n deals.
func putDeals(t testing.TB, db *DB, n int) *crm.Record {
	t.Helper()
	a := account(1, 16, 2, "Acme")
	all := []*crm.Record{a}
	for i := range n {
		all = append(all, deal(100+i, a, 2, fmt.Sprintf("Deal %d", i), int64(i)))
	}
	put(t, db, all...)
	return a
}

// readBase runs fn with a Reader that has no overlay.
func readBase(t testing.TB, db *DB, fn func(*Reader) error) {
	t.Helper()
	view(t, db, func(tx *Tx) error {
		rd, err := NewReader(tx, nil)
		if err != nil {
			return err
		}
		return fn(rd)
	})
}

func TestColumns_ReadOnlyWhatChanged(t *testing.T) {
	db, c := openBaseWithSchema(t), NewColumns(0)
	a := putDeals(t, db, 50)
	check := func(wantScans, wantChanges int64) {
		t.Helper()
		readBase(t, db, func(rd *Reader) error { return compareReport(c, rd, 1) })
		if st := c.Stats(); st.Scans != wantScans || st.RecordsReread != wantChanges {
			t.Fatalf("%d scans and %d changes, want %d and %d", st.Scans, st.RecordsReread, wantScans, wantChanges)
		}
	}
	check(2, 0)
	check(2, 0)
	put(t, db, deal(100, a, 3, "Deal", 7000), deal(101, a, 3, "Deal", 7000))
	put(t, db, deal(101, a, 4, "Deal", 7500))
	check(2, 2)
	readBase(t, db, func(older *Reader) error {
		update(t, db, func(tx *Tx) error { _, err := tx.Drop(entityAccount, a.ID); return err })
		check(2, 3)
		if err := compareReport(c, older, 1); err != nil { // moves the cache to the older state
			return err
		}
		check(2, 5) // moves the cache back to the latest state
		return nil
	})
	errRollback := errors.New("undone")
	if err := db.Update(func(tx *Tx) error { return errors.Join(tx.Put(deal(100, a, 5, "Deal", 1)), errRollback) }); !errors.Is(err, errRollback) {
		t.Fatal(err)
	}
	check(2, 5)
	if err := db.Compact(); err != nil {
		t.Fatal(err)
	}
	check(4, 5)
}

// TestColumns_ReplacedFile replaces the file with one that has different records but the same number of
// commits.
func TestColumns_ReplacedFile(t *testing.T) {
	db, other, c := openBaseWithSchema(t), openBaseWithSchema(t), NewColumns(0)
	putDeals(t, db, 10)
	putDeals(t, other, 20)
	check := func() {
		t.Helper()
		readBase(t, db, func(rd *Reader) error { return compareReport(c, rd, 0) })
	}
	check()
	if err := other.Close(); err != nil {
		t.Fatal(err)
	}
	if err := db.Replace(other.Path()); err != nil {
		t.Fatal(err)
	}
	check()
}

// TestColumns_OfSeveralFiles uses one cache for two bases, with and without a journal.
func TestColumns_OfSeveralFiles(t *testing.T) {
	db, other, j, c := openBaseWithSchema(t), openBaseWithSchema(t), openJournal(t), NewColumns(0)
	putDeals(t, db, 10)
	a := putDeals(t, other, 20)
	updateJournal(t, j, func(tx *JournalTx) error {
		return tx.PutOverlay(schemaOf(t, other), deal(900, a, crm.Pending, "New", 5))
	})
	for range 2 {
		for _, source := range []*DB{db, other} {
			readBase(t, source, func(rd *Reader) error { return compareReport(c, rd, 0) })
		}
		read(t, other, j, func(rd *Reader) error {
			return compareReport(c, rd, 0)
		})
	}
}

func schemaOf(t testing.TB, db *DB) (s *crm.Schema) {
	t.Helper()
	view(t, db, func(tx *Tx) error { s = tx.Schema(); return nil })
	return s
}

// TestColumns_InAWritableTransaction checks that a report sees its transaction's uncommitted writes and
// that other readers do not.
func TestColumns_InAWritableTransaction(t *testing.T) {
	db, c := openBaseWithSchema(t), NewColumns(0)
	a := putDeals(t, db, 10)
	readBase(t, db, func(rd *Reader) error {
		return compareReport(c, rd, 0)
	})
	update(t, db, func(tx *Tx) error {
		for n := range 2 {
			if err := tx.Put(deal(500+n, a, 3, "New", 1)); err != nil {
				return err
			}
			rd, err := NewReader(tx, nil)
			if err != nil {
				return err
			}
			if err := compareReport(c, rd, 0); err != nil {
				return err
			}
			readBase(t, db, func(rd *Reader) error { return compareReport(c, rd, 0) })
		}
		return nil
	})
}

// TestColumns_Limit checks that LRU eviction enforces the memory limit.
func TestColumns_Limit(t *testing.T) {
	db := openBaseWithSchema(t)
	putDeals(t, db, 500)
	sizes, unlimited := make([]int64, len(columnReports)), NewColumns(0)
	run := func(c *Columns, n int) ColumnStats {
		t.Helper()
		readBase(t, db, func(rd *Reader) error { return compareReport(c, rd, n) })
		return c.Stats()
	}
	for n := range columnReports {
		sizes[n] = run(NewColumns(0), n).Bytes
		run(unlimited, n)
	}
	const deals, byName, byTime, accounts = 0, 1, 2, 4

	c := NewColumns(sizes[deals])
	run(c, deals)
	if st := run(c, accounts); st.Bytes != sizes[accounts] {
		t.Errorf("got %d bytes after eviction, want %d", st.Bytes, sizes[accounts])
	}
	before := c.Stats().Scans
	run(c, accounts)
	if st := run(c, deals); st.Bytes != sizes[deals] || st.Scans != before+1 {
		t.Errorf("%d bytes, want %d; %d scans, want %d", st.Bytes, sizes[deals], st.Scans, before+1)
	}

	c = NewColumns(max(sizes[byName], sizes[byTime]))
	run(c, byName)
	if st := run(c, byTime); st.Bytes != sizes[byTime] {
		t.Errorf("%d bytes, want %d: the columns of the previous deal report were not evicted", st.Bytes, sizes[byTime])
	}

	c = NewColumns(sizes[deals] - 1)
	for range 2 {
		if st := run(c, deals); st.Bytes != 0 {
			t.Errorf("got %d bytes cached for an oversized report, want 0", st.Bytes)
		}
	}
	if st := unlimited.Stats(); st.Bytes <= slices.Max(sizes) {
		t.Errorf("got %d bytes for all reports, want more than for any one", st.Bytes)
	}
}

// TestColumns_CanceledRunLeavesNoPartialState cancels a run and checks that the next one is correct.
func TestColumns_CanceledRunLeavesNoPartialState(t *testing.T) {
	db, c := openBaseWithSchema(t), NewColumns(0)
	a := putDeals(t, db, 10)
	readBase(t, db, func(rd *Reader) error { return compareReport(c, rd, 0) })
	canceledCtx, cancel := context.WithCancel(context.Background())
	cancel()
	for _, n := range []int{2, 0, 4} { // new columns, changed records, another entity
		readBase(t, db, func(rd *Reader) error {
			def, err := parseReport(rd.Schema(), n)
			if err != nil {
				return err
			}
			if _, err := c.Run(canceledCtx, rd, def); !errors.Is(err, context.Canceled) {
				t.Errorf("report %d: got %v, want context.Canceled", n, err)
			}
			return compareReport(c, rd, n)
		})
		put(t, db, deal(100, a, crm.Rev(3+n), "Deal", int64(n)))
	}
}

func TestColumns_Damage(t *testing.T) {
	db, c := openBaseWithSchema(t), NewColumns(0)
	a := putDeals(t, db, 10)
	overwriteRecord := func(value func(old []byte) []byte) {
		update(t, db, func(tx *Tx) error {
			k := RecordKey{entityDeal, recordID(105)}
			b := tx.liveBucket(k.Entity)
			return b.Put(k.ID[:], value(slices.Clone(b.Get(k.ID[:]))))
		})
	}
	key := RecordKey{entityDeal, recordID(105)}.bytes()
	intact := deal(105, a, 2, "Deal 5", 5)
	for name, value := range map[string]func([]byte) []byte{
		"checksum": func(v []byte) []byte { v[len(v)-1]++; return v },
		"short":    func([]byte) []byte { return checksum.Add(key, []byte{1, 0, 16}) },
		"value":    func(v []byte) []byte { v[len(v)-6] = 0xff; return checksum.Fill(key, v) },
		"dead": func([]byte) []byte {
			d := intact.Clone()
			d.Deleted = true
			return checksum.Add(key, crm.AppendRecord(nil, d))
		},
		"nothing": func([]byte) []byte { return nil },
	} {
		overwriteRecord(value)
		readBase(t, db, func(rd *Reader) error {
			def, err := parseReport(rd.Schema(), 0)
			if err != nil {
				return err
			}
			if _, err := c.Run(context.Background(), rd, def); crm.CodeOf(err) != crm.CodeCorrupt {
				t.Errorf("%s: got %v, want code corrupt", name, err)
			}
			return nil
		})
		overwriteRecord(func([]byte) []byte { return checksum.Add(key, crm.AppendRecord(nil, intact)) })
		readBase(t, db, func(rd *Reader) error { return compareReport(c, rd, 0) })
		c = NewColumns(0)
	}
}

// TestColumns_Concurrent runs reports concurrently while records change.
func TestColumns_Concurrent(t *testing.T) {
	db, j, c := openBaseWithSchema(t), openJournal(t), NewColumns(200_000)
	a := putDeals(t, db, 300)
	s := schemaOf(t, db)
	var writing atomic.Bool
	writing.Store(true)
	var writers, readers sync.WaitGroup
	writers.Go(func() {
		for n := range 60 {
			if err := db.Update(func(tx *Tx) error { return tx.Put(deal(100+n%40, a, crm.Rev(3+n), "Deal", int64(n))) }); err != nil {
				t.Error(err)
			}
			if n%20 == 19 {
				if err := db.Compact(); err != nil {
					t.Error(err)
				}
			}
		}
	})
	writers.Go(func() {
		for n := range 60 {
			r := deal(100+n%50, a, crm.Pending, "Deal", int64(-n))
			if err := j.Update(func(tx *JournalTx) error { return tx.PutOverlay(s, r) }); err != nil {
				t.Error(err)
			}
		}
	})
	for n := range 4 {
		readers.Go(func() {
			for i := n; writing.Load() || i < n+len(columnReports); i++ {
				err := j.View(func(jtx *JournalTx) error {
					return db.View(func(tx *Tx) error {
						rd, err := NewReader(tx, jtx)
						if err != nil {
							return err
						}
						return compareReport(c, rd, i%len(columnReports))
					})
				})
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	writers.Wait()
	writing.Store(false)
	readers.Wait()
	if st := c.Stats(); st.Bytes > 200_000 {
		t.Errorf("got %d bytes cached, want at most 200000", st.Bytes)
	}
}

func TestChangeLog_Bounds(t *testing.T) {
	var l changeLog
	keys := make([]RecordKey, 1000)
	for commit := 1; commit <= 200; commit++ {
		l.add(commit, keys)
		l.add(commit, nil)
	}
	if len(l.changes) > 2*maxChanges {
		t.Errorf("the log holds %d changes, over its limit", len(l.changes))
	}
	for _, c := range []struct {
		low, high, want int
		ok              bool
	}{
		{199, 200, 1000, true},
		{150, 199, 49_000, true},
		{140, 140, 0, true},
		{1, 200, 0, false},
		{l.completeAfter, 200, (200 - l.completeAfter) * 1000, true},
		{l.completeAfter - 1, 200, 0, false},
	} {
		got, ok := l.changesInRange(c.low, c.high)
		if len(got) != c.want || ok != c.ok {
			t.Errorf("changesInRange(%d, %d) = %d changes, %v; want %d, %v", c.low, c.high, len(got), ok, c.want, c.ok)
		}
	}
	l.add(201, make([]RecordKey, maxChanges+1))
	if _, ok := l.changesInRange(200, 201); ok || len(l.changes) > 0 {
		t.Errorf("an oversized commit was logged: %d changes", len(l.changes))
	}
	if got, ok := l.changesInRange(201, 202); !ok || len(got) != 0 {
		t.Errorf("changesInRange after an oversized commit = %v, %v; want empty, true", got, ok)
	}
}

// benchLines is the number of order lines in the column benchmarks, which use the built-in catalog. Each
// order has three.
const benchLines = 300_000

func benchLine(n int, rev crm.Rev) *crm.Record {
	r := newRecord(catalog.OrderLine, recordID(1_000_000+n), 16, rev)
	r.Root = recordID(n / 45)
	setCell(r, crm.FieldCreatedAt, crm.InstantMillis(1_700_000_000_000+int64(n)))
	setCell(r, crm.FieldCreatedBy, crm.TextValue("ana"))
	setCell(r, 18, crm.LinkValue(recordID(2_000_000+n/3)))
	setCell(r, 19, crm.LinkValue(recordID(3_000_000+n%77)))
	setCell(r, 20, crm.IntegerValue(int64(n%3)))
	setCell(r, 21, crm.DecimalValue(int64(1+n%20), 0, ""))
	setCell(r, 22, crm.DecimalValue(int64(n%100_000), 2, "EUR"))
	setCell(r, 23, crm.DecimalValue(int64(n%30), 2, ""))
	setCell(r, 24, crm.TextValue(fmt.Sprintf("Chai, %d boxes", n%77)))
	return r
}

func benchOrder(n int) *crm.Record {
	r := newRecord(catalog.Order, recordID(2_000_000+n), 16, 2)
	r.Root = recordID(n / 15)
	setCell(r, crm.FieldCreatedAt, crm.InstantMillis(1_700_000_000_000+int64(n)))
	setCell(r, 18, crm.TextValue(fmt.Sprintf("ORD-LIS-%06d", n)))
	setCell(r, 19, crm.LinkValue(r.Root))
	setCell(r, 21, crm.ChoiceValue([]string{"shipped", "invoiced", "invoiced", "invoiced", "open"}[n%5]))
	setCell(r, 22, crm.DateDays(19000+int64(n)*1095/(benchLines/3)))
	setCell(r, 25, crm.TextValue("Königlich Essen"))
	setCell(r, 26, crm.AddressValue(crm.PostalAddress{Street: "Maubelstr. 90", City: "Brandenburg", PostalCode: "14776", Country: "DE"}))
	setCell(r, 27, crm.DecimalValue(int64(n%9000), 2, "EUR"))
	setCell(r, 30, crm.TextValue(fmt.Sprintf("Region %d", n%12)))
	return r
}

func benchSales(b *testing.B) *DB {
	b.Helper()
	db := openBase(b)
	for _, e := range catalog.Entities() {
		put(b, db, metadataRecords(1, e)...)
	}
	for n := 0; n < benchLines; {
		update(b, db, func(tx *Tx) error {
			for batchEnd := n + 30_000; n < batchEnd; n++ {
				if err := tx.Put(benchLine(n, 2)); err != nil {
					return err
				}
				if n%3 == 0 {
					if err := tx.Put(benchOrder(n / 3)); err != nil {
						return err
					}
				}
			}
			return nil
		})
	}
	return db
}

// BenchmarkColumns reports 36 months of revenue by region: with a warm cache, after one change, with a
// cold cache, and with a plain scan.
func BenchmarkColumns(b *testing.B) {
	db := benchSales(b)
	s := schemaOf(b, db)
	def, err := report.Parse(s, s.Entity("order_line"), "order.order_date:month,order.region", "count,sum(quantity*unit_price*(1-discount))",
		`order.status in ["shipped", "invoiced"]`, "", 0)
	if err != nil {
		b.Fatal(err)
	}
	run := func(b *testing.B, c *Columns) {
		readBase(b, db, func(rd *Reader) error { _, err := c.Run(context.Background(), rd, def); return err })
	}
	c := NewColumns(0)
	run(b, c)
	b.Logf("%d MiB", c.Stats().Bytes>>20)
	b.Run("warm", func(b *testing.B) {
		for b.Loop() {
			run(b, c)
		}
	})
	b.Run("one changed", func(b *testing.B) {
		for n := 0; b.Loop(); n++ {
			b.StopTimer()
			put(b, db, benchLine(n*7919%benchLines, crm.Rev(3+n)))
			b.StartTimer()
			run(b, c)
		}
	})
	b.Run("cold", func(b *testing.B) {
		for b.Loop() {
			run(b, NewColumns(0))
		}
	})
	b.Run("plain", func(b *testing.B) {
		for b.Loop() {
			readBase(b, db, func(rd *Reader) error { _, err := runReportByScan(rd, def); return err })
		}
	})
}
