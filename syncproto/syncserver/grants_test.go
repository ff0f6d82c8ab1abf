package syncserver_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A site that loses a territory, or gets it anew, in the middle of a catch-up ends
// with what the masters have, and nothing looks damaged on the way: neither what
// has moved to that territory nor what has left it since.
func TestGrants_ChangeAmidACatchUp(t *testing.T) {
	for _, c := range []struct {
		name   string
		behind func(g *granted) // while the branch is away
		amid   func(g *granted) // after the first part was read
	}{
		{"lost", func(g *granted) { g.patch(accTerr, crm.TextValue("south")); g.patch(accDescription, bulk) }, func(g *granted) { g.grant("north") }},
		{"given anew", func(g *granted) { g.patch(accDescription, bulk) }, func(g *granted) {
			g.grant("north")
			g.grant("north", "south")
			g.patch(accTerr, crm.TextValue("west"))
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := newGranted(t, map[string]string{"lost": "north", "given anew": "south"}[c.name])
			c.behind(g)
			parts := 0
			g.mangle = func(f syncproto.Frame) []syncproto.Frame {
				if b, ok := f.(*syncproto.Batch); ok && !b.Final {
					if parts++; parts == 1 {
						c.amid(g)
					}
				}
				return []syncproto.Frame{f}
			}
			g.must(g.connect())
			g.must(g.pass(time.Second))
			if n := g.count("↑repair"); n > 0 || parts == 0 {
				t.Errorf("%d parts, %d repairs", parts, n)
			}
			g.equal()
		})
	}
}

// A replica that fetches a territory again, as after a restore of the masters, resumes
// after a disconnect even if it has not yet reached the Rev of its grant or of the last trim.
func TestFeed_ResumesAWholeTerritoryBelowTheCursor(t *testing.T) {
	g := newGranted(t, "north")
	staged := g.fsm.Head() - 10 // the last ten accounts are missing
	g.grant("south")
	g.grant("north", "south")
	g.apply(master.TrimEntry{Rev: g.fsm.Head()})

	g.must(g.fsm.DB().View(func(tx *store.Tx) error {
		north, _, err := tx.TerritoryByCode("north")
		g.must(err)
		h := &syncproto.Hello{Node: crm.NodeID(g.id.Node), Cursor: g.fsm.Head(), Staged: staged, Resend: []crm.TerritoryID{north}}
		b, err := syncserver.NewFeed(new(syncserver.Rosters), g.id.Site, h, &syncproto.Welcome{}).Next(tx)
		if err == nil && len(b.Items) != 10 {
			t.Errorf("the feed resumes with %d records, want 10", len(b.Items))
		}
		return err
	}))
}

// A granted is a world whose branch holds north and south, and has accounts in
// one of them.
type granted struct {
	*world
	accounts []crm.RecordID
}

func newGranted(t *testing.T, territory string) *granted {
	g := &granted{world: newWorld(t)}
	g.office(g.create(crm.EntityTerritory, crm.TerritoryCode, crm.TextValue("west"), crm.TerritoryName, crm.TextValue("West")))
	g.grant("north", "south")
	for range 30 {
		a := g.create(catalog.Account, accName, crm.TextValue("a"), accTerr, crm.TextValue(territory), accDescription, crm.TextValue("a"))
		g.office(a)
		g.accounts = append(g.accounts, a.Record)
	}
	g.must(g.connect())
	g.must(g.pass(time.Second))
	g.hangUp()
	return g
}

// bulk is so large that a catch-up with 30 of them goes in parts.
var bulk = crm.TextValue(strings.Repeat("b", 12_000))

func (g *granted) grant(territories ...string) {
	g.office(crm.Op{Kind: crm.OpPatch, Entity: crm.EntitySite, Record: g.site, Seen: crm.Token{Rev: g.fsm.Head()},
		Cells: []crm.Input{{Field: crm.SiteTerritories, Value: crm.ChoicesValue(territories...)}}})
}

// patch sets a field of every account, one after the other.
func (g *granted) patch(f crm.FieldID, v crm.Value) {
	for _, id := range g.accounts {
		g.office(crm.Op{Kind: crm.OpPatch, Entity: catalog.Account, Record: id, Seen: crm.Token{Rev: g.fsm.Head()}, Cells: []crm.Input{{Field: f, Value: v}}})
	}
}
