package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	opRepair     = "repair of a territory with one bad bucket of 256"
	opRepairFull = "repair of a territory with 256 bad buckets (full resync)"
)

// repairs measures how long a replica takes to repair corrupted records, from the end of the scrub that
// found them until every digest matches the master's.
var repairs = section{name: "repair", title: "Repair", operations: []string{opRepair, opRepairFull}, measure: (*bench).measureRepairs}

// repairRecords is the number of records on the replica in a full run. Nearly all are in one territory.
const repairRecords = 100_000

func (b *bench) measureRepairs(ctx context.Context) (err error) {
	dir, err := b.subdir("repair")
	if err != nil {
		return err
	}
	c := &cluster{dir: dir}
	defer func() { err = errors.Join(err, c.close()) }()
	link := &meter{}
	m, err := c.startMeteredMaster(ctx, link)
	if err != nil {
		return err
	}
	if err := errors.Join(c.createTerritories(ctx), c.createSite(ctx, siteName)); err != nil {
		return err
	}
	d := makeData(42, float64(min(repairRecords, b.nodeRecords))/recordsAtScaleOne, 0)
	for i := range d.accounts {
		d.accounts[i].region = 0
	}
	if _, err := fill(ctx, m, d.items(builtinEntities())); err != nil {
		return err
	}
	branch, err := c.join(ctx, siteName, auth.RoleReplica, siteName, c.env(nil))
	if err != nil {
		return err
	}
	if err := branch.awaitReady(ctx); err != nil {
		return err
	}
	for _, r := range []struct {
		operation string
		buckets   int
	}{{opRepair, 1}, {opRepairFull, store.DigestBuckets}} {
		if !b.selected(r.operation) {
			continue
		}
		out, err := corruptAndRepair(ctx, branch, c, link, r.buckets)
		if err != nil {
			return fmt.Errorf("%s: %w", r.operation, err)
		}
		b.add(row{operation: r.operation, ours: out})
	}
	return nil
}

// corruptAndRepair corrupts the given number of digest buckets in the largest territory, runs a scrub, and
// returns the duration and traffic of the repair, formatted for the result table.
func corruptAndRepair(ctx context.Context, branch *member, c *cluster, link *meter, buckets int) (string, error) {
	if err := branch.stop(); err != nil {
		return "", err
	}
	records, err := corruptBuckets(filepath.Join(branch.settings.Dir, "base.db"), buckets)
	if err != nil {
		return "", err
	}
	if err := branch.start(c.env(nil)); err != nil {
		return "", err
	}
	r := branch.Replica()
	if err := poll(ctx, func() error { return checkUpToDate(r.Status()) }); err != nil {
		return "", err
	}
	before := link.read()
	_, found, err := r.ScrubBase(ctx, nil, 1<<40)
	if err != nil || found == 0 {
		return "", errors.Join(err, errors.New("the scrub found nothing"))
	}
	began := time.Now()
	err = poll(ctx, func() error {
		if s := r.Status(); s.RepairedTerritories == 0 || len(s.Diverged) > 0 {
			return fmt.Errorf("not repaired: %+v", s)
		}
		return nil
	})
	took := time.Since(began)
	sentKiB := float64(link.read().minus(before).down.wireBytes()) / 1024
	return fmt.Sprintf("%s and %s KiB for %s records",
		formatDuration(took), formatThousands(sentKiB), formatThousands(float64(records))), err
}

func checkUpToDate(s replica.Status) error {
	if s.VerifiedRev == 0 || s.Cursor < s.Revision || !s.Connected {
		return errors.New("the branch is not up to date")
	}
	return nil
}

// corruptBuckets changes one record in each of the given number of digest buckets in the largest
// territory, keeping the record's checksum valid. It returns the number of records in that territory.
func corruptBuckets(path string, buckets int) (records int, err error) {
	db, err := store.Open(path, store.Options{})
	if err != nil {
		return 0, err
	}
	var largest []*crm.Record
	err = db.View(func(tx *store.Tx) error {
		for t := range tx.Territories() {
			territoryRecords, err := liveRecordsOf(tx, t)
			if err != nil {
				return err
			}
			if len(territoryRecords) > len(largest) {
				largest = territoryRecords
			}
		}
		return nil
	})
	if err := errors.Join(err, db.Close()); err != nil {
		return 0, err
	}
	file, err := bolt.Open(path, 0o600, nil)
	if err != nil {
		return 0, err
	}
	corrupted := map[byte]bool{}
	err = file.Update(func(tx *bolt.Tx) error {
		for _, r := range largest {
			b := r.ID[len(r.ID)-1]
			if corrupted[b] || len(corrupted) == buckets || r.Entity.IsSystem() { // skip system records, which the node itself reads
				continue
			}
			corrupted[b] = true
			r.Stamp.Actor += "!"
			live := tx.Bucket([]byte("live")).Bucket(binary.BigEndian.AppendUint16(nil, uint16(r.Entity)))
			if err := live.Put(r.ID[:], encodeWithChecksum(r)); err != nil {
				return err
			}
		}
		return nil
	})
	return len(largest), errors.Join(err, file.Close())
}

// encodeWithChecksum encodes a live record as the base file stores it (docs/internals/storage-format.md).
func encodeWithChecksum(r *crm.Record) []byte {
	key := append(binary.BigEndian.AppendUint16(nil, uint16(r.Entity)), r.ID[:]...)
	body := crm.AppendRecord(nil, r)
	table := crc32.MakeTable(crc32.Castagnoli)
	return append(binary.BigEndian.AppendUint32(nil, crc32.Update(crc32.Checksum(key, table), table, body)), body...)
}

func liveRecordsOf(tx *store.Tx, t crm.TerritoryID) (out []*crm.Record, err error) {
	for e, err := range tx.Feed(t, 0) {
		if err != nil {
			return nil, err
		}
		r, err := tx.Record(e.Entity, e.ID)
		if err != nil {
			return nil, err
		}
		if !e.MovedOut && r != nil && !r.Deleted {
			out = append(out, r.Clone())
		}
	}
	return out, nil
}
