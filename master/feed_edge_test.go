package master

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

// sink returns a branch that applies batches from a stubFeed.
func (b *branch) sink() *branch {
	s := &branch{
		r:               b.r,
		cert:            b.cert,
		timeline:        b.timeline,
		base:            map[store.RecordKey]*crm.Record{},
		fullTerritories: map[crm.TerritoryID]bool{},
		digests:         map[crm.TerritoryID][16]byte{},
	}
	s.conn = syncproto.NewConn(discard{})
	return s
}

func TestFeed_DeletedInATerritoryGrantedSince(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		r.setGrants(m, "warsaw", "north")
		b := r.branch("warsaw", "Warsaw")
		r.read(m, func(tx *store.Tx) (err error) { b.timeline, err = tx.Timeline(); return err })
		id := newID()
		r.commit(m, createAccount(id, "acme", "north"))
		r.awaitHead(m)
		sink := b.sink()
		f := newStubFeed(r, b, &syncproto.Hello{Timeline: b.timeline, NextSeq: 1})
		sink.apply(f.nextBatch(t))

		version := crm.Version{Rev: crm.Pending - 1}
		r.commit(m, edittest.PatchOp(entityAccount, id, accountTerritory, crm.TextValue("south")))
		r.commit(m, crm.Op{Kind: crm.OpDelete, Entity: entityAccount, Record: id, BaseVersion: version})
		r.setGrants(m, "warsaw", "north", "south")
		r.awaitHead(m)
		f = newStubFeed(r, b, &syncproto.Hello{Timeline: b.timeline, NextSeq: 1, Cursor: sink.cursor})
		sink.apply(f.nextBatch(t))
		sink.assertDigestsMatch(m, crm.Shared, territory(r, "north"), territory(r, "south"))
	})
}

func TestFeed_RestoredTerritoryIsSentInFull(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		r.setGrants(m, "warsaw", "north")
		b := r.branch("warsaw", "Warsaw")
		r.read(m, func(tx *store.Tx) (err error) { b.timeline, err = tx.Timeline(); return err })
		r.commit(m, createAccount(newID(), "acme", "north"))
		r.awaitHead(m)
		sink := b.sink()
		f := newStubFeed(r, b, &syncproto.Hello{Timeline: b.timeline, NextSeq: 1})
		sink.apply(f.nextBatch(t))

		north := territory(r, "north")
		var rec crm.RecordID
		r.read(m, func(tx *store.Tx) error {
			e := tx.Schema().EntityByID(crm.EntityTerritory)
			id, _, err := tx.Lookup(e, e.FieldByID(crm.TerritoryCode), crm.TextValue("north"))
			rec = id
			return err
		})
		r.commit(m, crm.Op{Kind: crm.OpDelete, Entity: crm.EntityTerritory, Record: rec, BaseVersion: crm.Version{Rev: crm.Pending - 1}})
		r.awaitHead(m)
		sink.apply(f.nextBatch(t))
		purge(sink, north)
		r.commit(m, crm.Op{Kind: crm.OpRestore, Entity: crm.EntityTerritory, Record: rec, BaseVersion: crm.Version{Rev: crm.Pending - 1}})
		r.awaitHead(m)
		sink.apply(f.nextBatch(t))
		sink.assertDigestsMatch(m, crm.Shared, north)
	})
}
