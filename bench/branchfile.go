package main

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/store"
)

// A bulk load writes batches of growing size, one transaction each. A batch has at least minLoadBatch
// records, and at least 1/loadBatchDivisor of the entity's records written so far. Small transactions
// rewrite a page of every index for only a few records. A large transaction on a small index takes
// quadratic time, because bbolt splits pages only at commit.
const (
	minLoadBatch     = 2000
	loadBatchDivisor = 8
)

const siteName = "branch"

// openBranch writes the base file of a replica that holds all territories, and opens the replica on it.
// The replica cannot connect to any master and is not started.
func openBranch(dir string, d *data) (*replica.Replica, error) {
	db, err := store.Open(filepath.Join(dir, "base.db"), store.Options{NoSync: true})
	if err != nil {
		return nil, err
	}
	l := &loader{db: db}
	l.putMetadata()
	for it := range d.items(benchEntities()) {
		if l.put(it); l.err != nil {
			break
		}
	}
	l.flush()
	if err := errors.Join(l.err, db.Close(), createEmptyJournal(dir)); err != nil {
		return nil, err
	}
	return replica.Open(replica.Config{Business: rule.Business{}, Dir: dir, ID: replica.ID{Cluster: "bench", Site: siteName, Node: 2},
		Dial:    func(context.Context, string) (net.Conn, error) { return nil, errors.New("this branch has no WAN") },
		Masters: func() []string { return nil }})
}

// createEmptyJournal creates a journal with no edits. A replica refuses to open a base that has no
// journal.
func createEmptyJournal(dir string) error {
	j, err := store.OpenJournal(filepath.Join(dir, "journal.db"), store.Options{})
	if err != nil {
		return err
	}
	return j.Close()
}

// A loader writes records directly to a store, as if a master had committed them.
type loader struct {
	db      *store.DB
	rev     crm.Rev
	batch   []*crm.Record // records of one entity, except that schema definitions are batched together
	written int           // records of the batch's entity that were already written
	err     error
}

// putMetadata writes what the records depend on: the schema, the territories and the branch's site.
func (l *loader) putMetadata() {
	for _, e := range benchEntities() {
		for _, op := range crm.MetadataOps(e) {
			l.put(item{entity: op.Entity, id: op.Record, region: -1, cells: op.Cells})
		}
	}
	for _, op := range catalog.PipelineRequest("bench").Ops {
		l.put(item{entity: op.Entity, id: op.Record, region: -1, cells: op.Cells})
	}
	var codes []string
	for n := range regions {
		codes = append(codes, territoryCode(n))
		l.put(item{entity: crm.EntityTerritory, id: recordID(crm.EntityTerritory, n+1), region: -1, cells: []crm.Input{
			{Field: crm.TerritoryCode, Value: crm.TextValue(territoryCode(n))}, {Field: crm.TerritoryName, Value: crm.TextValue(regions[n])},
			{Field: crm.TerritoryNumber, Value: crm.IntegerValue(int64(crm.FirstTerritory) + int64(n))}}})
	}
	l.put(item{entity: crm.EntitySite, id: recordID(crm.EntitySite, 1), region: -1, cells: []crm.Input{
		{Field: crm.SiteName, Value: crm.TextValue(siteName)}, {Field: crm.SiteTerritories, Value: crm.ChoicesValue(codes...)},
		{Field: crm.SiteHome, Value: crm.TextValue(codes[0])}}})
	l.flush() // the records that follow need this schema
}

func (l *loader) put(it item) {
	if len(l.batch) > 0 && !it.entity.IsSystem() && l.batch[0].Entity != it.entity {
		l.flush()
		l.written = 0
	}
	l.rev++
	s := crm.Stamp{Rev: l.rev, HLC: crm.NewHLC(dataStart.UnixMilli() + int64(l.rev)*1000), Node: 1, Seq: crm.Seq(l.rev), Actor: "bench"}
	r := &crm.Record{Entity: it.entity, ID: it.id, Territory: crm.Shared, Root: it.root, Schema: 1, Stamp: s, Entered: l.rev}
	if it.region >= 0 {
		r.Territory = crm.FirstTerritory + crm.TerritoryID(it.region)
	}
	for _, in := range it.cells {
		c := crm.Cell{Field: in.Field, Value: in.Value, Stamp: s}
		for range in.Value.Set() {
			c.Elems = append(c.Elems, s)
		}
		r.Cells = append(r.Cells, c)
	}
	l.batch = append(l.batch, r)
	if len(l.batch) >= max(minLoadBatch, l.written/loadBatchDivisor) {
		l.flush()
	}
}

func (l *loader) flush() {
	if l.err != nil {
		return
	}
	l.err = l.db.Update(func(tx *store.Tx) error {
		for _, r := range l.batch {
			if err := tx.Put(r); err != nil {
				return err
			}
		}
		return errors.Join(tx.SetRev(l.rev), tx.SetTimeline(1))
	})
	l.written += len(l.batch)
	l.batch = l.batch[:0]
}

// makeBranch calls openBranch and notes how long it took.
func (b *bench) makeBranch(d *data) (*replica.Replica, error) {
	dir, err := b.subdir("branch")
	if err != nil {
		return nil, err
	}
	began := time.Now()
	r, err := openBranch(dir, d)
	if err == nil {
		b.note("Tradepost's base file, indexes and search words included, written in %s", formatDuration(time.Since(began)))
	}
	return r, err
}
