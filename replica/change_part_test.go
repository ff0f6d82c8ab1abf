package replica

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// searchBase returns the number of records in the base that a search finds, even if the node is not ready.
func (b *branch) searchBase(text string) (n int) {
	b.t.Helper()
	b.want(b.files.base.View(func(tx *store.Tx) error {
		r, err := store.NewReader(tx, nil)
		if err != nil {
			return err
		}
		hits, err := r.Search(text, nil, 100)
		n = len(hits)
		return err
	}), nil)
	return n
}

// The parts of a bootstrap are staged, and loaded before the node is ready. A record that has become unreadable by
// then restarts the bootstrap.
func TestBootstrap_LoadsAfterTheLastPart(t *testing.T) {
	for _, corrupt := range []bool{false, true} {
		t.Run(fmt.Sprint("corrupt ", corrupt), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				m := newScriptedMaster(t)
				createAccounts(m, 300)
				m.partItems, m.stopAfterParts = 20, 12
				b := start(t, m, t.TempDir(), func(c *Config) { c.PartItems = 30 })
				m.disconnect()
				synctest.Wait()
				b.want(b.searchBase("bulk"), 0)
				data, err := os.ReadFile(b.files.base.Path())
				b.want(err, nil)
				b.want(bytes.Contains(data, []byte("bulk 11")), true)
				if corrupt {
					f, err := os.OpenFile(b.files.base.Path(), os.O_WRONLY, 0)
					b.want(err, nil)
					_, err = f.Write(bytes.ReplaceAll(data, []byte("bulk 11"), []byte("hulk 11")))
					b.want(errors.Join(err, f.Close()), nil)
				}
				m.set(func() { m.down, m.stopAfterParts = false, 0 })
				time.Sleep(5 * time.Minute)
				synctest.Wait()
				b.want(b.Ready(), nil)
				b.want(m.lastHello().Staged.AsOf == 0, corrupt)
				b.want(b.searchBase("bulk 11"), 11)
				b.want(b.searchBase("bulk 299"), 1)
				b.wantSameAs(m)
				b.wantConsistent()
			})
		})
	}
}

// connectByHand returns the two ends of a session that the test drives.
func (b *branch) connectByHand(m *scriptedMaster) (*pull, *scriptedFeed) {
	b.state.updatePosition(func(p *position) { p.timeline = m.timeline }) // as a Welcome would
	m.states[replicaNode] = &store.NodeState{Node: replicaNode}
	return &pull{applier: b.applier}, &scriptedFeed{m: m, node: replicaNode}
}

// receiveParts applies the feed's parts, and returns the final batch without applying it.
func (b *branch) receiveParts(p *pull, f *scriptedFeed) *syncproto.Batch {
	b.t.Helper()
	for {
		batch := f.next()
		if batch.Final {
			return batch
		}
		b.want(p.handleBatch(batch), nil)
	}
}

// Records change while a bootstrap runs, and also after its load if the final batch then fails.
func TestBootstrap_KeepsTheLatestStateOfEachRecord(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(create(crm.EntityTerritory, "territory west", text(crm.TerritoryCode, "west"), text(crm.TerritoryName, "Not granted")))
		createAccounts(m, 100)
		m.partItems = 10
		loads, failAfterLoad := 0, true
		b := open(t, m, t.TempDir(), func(c *Config) {
			c.PartItems = 1
			c.Store.Disk = &store.Disk{Before: func(op store.DiskOp, _ string) error {
				if op == store.DiskCompact {
					loads++
				} else if op == store.DiskCommit && loads > 0 && failAfterLoad {
					return syscall.ENOSPC
				}
				return nil
			}}
		})
		p, feed := b.connectByHand(m)
		// edit commits op and enough other edits that it arrives in a part of its own.
		fillers := 0
		edit := func(kind crm.OpKind, name string, cells ...crm.Input) *syncproto.Batch {
			m.edit(crm.Op{Kind: kind, Entity: catalog.Account, Record: id(name), BaseVersion: crm.Version{Rev: m.head()}, Cells: cells})
			for range 12 {
				fillers++
				m.edit(account(fmt.Sprint("filler ", fillers), text(accTerritory, "north")))
			}
			unread := *feed
			final := b.receiveParts(p, feed)
			feed.cursor, feed.started, feed.sentRev = unread.cursor, unread.started, b.state.position().stagedRev
			return final
		}
		edit(crm.OpPatch, "bulk 0", text(accName, "first"))
		edit(crm.OpPatch, "bulk 0", text(accName, "second"))
		edit(crm.OpDelete, "bulk 1")
		edit(crm.OpDelete, "bulk 2")
		edit(crm.OpRestore, "bulk 2")
		final := edit(crm.OpPatch, "bulk 3", text(accTerritory, "west"))
		b.want(crm.CodeOf(p.handleBatch(final)), crm.CodeDiskFull)
		b.want(loads, 1)
		b.wantConsistent()

		failAfterLoad = false
		edit(crm.OpPatch, "bulk 4", text(accName, "after the load"))
		b.want(p.handleBatch(edit(crm.OpDelete, "bulk 5")), nil)
		b.want(b.Ready(), nil)
		wantNames := map[string]string{
			"bulk 0": "second", "bulk 1": "-", "bulk 2": "bulk 2", "bulk 3": "-", "bulk 4": "after the load", "bulk 5": "-",
		}
		for name, want := range wantNames {
			b.want(b.field(name, accName), want)
		}
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

// The records of the parts are validated when they are loaded.
func TestBootstrap_RefusesARecordFromTheFuture(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		createAccounts(m, 100)
		m.partItems = 10
		b := open(t, m, t.TempDir(), func(c *Config) { c.PartItems = 1 })
		p, feed := b.connectByHand(m)
		final := b.receiveParts(p, feed)
		future := &crm.Record{Territory: crm.Shared, Stamp: crm.Stamp{Rev: final.To + 1}}
		b.want(p.handleBatch(&syncproto.Batch{Timeline: final.Timeline, To: final.To, Upto: syncproto.EndOfRev(b.state.position().stagedRev),
			Items: []syncproto.Item{{Kind: syncproto.ItemRecord, Entity: catalog.Account, ID: id("future"), Body: crm.AppendRecord(nil, future)}}}), nil)
		if err := p.handleBatch(final); err == nil || !strings.Contains(err.Error(), id("future").String()) {
			t.Errorf("the final batch: %v, want an error about the record", err)
		}
		b.want(b.state.position().stagedRev, crm.Rev(0))
		b.want(crm.CodeOf(b.Ready()), crm.CodeUnavailable)
	})
}
