package syncserver_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	bolt "go.etcd.io/bbolt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A repairFixture is a fixture in which the test can corrupt the replica's files.
type repairFixture struct {
	*fixture
	dir     string
	log     bytes.Buffer
	reg     *prometheus.Registry
	batches []*syncproto.Batch // batches that the master sent
	bytes   int                // total size of the frames that the master sent
}

// newRepairFixture returns a replica that has the given number of accounts and is in sync with the master.
func newRepairFixture(t *testing.T, accounts int) *repairFixture {
	t.Helper()
	m := &repairFixture{fixture: newFixture(t), dir: t.TempDir()}
	m.must(m.branch.Close())
	m.open()
	m.recordFrames()
	for n := range accounts {
		m.commitAtMaster(m.create(catalog.Account, accName, crm.TextValue("account"),
			accTerritory, crm.TextValue("north"), accTags, crm.ChoicesValue(strings.Repeat("x", 1+n%40))))
	}
	m.must(m.connect())
	m.must(m.advance(time.Second))
	m.checkConverged()
	m.resetRecording()
	return m
}

func (m *repairFixture) open() {
	m.t.Helper()
	m.reg = prometheus.NewRegistry()
	var err error
	m.branch, err = replica.Open(replica.Config{
		Business: rule.Business{},
		Dir:      m.dir,
		ID:       replica.ID{Cluster: "c1", Site: m.id.Site, Node: crm.NodeID(m.id.Node)},
		Store:    storeOptions,
		Now:      m.now,
		Rand:     m.rand,
		Logger:   slog.New(slog.NewTextHandler(&m.log, nil)),
		Metrics:  replica.NewMetrics(m.reg),
		Masters:  func() []string { return nil },
		Dial:     func(context.Context, string) (net.Conn, error) { return nil, errors.New("offline") },
	})
	m.must(err)
	m.t.Cleanup(func() { _ = m.branch.Close() })
}

// recordFrames records what the master sends and passes each batch to the hooks.
func (m *repairFixture) recordFrames(hooks ...func(*syncproto.Batch)) {
	m.intercept = func(f syncproto.Frame) []syncproto.Frame {
		raw, err := syncproto.AppendFrame(nil, f)
		m.must(err)
		m.bytes += len(raw)
		if b, ok := f.(*syncproto.Batch); ok {
			m.batches = append(m.batches, b)
			for _, hook := range hooks {
				hook(b)
			}
		}
		return []syncproto.Frame{f}
	}
}

func (m *repairFixture) resetRecording() {
	m.batches, m.bytes = nil, 0
	m.fixture.log = nil
	m.log.Reset()
}

// updateRawBase closes the replica, changes its base directly through bbolt, and reopens it.
func (m *repairFixture) updateRawBase(fn func(*bolt.Tx) error) {
	m.t.Helper()
	m.disconnect()
	m.must(m.branch.Close())
	db, err := bolt.Open(filepath.Join(m.dir, "base.db"), 0o600, nil)
	m.must(err)
	m.must(db.Update(fn))
	m.must(db.Close())
	m.open()
}

// updateStore changes the replica's base through the store API.
func (m *repairFixture) updateStore(fn func(*store.Tx) error) {
	m.t.Helper()
	m.disconnect()
	m.must(m.branch.Close())
	db, err := store.Open(filepath.Join(m.dir, "base.db"), storeOptions)
	m.must(err)
	m.must(db.Update(fn))
	m.must(db.Close())
	m.open()
}

// scrub scrubs the entire base.
func (m *repairFixture) scrub() (findings int) {
	m.t.Helper()
	for at, first := []byte(nil), true; first || at != nil; first = false {
		next, n, err := m.branch.ScrubBase(m.t.Context(), at, 100)
		m.must(err)
		at, findings = next, findings+n
	}
	return findings
}

// viewMaster runs fn in a read transaction on the master's store.
func (m *repairFixture) viewMaster(fn func(*store.Tx) error) {
	m.t.Helper()
	m.must(m.fsm.DB().View(fn))
}

func (m *repairFixture) north() (t crm.TerritoryID) {
	m.viewMaster(func(tx *store.Tx) (err error) { t, _, err = tx.TerritoryByCode("north"); return err })
	return t
}

// firstAccount returns the first account of the territory.
func (m *repairFixture) firstAccount() (rec *crm.Record) {
	m.viewMaster(func(tx *store.Tx) error {
		for r, err := range tx.Scan(catalog.Account) {
			rec = r.Clone()
			return err
		}
		return nil
	})
	return rec
}

// countInBucket counts the master's records of the territory in the bucket of id.
func (m *repairFixture) countInBucket(id crm.RecordID) (n int) {
	m.viewMaster(func(tx *store.Tx) error {
		for _, err := range tx.BucketRecords(m.north(), tx.BucketOf(id)) {
			if err != nil {
				return err
			}
			n++
		}
		return nil
	})
	return n
}

func (m *repairFixture) counter(name string) float64 {
	m.t.Helper()
	families, err := m.reg.Gather()
	m.must(err)
	for _, f := range families {
		if f.GetName() == name {
			return f.GetMetric()[0].GetCounter().GetValue()
		}
	}
	m.t.Fatalf("there is no metric %s", name)
	return 0
}

func (m *repairFixture) alertCount() int { return strings.Count(m.log.String(), "ALARM") }

// withChecksum returns the stored form of a live record: its checksum and its encoding.
func withChecksum(r *crm.Record) []byte {
	body := crm.AppendRecord(nil, r)
	key := append(binary.BigEndian.AppendUint16(nil, uint16(r.Entity)), r.ID[:]...)
	table := crc32.MakeTable(crc32.Castagnoli)
	return append(binary.BigEndian.AppendUint32(nil, crc32.Update(crc32.Checksum(key, table), table, body)), body...)
}

func liveBucket(tx *bolt.Tx, e crm.EntityID) *bolt.Bucket {
	return tx.Bucket([]byte("live")).Bucket(binary.BigEndian.AppendUint16(nil, uint16(e)))
}

// Each kind of corruption in the base is detected, and only the buckets that differ are resent.
func TestRepair_ResendsOnlyMismatchedBuckets(t *testing.T) {
	accounts := 300
	if testing.Short() {
		accounts = 40
	}
	withWrongName := func(r *crm.Record) *crm.Record {
		r = r.Clone()
		r.Cell(accName).Value = crm.TextValue("not what the masters say")
		return r
	}
	for _, tt := range []struct {
		name    string
		corrupt func(m *repairFixture, r *crm.Record)
		scrub   bool // the scrub detects it; otherwise the next batch does
		records int  // number of records that the repair changes
		buckets int
	}{
		{"a flipped bit in a value", func(m *repairFixture, r *crm.Record) {
			m.updateRawBase(func(tx *bolt.Tx) error {
				v := bytes.Clone(liveBucket(tx, r.Entity).Get(r.ID[:]))
				v[len(v)-1] ^= 1
				return liveBucket(tx, r.Entity).Put(r.ID[:], v)
			})
		}, true, 1, 1},
		{"a flipped bit in a checksum", func(m *repairFixture, r *crm.Record) {
			m.updateRawBase(func(tx *bolt.Tx) error {
				v := bytes.Clone(liveBucket(tx, r.Entity).Get(r.ID[:]))
				v[0] ^= 1
				return liveBucket(tx, r.Entity).Put(r.ID[:], v)
			})
		}, true, 1, 1},
		{"another value with a valid checksum", func(m *repairFixture, r *crm.Record) {
			m.updateRawBase(func(tx *bolt.Tx) error { return liveBucket(tx, r.Entity).Put(r.ID[:], withChecksum(withWrongName(r))) })
		}, true, 1, 1},
		{"a missing record", func(m *repairFixture, r *crm.Record) {
			m.updateRawBase(func(tx *bolt.Tx) error { return liveBucket(tx, r.Entity).Delete(r.ID[:]) })
		}, true, 1, 1},
		{"another value, written through the store", func(m *repairFixture, r *crm.Record) {
			m.updateStore(func(tx *store.Tx) error { return tx.Put(withWrongName(r)) })
		}, false, 1, 1},
		{"a record is dropped", func(m *repairFixture, r *crm.Record) {
			m.updateStore(func(tx *store.Tx) error { _, err := tx.Drop(r.Entity, r.ID); return err })
		}, false, 1, 1},
		{"a record that the master does not have", func(m *repairFixture, r *crm.Record) {
			m.updateStore(func(tx *store.Tx) error {
				r := withWrongName(r)
				r.ID[3] ^= 1
				r.Root = r.ID
				return tx.Put(r)
			})
		}, false, 1, 1},
		{"a corrupt digest row", func(m *repairFixture, r *crm.Record) {
			m.updateRawBase(func(tx *bolt.Tx) error {
				key := append(binary.BigEndian.AppendUint32(nil, uint32(r.Territory)), r.ID[15])
				return tx.Bucket([]byte("digest")).Put(key, bytes.Repeat([]byte{9}, 40))
			})
		}, false, 0, 0},
		{"a missing digest row, found by the scrub", func(m *repairFixture, r *crm.Record) {
			m.updateRawBase(func(tx *bolt.Tx) error {
				key := append(binary.BigEndian.AppendUint32(nil, uint32(r.Territory)), r.ID[15])
				return tx.Bucket([]byte("digest")).Delete(key)
			})
		}, true, 0, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m := newRepairFixture(t, accounts)
			r := m.firstAccount()
			tt.corrupt(m, r)
			if tt.scrub && m.scrub() == 0 {
				t.Error("the scrub found nothing")
			}
			m.must(m.connect())
			m.must(m.advance(time.Second))
			m.checkConverged()
			if n := m.alertCount(); n != 1 {
				t.Errorf("%d alerts:\n%s", n, m.log.String())
			}
			items := 0
			for _, b := range m.batches {
				for _, w := range b.Buckets {
					if w.Set.Len() != tt.buckets {
						t.Errorf("%d buckets were sent", w.Set.Len())
					}
				}
				items += len(b.Items)
			}
			if wantItems := m.countInBucket(r.ID) * tt.buckets; items != wantItems || wantItems > 20 {
				t.Errorf("%d records were sent, %d are in the bucket", items, wantItems)
			}
			if n := m.counter("tradepost_state_repaired_records_total"); n != float64(tt.records) {
				t.Errorf("%v records repaired, want %d", n, tt.records)
			}
			if n := m.counter("tradepost_state_repaired_total"); n != 1 {
				t.Errorf("%v repairs", n)
			}
			m.resetRecording()
			m.commitAtMaster(m.create(catalog.Account, accName, crm.TextValue("after"), accTerritory, crm.TextValue("north")))
			m.must(m.advance(time.Second))
			m.checkConverged()
			if m.count("↑repair") > 0 || m.alertCount() > 0 {
				t.Errorf("a repaired territory is repaired again: %v", m.fixture.log)
			}
		})
	}
}

// A deletion stores the master's tombstone even if the replica's copy of the record differed. Digests do
// not cover tombstones, so a difference would go undetected.
func TestDelete_ReplacesDivergedRecord(t *testing.T) {
	m := newRepairFixture(t, 3)
	r := m.firstAccount()
	_, base := m.branch.Files()
	m.must(base.Update(func(tx *store.Tx) error {
		forged := r.Clone()
		forged.Cell(accName).Value = crm.TextValue("forged")
		return tx.Put(forged)
	}))
	m.commitAtMaster(crm.Op{Kind: crm.OpDelete, Entity: r.Entity, Record: r.ID, BaseVersion: crm.Version{Rev: r.Stamp.Rev}})
	m.must(m.advance(time.Second))
	tombstone := func(tx *store.Tx) []byte {
		r, err := tx.Record(r.Entity, r.ID)
		m.must(err)
		if r == nil || !r.Deleted {
			t.Fatalf("got %v, want a tombstone", r)
		}
		return crm.AppendRecord(nil, r)
	}
	var want, got []byte
	m.viewMaster(func(tx *store.Tx) error { want = tombstone(tx); return nil })
	m.must(base.View(func(tx *store.Tx) error { got = tombstone(tx); return nil }))
	if !bytes.Equal(got, want) {
		t.Errorf("the branch has tombstone %x, want %x", got, want)
	}
}

// largeCell makes records large, so that a repair needs several batches.
var largeCell = crm.Input{Field: accDescription, Value: crm.TextValue(strings.Repeat("The harbour is deep. ", 600))}

const accDescription = crm.FieldID(33)

// tamperWithAccounts changes the values of count accounts on the replica, with valid checksums.
func (m *repairFixture) tamperWithAccounts(count int, territories ...crm.TerritoryID) {
	m.t.Helper()
	var list []*crm.Record
	m.viewMaster(func(tx *store.Tx) error {
		for r, err := range tx.Scan(catalog.Account) {
			if err != nil {
				return err
			}
			list = append(list, r.Clone())
		}
		return nil
	})
	m.updateRawBase(func(tx *bolt.Tx) error {
		for _, r := range list {
			if count == 0 || len(territories) > 0 && !slices.Contains(territories, r.Territory) {
				continue
			}
			count--
			r.Cell(accName).Value = crm.TextValue("forged")
			if err := liveBucket(tx, r.Entity).Put(r.ID[:], withChecksum(r)); err != nil {
				return err
			}
		}
		return nil
	})
}

// A repair larger than one batch arrives in parts. If the session is lost at any part, the next one continues
// after it, also after a restart.
func TestRepair_SurvivesLostSessions(t *testing.T) {
	m := newRepairFixture(t, 10)
	for range 150 {
		m.commitAtMaster(withCell(m.create(catalog.Account, accName, crm.TextValue("bulky"), accTerritory, crm.TextValue("north")), largeCell))
	}
	m.must(m.advance(time.Second))
	m.checkConverged()
	m.tamperWithAccounts(160)
	m.resetRecording()
	if m.scrub() == 0 {
		t.Fatal("the scrub found nothing")
	}
	parts := 0
	errCut := errors.New("cut")
	const failAt = 4
	for session := 1; ; session++ {
		if session > 100 {
			t.Fatal("the repair makes no progress")
		}
		m.resetRecording()
		m.must(m.connect())
		received := 0
		m.recordFrames()
		record := m.intercept
		m.intercept = func(f syncproto.Frame) []syncproto.Frame {
			if b, ok := f.(*syncproto.Batch); ok && len(b.Buckets)+len(b.Sums) > 0 {
				if received++; received == failAt {
					return []syncproto.Frame{&syncproto.Refused{Code: crm.CodeUnavailable, Message: errCut.Error()}}
				}
			}
			return record(f)
		}
		m.commitAtMaster(m.account("meanwhile"))
		err := m.advance(time.Second)
		if parts += received; err == nil {
			break
		}
		if s := m.branch.Status(); len(s.Diverged) != 1 {
			t.Fatalf("after a disconnect at batch %d: got %+v, want one diverged territory", failAt, s)
		}
		if session%4 == 0 { // also restart the process
			m.disconnect()
			m.must(m.branch.Close())
			m.open()
		}
	}
	m.checkConverged()
	if parts < 4*failAt {
		t.Errorf("got %d repair batches, want at least %d", parts, 4*failAt)
	}
	if n := m.counter("tradepost_state_repaired_total"); n != 1 {
		t.Errorf("%v repairs", n)
	}
}

func withCell(op crm.Op, more ...crm.Input) crm.Op {
	op.Cells = append(op.Cells, more...)
	return op
}

// Several territories differ, some in several buckets, while the replica has pending edits and the masters
// commit more.
func TestRepair_SeveralTerritories(t *testing.T) {
	m := newRepairFixture(t, 40)
	m.commitAtMaster(crm.Op{Kind: crm.OpPatch, Entity: crm.EntitySite, Record: m.site, BaseVersion: crm.Version{Rev: m.fsm.Head()},
		Cells: []crm.Input{{Field: crm.SiteTerritories, Value: crm.ChoicesValue("north", "south")}}})
	for range 40 {
		m.commitAtMaster(m.create(catalog.Account, accName, crm.TextValue("southern"), accTerritory, crm.TextValue("south")))
	}
	m.must(m.advance(time.Second))
	m.checkConverged()
	m.tamperWithAccounts(80)
	m.updateRawBase(func(tx *bolt.Tx) error { // corrupt the digests too, or they would match until the next scrub
		digests := tx.Bucket([]byte("digest"))
		c := digests.Cursor()
		for k, _ := c.First(); k != nil; k, _ = c.Next() {
			if k[4]%16 == 0 {
				if err := digests.Put(bytes.Clone(k), make([]byte, 40)); err != nil {
					return err
				}
			}
		}
		return nil
	})
	m.resetRecording()
	pending := m.commit(m.account("pending"))
	m.commitAtMaster(m.create(catalog.Account, accName, crm.TextValue("decided meanwhile"), accTerritory, crm.TextValue("south")))
	m.must(m.connect())
	m.must(m.advance(time.Second))
	m.checkConverged()
	if o, ok, err := m.branch.Outcome(pending); err != nil || !ok || o.Kind != crm.Accepted {
		t.Errorf("outcome %+v %v %v", o, ok, err)
	}
	if n := m.counter("tradepost_state_repaired_records_total"); n != 80 {
		t.Errorf("%v records repaired, 80 were forged", n)
	}
	if m.alertCount() != 1 || m.count("↑repair") != 2 {
		t.Errorf("%d alerts, %d repairs", m.alertCount(), m.count("↑repair"))
	}
}

// An unreadable record blocks the masters' later update to it. That must not hide other differences: both
// corrupt buckets are fetched.
func TestRepair_UnreadableRecordDoesNotHideOthers(t *testing.T) {
	m := newRepairFixture(t, 40)
	a := m.firstAccount()
	m.updateRawBase(func(tx *bolt.Tx) error {
		v := bytes.Clone(liveBucket(tx, a.Entity).Get(a.ID[:]))
		v[len(v)-1] ^= 1
		return liveBucket(tx, a.Entity).Put(a.ID[:], v)
	})
	m.resetRecording()
	if m.scrub() == 0 {
		t.Fatal("the scrub found nothing")
	}
	m.updateStore(func(tx *store.Tx) error {
		for e, err := range tx.Feed(m.north(), 0) {
			if err != nil || e.Entity == a.Entity && tx.BucketOf(e.ID) != tx.BucketOf(a.ID) {
				_, dropErr := tx.Drop(e.Entity, e.ID)
				return errors.Join(err, dropErr)
			}
		}
		return nil
	})
	head, cells := crm.Version{Rev: m.fsm.Head()}, []crm.Input{{Field: accName, Value: crm.TextValue("changed since")}}
	m.commitAtMaster(crm.Op{Kind: crm.OpPatch, Entity: a.Entity, Record: a.ID, BaseVersion: head, Cells: cells})
	m.must(m.connect())
	m.must(m.advance(time.Second))
	m.checkConverged()
	if n := m.maxBucketsSent(); n != 2 || m.alertCount() != 1 {
		t.Errorf("%d buckets are sent at once, %d alerts", n, m.alertCount())
	}
}

func TestRepair_WhileTheClockIsSetBack(t *testing.T) {
	m := newRepairFixture(t, 1)
	a := m.firstAccount()
	m.updateRawBase(func(tx *bolt.Tx) error { return liveBucket(tx, a.Entity).Put(a.ID[:], []byte("damaged")) })
	if m.scrub() == 0 {
		t.Fatal("the scrub found nothing")
	}
	m.clock = m.clock.Add(-time.Minute)
	m.must(m.connect())
	m.must(m.advance(time.Second))
	m.checkConverged()
	if s := m.counter("tradepost_state_diverged_seconds_total"); s != 0 {
		t.Errorf("the repair took %v s, want 0", s)
	}
}

// If a second record is corrupted while the first is being repaired, the bucket sums cannot be recomputed,
// so they show no difference. Only the two affected buckets are fetched, not all of them. The same holds
// if the first record is read again while the sums are being requested.
func TestRepair_WhileMoreIsDamaged(t *testing.T) {
	for _, read := range []bool{false, true} {
		m := newRepairFixture(t, 40)
		flip := func(r *crm.Record) {
			m.updateRawBase(func(tx *bolt.Tx) error {
				v := bytes.Clone(liveBucket(tx, r.Entity).Get(r.ID[:]))
				v[len(v)-1] ^= 1
				return liveBucket(tx, r.Entity).Put(r.ID[:], v)
			})
		}
		a := m.firstAccount()
		flip(a)
		m.resetRecording()
		if m.scrub() == 0 {
			t.Fatal("the scrub found nothing")
		}
		var b *crm.Record
		m.viewMaster(func(tx *store.Tx) error {
			for r, err := range tx.Scan(catalog.Account) {
				if err != nil || tx.BucketOf(r.ID) != tx.BucketOf(a.ID) {
					b = r.Clone()
					return err
				}
			}
			return nil
		})
		flip(b)
		m.recordFrames(func(batch *syncproto.Batch) {
			if read && len(batch.Sums) > 0 {
				m.editCorruptRecord(a)
			}
		})
		m.must(m.connect())
		m.must(m.advance(time.Second))
		m.checkConverged()
		if n := m.maxBucketsSent(); n != 2 || m.alertCount() != 1 {
			t.Errorf("read %v: %d buckets are sent at once, %d alerts", read, n, m.alertCount())
		}
	}
}

// editCorruptRecord tries to edit a corrupt record, and delivers the replica's resulting requests.
func (m *repairFixture) editCorruptRecord(r *crm.Record) {
	m.t.Helper()
	_, err := m.branch.Commit(m.t.Context(), crm.Request{Actor: "bea", Intent: "test", Ops: []crm.Op{{Kind: crm.OpDelete, Entity: r.Entity, Record: r.ID}}})
	if crm.CodeOf(err) != crm.CodeCorrupt {
		m.t.Fatalf("the edit of a corrupt record returned %v", err)
	}
	frames, err := m.replicaSession.Poll()
	m.must(err)
	for _, f := range frames {
		_, err := m.serverSession.Receive(f)
		m.must(err)
	}
}

// maxBucketsSent returns the largest number of buckets that the master sent in full at once.
func (m *repairFixture) maxBucketsSent() (wantItems int) {
	for _, b := range m.batches {
		for _, w := range b.Buckets {
			wantItems = max(wantItems, w.Set.Len())
		}
	}
	return wantItems
}

// A batch that was corrupted in transit is discarded along with those after it, and the session continues.
func TestRepair_DiscardsInFlightBatches(t *testing.T) {
	m := newRepairFixture(t, 20)
	corrupt := true
	m.recordFrames(func(b *syncproto.Batch) {
		for i := range b.Items {
			if it := &b.Items[i]; corrupt && it.Entity == catalog.Account {
				r, err := crm.DecodeRecord(it.Entity, it.ID, it.Body)
				m.must(err)
				r.Cells[0].Value = crm.TextValue("corrupted")
				it.Body = crm.AppendRecord(nil, r)
			}
		}
		corrupt = false
	})
	cursor := m.branch.Status().Cursor
	for range 3 { // without delivering the replica's frames in between
		m.commitAtMaster(m.create(catalog.Account, accName, crm.TextValue("x"), accTerritory, crm.TextValue("north")))
		act, err := m.serverSession.Poll()
		m.must(m.do(act, err))
	}
	if s := m.branch.Status(); s.Cursor != cursor || len(s.Diverged) != 1 || len(m.batches) != 3 {
		t.Errorf("after %d batches: %+v", len(m.batches), s)
	}
	m.must(m.advance(time.Second))
	m.checkConverged()
	if m.count("↑repair") != 1 || m.alertCount() != 1 || m.count("↑hello") > 0 {
		t.Errorf("%v, %d alerts", m.fixture.log, m.alertCount())
	}
}

// Reading a corrupt record returns an error and triggers a repair, while other records stay readable.
// Subscribers are notified of the repair.
func TestRepair_TriggeredByRead(t *testing.T) {
	m := newRepairFixture(t, 50)
	r := m.firstAccount()
	m.updateRawBase(func(tx *bolt.Tx) error {
		v := bytes.Clone(liveBucket(tx, r.Entity).Get(r.ID[:]))
		v[len(v)-1] ^= 1
		return liveBucket(tx, r.Entity).Put(r.ID[:], v)
	})
	m.must(m.connect())
	m.must(m.advance(time.Second))
	changes := m.branch.Subscribe(t.Context())
	read := func(id crm.RecordID) (*crm.Record, error) {
		var rec *crm.Record
		_, err := m.branch.Read(t.Context(), crm.Consistency{}, func(rd *store.Reader) (err error) {
			rec, err = rd.Record(catalog.Account, id)
			return err
		})
		return rec, err
	}
	m.resetRecording()
	if _, err := read(r.ID); crm.CodeOf(err) != crm.CodeCorrupt ||
		!strings.Contains(err.Error(), "fetched again") || !strings.Contains(err.Error(), r.ID.String()) {
		t.Errorf("read: %v", err)
	}
	if _, err := read(r.ID); crm.CodeOf(err) != crm.CodeCorrupt {
		t.Errorf("read again: %v", err)
	}
	var second crm.RecordID
	m.viewMaster(func(tx *store.Tx) error {
		for o, err := range tx.Scan(catalog.Account) {
			if second = o.ID; second != r.ID || err != nil {
				return err
			}
		}
		return nil
	})
	if rec, err := read(second); err != nil || rec == nil {
		t.Errorf("another record: %v", err)
	}
	if m.alertCount() != 1 || m.replicaSession.NextDueAt().After(m.clock) {
		t.Errorf("%d alerts, next %v", m.alertCount(), m.replicaSession.NextDueAt())
	}
	m.must(m.advance(time.Second))
	if rec, err := read(r.ID); err != nil || !bytes.Equal(crm.AppendRecord(nil, rec), crm.AppendRecord(nil, r)) {
		t.Errorf("after the repair: %v", err)
	}
	m.checkConverged()
	select {
	case c := <-changes:
		if c.Record != r.ID || c.MovedOut {
			t.Errorf("got unexpected change %+v", c)
		}
	default:
		t.Error("the subscriber was not notified of the change")
	}
}

// An edit that depends on a corrupt record is not lost and does not block the node. It is rebased onto the
// repaired record.
func TestRepair_RebasesPendingEdits(t *testing.T) {
	m := newRepairFixture(t, 20)
	r := m.firstAccount()
	m.disconnect()
	version, cells := crm.Version{Rev: r.Stamp.Rev}, []crm.Input{{Field: accDescription, Value: crm.TextValue("mine")}}
	pending := m.commit(crm.Op{Kind: crm.OpPatch, Entity: r.Entity, Record: r.ID, BaseVersion: version, Cells: cells})
	m.updateRawBase(func(tx *bolt.Tx) error {
		v := bytes.Clone(liveBucket(tx, r.Entity).Get(r.ID[:]))
		v[len(v)-1] ^= 1
		return liveBucket(tx, r.Entity).Put(r.ID[:], v)
	})
	m.commitAtMaster(m.account("meanwhile"))
	m.must(m.connect())
	m.must(m.advance(time.Second))
	m.checkConverged()
	if o, ok, err := m.branch.Outcome(pending); err != nil || !ok || o.Kind != crm.Accepted {
		t.Errorf("outcome %+v %v %v", o, ok, err)
	}
}

// Repair requests for territories that are not granted are ignored, and floods are rate limited.
func TestRepair_EnforcesGrantsAndRateLimit(t *testing.T) {
	m := newRepairFixture(t, 20)
	var south crm.TerritoryID
	m.viewMaster(func(tx *store.Tx) (err error) { south, _, err = tx.TerritoryByCode("south"); return err })
	m.commitAtMaster(m.create(catalog.Account, accName, crm.TextValue("not theirs"), accTerritory, crm.TextValue("south")))
	m.must(m.advance(time.Second))
	m.resetRecording()
	var sent []*syncproto.Batch
	m.intercept = func(f syncproto.Frame) []syncproto.Frame { // the real replica receives nothing
		if b, ok := f.(*syncproto.Batch); ok {
			sent = append(sent, b)
		}
		return nil
	}
	ask := func(number uint32, wants ...syncproto.TerritoryRepair) {
		m.must(m.sendToMaster(&syncproto.Repair{Number: number, Cursor: m.fsm.Head(), Territories: wants}))
		act, err := m.serverSession.Poll()
		m.must(m.do(act, err))
	}
	headOffice := syncproto.TerritoryRepair{Territory: crm.HeadOffice, Buckets: syncproto.AllBuckets()}
	ask(1, syncproto.TerritoryRepair{Territory: south}, headOffice, syncproto.TerritoryRepair{Territory: m.north()})
	onlyNorthSums := len(sent) == 1 && len(sent[0].Sums) == 1 && sent[0].Sums[0].Territory == m.north()
	if !onlyNorthSums || len(sent[0].Buckets)+len(sent[0].Items) > 0 || sent[0].Repair != 1 {
		t.Fatalf("answered with %+v", sent)
	}
	for n := range uint32(100) {
		ask(2+n, syncproto.TerritoryRepair{Territory: m.north(), Buckets: syncproto.AllBuckets()})
	}
	if len(sent) != 8 {
		t.Errorf("got %d immediate answers to the repair flood, want 8", len(sent))
	}
	for range 3 {
		m.clock = m.clock.Add(10 * time.Second)
		act, err := m.serverSession.Poll()
		m.must(m.do(act, err))
	}
	if len(sent) != 9 || sent[8].Repair != 101 {
		t.Errorf("%d were answered after half a minute, the last with number %d", len(sent), sent[len(sent)-1].Repair)
	}
}

// clone returns a second replica with a copy of this one's files.
func (m *repairFixture) clone() *repairFixture {
	m.t.Helper()
	w := *m.fixture
	other := &repairFixture{fixture: &w, dir: m.t.TempDir()}
	m.must(m.branch.Close())
	files, err := filepath.Glob(filepath.Join(m.dir, "*.db"))
	m.must(err)
	for _, f := range files {
		raw, err := os.ReadFile(f)
		m.must(err)
		m.must(os.WriteFile(filepath.Join(other.dir, filepath.Base(f)), raw, 0o600))
	}
	m.open()
	other.open()
	other.recordFrames()
	return other
}

// A base with corruption outside the records is bootstrapped again once a master responds. Pending edits
// are kept.
func TestRepair_RebuildsBaseWithCorruptMetadata(t *testing.T) {
	m := newRepairFixture(t, 20)
	m.disconnect()
	pending := m.commit(m.account("pending"))
	m.updateRawBase(func(tx *bolt.Tx) error {
		b := tx.Bucket([]byte("outcome"))
		return b.Put(make([]byte, 12), []byte("not an outcome"))
	})
	m.resetRecording()
	if m.scrub() == 0 {
		t.Fatal("the scrub found nothing")
	}
	if s := m.branch.Status(); !s.Ready || s.Cursor == 0 || s.Corruption == "" || m.alertCount() != 1 {
		t.Errorf("before a master answers: %+v, %d alerts", s, m.alertCount())
	}
	m.must(m.connect())
	m.must(m.advance(time.Second))
	m.checkConverged()
	if o, ok, err := m.branch.Outcome(pending); err != nil || !ok || o.Kind != crm.Accepted {
		t.Errorf("outcome %+v %v %v", o, ok, err)
	}
	if s := m.branch.Status(); s.Corruption != "" || m.scrub() != 0 {
		t.Errorf("afterwards: %+v", s)
	}
}

// A corrupt tombstone is dropped, whether a scrub or a read finds it.
func TestRepair_DropsCorruptTombstone(t *testing.T) {
	for _, scrub := range []bool{true, false} {
		m := newRepairFixture(t, 10)
		r := m.firstAccount()
		m.commitAtMaster(crm.Op{Kind: crm.OpDelete, Entity: r.Entity, Record: r.ID, BaseVersion: crm.Version{Rev: m.fsm.Head()}})
		m.must(m.advance(time.Second))
		m.checkConverged()
		m.updateRawBase(func(tx *bolt.Tx) error {
			tombstones := tx.Bucket([]byte("dead"))
			key := append(binary.BigEndian.AppendUint16(nil, uint16(r.Entity)), r.ID[:]...)
			v := bytes.Clone(tombstones.Get(key))
			v[len(v)-1] ^= 1
			return tombstones.Put(key, v)
		})
		m.must(m.connect())
		m.resetRecording()
		if scrub && m.scrub() != 1 {
			t.Error("the scrub found nothing")
		}
		if !scrub {
			_, err := m.branch.Read(t.Context(), crm.Consistency{}, func(rd *store.Reader) error { _, err := rd.Record(r.Entity, r.ID); return err })
			if crm.CodeOf(err) != crm.CodeCorrupt {
				t.Errorf("read: %v", err)
			}
		}
		m.must(m.advance(time.Second))
		m.checkConverged()
		if m.alertCount() != 1 || m.count("↑repair") > 0 || m.branch.Status().Corruption != "" {
			t.Errorf("%d alerts, %v, %+v", m.alertCount(), m.fixture.log, m.branch.Status())
		}
	}
}

// reopenMaster restarts the master on another store file.
func (w *fixture) reopenMaster(path string) {
	w.t.Helper()
	w.must(w.fsm.Close())
	var err error
	w.fsm, err = fsm.Open(fsm.Config{Business: rule.Business{}, Path: path, Store: storeOptions, Now: w.now})
	w.must(err)
	machine := w.fsm
	w.t.Cleanup(func() { _ = machine.Close() })
	w.startServer()
}

// A record on the master itself is corrupt, which is detected when the record changes. Replicas that
// disagree with the master keep their data, report the mismatch, keep pushing, and recover with a healthy
// master. The masters' state hashes diverge, which identifies the corrupt one.
func TestRepair_CorruptMaster(t *testing.T) {
	m := newRepairFixture(t, 40)
	r := m.firstAccount()
	m.disconnect()
	corruptPath, healthyPath := m.fsm.DB().Path(), filepath.Join(t.TempDir(), "healthy.db")
	copyMaster(m.t, m.fsm, healthyPath)
	index, seq, chain := m.index, m.seq, m.chain
	m.reopenMaster(healthyPath)
	db, err := bolt.Open(corruptPath, 0o600, nil)
	m.must(err)
	m.must(db.Update(func(tx *bolt.Tx) error {
		w := r.Clone()
		w.Cell(accName).Value = crm.TextValue("not what was decided")
		return liveBucket(tx, w.Entity).Put(w.ID[:], withChecksum(w))
	}))
	m.must(db.Close())
	version, cells := crm.Version{Rev: r.Stamp.Rev}, []crm.Input{{Field: accDescription, Value: crm.TextValue("news")}}
	edit := crm.Op{Kind: crm.OpPatch, Entity: r.Entity, Record: r.ID, BaseVersion: version, Cells: cells}

	initialHash, err := m.fsm.StateHash()
	m.must(err)
	m.commitAtMaster(edit)
	after, err := m.fsm.StateHash()
	m.must(err)
	m.index, m.seq, m.chain = index, seq, chain
	m.reopenMaster(corruptPath)
	if sum, err := m.fsm.StateHash(); err != nil || sum != initialHash {
		t.Error("the masters differ before anything is decided")
	}
	m.commitAtMaster(edit)
	if sum, err := m.fsm.StateHash(); err != nil || sum == after {
		t.Error("the masters' state hashes do not identify the corrupt master")
	}

	other := m.clone()
	for _, b := range []*repairFixture{m, other} {
		cursor := b.branch.Status().Cursor
		b.resetRecording()
		for n := range 3 {
			b.must(b.connect())
			err := b.advance(time.Second)
			if crm.CodeOf(err) != replica.CodeDiverged {
				t.Fatalf("session %d: %v", n, err)
			}
		}
		s := b.branch.Status()
		if s.Cursor != cursor || !s.RepairStuck || len(s.Diverged) != 1 {
			t.Errorf("status = %+v, want an unchanged cursor and a stuck repair of one territory", s)
		}
		if n := b.alertCount(); n != 2 {
			t.Errorf("%d alerts, want one for the mismatch and one for the failed repairs:\n%s", n, b.log.String())
		}
		if n := b.count("↑repair"); n > 6+2*2 {
			t.Errorf("%d repairs in three sessions", n)
		}
		if found, err := b.branch.Check(t.Context()); err != nil || len(found) > 0 {
			t.Errorf("check: %v %v", found, err)
		}
	}
	m.reopenMaster(healthyPath)
	m.resetRecording()
	m.must(m.connect())
	m.must(m.advance(time.Second))
	m.checkConverged()
	if m.branch.Status().RepairStuck || m.alertCount() > 0 {
		t.Errorf("%+v\n%s", m.branch.Status(), m.log.String())
	}
}

// A check on a running replica identifies the bucket and triggers its repair.
func TestRepair_TriggeredByCheck(t *testing.T) {
	m := newRepairFixture(t, 50)
	r := m.firstAccount()
	m.tamperWithAccounts(1)
	found, err := m.branch.Check(t.Context())
	m.must(err)
	if len(found) == 0 {
		t.Fatal("the check found nothing")
	}
	for _, f := range found {
		if f.File == "base" && f.Territory == r.Territory && f.DigestBucket == r.ID[15] {
			continue
		}
		if f.Territory != 0 { // index rows have no bucket
			t.Errorf("found %+v", f)
		}
	}
	m.must(m.connect())
	m.must(m.advance(time.Second))
	m.checkConverged()
	if n := m.counter("tradepost_state_repaired_records_total"); n != 1 {
		t.Errorf("%v records repaired", n)
	}
}

// After random corruption, edits on both sides, disconnects and restarts, the replica converges with the
// master and loses nothing.
func TestRepair_ConvergesAfterRandomFaults(t *testing.T) {
	seeds := 6
	if testing.Short() {
		seeds = 2
	}
	repairs := 0
	for seed := range byte(seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := newRepairFixture(t, 60)
			m.rand = rand.NewChaCha8([32]byte{seed, 1})
			rng := rand.New(rand.NewChaCha8([32]byte{seed, 2}))
			var pending []crm.Seq
			for range 25 {
				switch rng.IntN(8) {
				case 0, 1:
					m.commitAtMaster(withCell(m.create(catalog.Account, accName, crm.TextValue("office"), accTerritory, crm.TextValue("north")), largeCell))
				case 2:
					r := m.randomAccount(rng)
					head := crm.Version{Rev: m.fsm.Head()}
					cells := []crm.Input{{Field: accName, Value: crm.TextValue("renamed")}}
					m.commitAtMaster(crm.Op{Kind: crm.OpPatch, Entity: r.Entity, Record: r.ID, BaseVersion: head, Cells: cells})
				case 3:
					pending = append(pending, m.commit(m.account("branch")))
				case 4:
					m.scrub()
				case 5:
					m.disconnect()
				default:
					m.corruptRandomly(rng)
				}
				if m.replicaSession == nil && rng.IntN(2) == 0 {
					m.must(m.connect())
				}
				if m.replicaSession != nil {
					if err := m.advance(time.Duration(rng.IntN(1000)) * time.Millisecond); err != nil {
						m.disconnect()
					}
				}
			}
			m.scrub()
			m.must(m.connect())
			m.must(m.advance(time.Minute))
			if n := m.scrub(); n > 0 {
				t.Errorf("got %d scrub findings after the repair, want 0", n)
			}
			m.checkConverged()
			for _, seq := range pending {
				if o, ok, err := m.branch.Outcome(seq); err != nil || !ok || o.Kind != crm.Accepted {
					t.Errorf("edit %d: %+v %v %v", seq, o, ok, err)
				}
			}
			repairs += strings.Count(m.log.String(), "territory repaired")
		})
	}
	if t.Logf("%d repairs", repairs); repairs < seeds {
		t.Errorf("only %d repairs", repairs)
	}
}

func (m *repairFixture) randomAccount(rng *rand.Rand) *crm.Record {
	var list []*crm.Record
	m.viewMaster(func(tx *store.Tx) error {
		for r, err := range tx.Scan(catalog.Account) {
			if err != nil {
				return err
			}
			list = append(list, r.Clone())
		}
		return nil
	})
	return list[rng.IntN(len(list))]
}

// corruptRandomly corrupts some of the replica's records and digests.
func (m *repairFixture) corruptRandomly(rng *rand.Rand) {
	m.updateRawBase(func(tx *bolt.Tx) error {
		for range 1 + rng.IntN(4) {
			r := m.randomAccount(rng)
			v := bytes.Clone(liveBucket(tx, r.Entity).Get(r.ID[:]))
			if v == nil {
				continue // not replicated yet
			}
			var err error
			switch rng.IntN(4) {
			case 0:
				v[rng.IntN(len(v))] ^= 1 << rng.IntN(8)
				err = liveBucket(tx, r.Entity).Put(r.ID[:], v)
			case 1:
				if r, err = crm.DecodeRecord(r.Entity, r.ID, v[4:]); err == nil {
					r.Stamp.Actor += "!"
					err = liveBucket(tx, r.Entity).Put(r.ID[:], withChecksum(r))
				} else {
					err = nil // already corrupt
				}
			case 2:
				err = liveBucket(tx, r.Entity).Delete(r.ID[:])
			case 3:
				digestKey := append(binary.BigEndian.AppendUint32(nil, uint32(r.Territory)), r.ID[15])
				err = tx.Bucket([]byte("digest")).Put(digestKey, bytes.Repeat([]byte{byte(rng.IntN(256))}, 40))
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// Reports reflect a repair, although no edit changed the record.
func TestRepair_UpdatesReports(t *testing.T) {
	m := newRepairFixture(t, 50)
	r := m.firstAccount()
	m.updateRawBase(func(tx *bolt.Tx) error {
		w := r.Clone()
		w.Cell(accName).Value = crm.TextValue("forged")
		return liveBucket(tx, w.Entity).Put(w.ID[:], withChecksum(w))
	})
	columns := store.NewColumns(0)
	forged := func() (n int) {
		_, err := m.branch.Read(t.Context(), crm.Consistency{}, func(rd *store.Reader) error {
			def, err := report.Parse(rd.Schema(), rd.Schema().Entity("account"), "name", "count", "", "", 0)
			if err != nil {
				return err
			}
			res, err := columns.Run(t.Context(), rd, def)
			if err != nil {
				return err
			}
			for _, row := range res.Rows {
				if row[0].String() == "forged" {
					n++
				}
			}
			return nil
		})
		m.must(err)
		return n
	}
	if forged() != 1 {
		t.Fatal("the report does not show what was forged")
	}
	m.scrub()
	m.must(m.connect())
	m.must(m.advance(time.Second))
	m.checkConverged()
	if forged() != 0 {
		t.Error("the report still shows the forged value after the repair")
	}
}
