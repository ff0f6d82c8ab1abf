package replica

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// A scenario is a random history of one branch and its master, with edits on both sides, outages, crashes
// and revoked grants. At the end no acknowledged edit may be missing, and both sides must be equal.
type scenario struct {
	t                 *testing.T
	rnd               *rand.Rand
	m                 *scriptedMaster
	b                 *branch
	accountCount      int                // number of accounts created
	created           map[crm.Seq]string // accounts whose creation was acknowledged at the branch
	acknowledgedEdits int
	southGranted      bool // whether the branch is granted the territory south
}

func TestReplica_RandomScenarios(t *testing.T) {
	seeds := 8
	if testing.Short() {
		seeds = 2
	}
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				s := &scenario{t: t, rnd: rand.New(rand.NewPCG(seed, 1)), m: newScriptedMaster(t), created: map[crm.Seq]string{}, southGranted: true}
				s.b = start(t, s.m, t.TempDir())
				for range 80 {
					s.step()
				}
				s.end()
			})
		})
	}
}

func (s *scenario) step() {
	switch k := s.rnd.IntN(100); {
	case k < 20:
		s.create()
	case k < 45:
		s.patch()
	case k < 65:
		s.editAtMaster()
	case k < 72:
		s.m.set(func() { s.m.holdFeed = !s.m.holdFeed })
	case k < 78:
		s.m.set(func() { s.m.busyReplies, s.m.gapReplies, s.m.partItems = s.rnd.IntN(3), s.rnd.IntN(2), s.rnd.IntN(2)*7 })
	case k < 84:
		s.m.disconnect()
	case k < 92:
		s.m.heal()
	case k < 94:
		s.crash()
	case k < 96:
		s.toggleGrant()
	default:
		time.Sleep(time.Duration(s.rnd.IntN(20)) * time.Second)
	}
	if s.rnd.IntN(4) == 0 {
		synctest.Wait()
	}
	if s.rnd.IntN(10) == 0 {
		s.b.wantConsistent()
	}
}

func (s *scenario) name(i int) string { return "story " + strconv.Itoa(i) }

func (s *scenario) territory() crm.Input {
	if s.southGranted && s.rnd.IntN(2) == 0 {
		return text(accTerritory, "south")
	}
	return text(accTerritory, "north")
}

func (s *scenario) create() {
	s.accountCount++
	name := s.name(s.accountCount)
	cells := []crm.Input{s.territory()}
	if s.rnd.IntN(3) == 0 {
		cells = append(cells, text(16, strconv.Itoa(s.rnd.IntN(8))))
	}
	r, err := s.b.Commit(s.t.Context(), crm.Request{Actor: "bea", Ops: []crm.Op{account(name, cells...)}})
	if err != nil {
		s.wantCode(err, crm.CodeDuplicateKey, crm.CodeTerritory, crm.CodeExists)
		return
	}
	s.created[r.Seq] = name
	s.acknowledgedEdits++
}

// patch edits a random account at the branch.
func (s *scenario) patch() {
	if s.accountCount == 0 {
		return
	}
	name := s.name(1 + s.rnd.IntN(s.accountCount))
	rec := s.b.record(catalog.Account, name)
	if rec == nil {
		return
	}
	seen := s.b.version(name)
	op := patch(catalog.Account, name, seen, text(accDescription, strconv.Itoa(s.rnd.IntN(1000))))
	switch s.rnd.IntN(6) {
	case 0:
		op.Cells = append(op.Cells, s.territory())
	case 1:
		op = crm.Op{Kind: crm.OpDelete, Entity: catalog.Account, Record: id(name), BaseVersion: seen}
	case 2:
		tags := []crm.Input{{Field: accTags, Value: crm.ChoicesValue(strconv.Itoa(s.rnd.IntN(5)))}}
		op = crm.Op{Kind: crm.OpSetAdd, Entity: catalog.Account, Record: id(name), BaseVersion: seen, Cells: tags}
	}
	if _, err := s.b.Commit(s.t.Context(), crm.Request{Actor: "bea", Ops: []crm.Op{op}}); err != nil {
		s.wantCode(err, crm.CodeDeleted, crm.CodeTerritory)
		return
	}
	s.acknowledgedEdits++
}

// editAtMaster makes a random edit at the master.
func (s *scenario) editAtMaster() {
	if s.accountCount == 0 || s.rnd.IntN(3) == 0 {
		s.accountCount++
		s.m.editAt(time.Now().UnixMilli(), account(s.name(s.accountCount), s.territory()))
		return
	}
	name := s.name(1 + s.rnd.IntN(s.accountCount))
	op := patch(catalog.Account, name, crm.Version{Rev: s.m.head() - crm.Rev(s.rnd.IntN(5))}, text(accDescription, "head "+strconv.Itoa(s.rnd.IntN(1000))))
	switch s.rnd.IntN(8) {
	case 0:
		op.Cells = []crm.Input{text(accTerritory, []string{"north", "south"}[s.rnd.IntN(2)])}
	case 1:
		op = crm.Op{Kind: crm.OpDelete, Entity: catalog.Account, Record: id(name), BaseVersion: op.BaseVersion}
	case 2:
		op = crm.Op{Kind: crm.OpRestore, Entity: catalog.Account, Record: id(name)}
	}
	s.m.editAt(time.Now().UnixMilli(), op)
}

// crash restarts the branch from a copy of its current files.
func (s *scenario) crash() {
	dir := copyFiles(s.t, s.b.dir)
	s.b.stop()
	s.b = start(s.t, s.m, dir)
}

func (s *scenario) toggleGrant() {
	kind := crm.OpSetRemove
	if !s.southGranted {
		kind = crm.OpSetAdd
	}
	s.southGranted = !s.southGranted
	s.m.edit(crm.Op{Kind: kind, Entity: crm.EntitySite, Record: id("site lisbon"), BaseVersion: crm.Version{Rev: s.m.head()},
		Cells: []crm.Input{{Field: crm.SiteTerritories, Value: crm.ChoicesValue("south")}}})
}

func (s *scenario) wantCode(err error, codes ...crm.Code) {
	s.t.Helper()
	for _, c := range codes {
		if crm.CodeOf(err) == c {
			return
		}
	}
	s.t.Errorf("commit: %v", err)
}

// end clears all faults and compares both sides.
func (s *scenario) end() {
	s.m.set(func() { s.m.down, s.m.holdFeed, s.m.busyReplies, s.m.gapReplies, s.m.partItems = false, false, 0, 0, 0 })
	time.Sleep(5 * time.Minute)
	synctest.Wait()
	s.b.want(s.b.Status().Outbox.Entries, 0)
	s.b.want(s.b.Status().Cursor, s.m.head())
	s.b.wantSameAs(s.m)
	s.b.wantConsistent()
	s.m.view(func(tx *store.Tx) {
		for seq, name := range s.created {
			rec, err := tx.Record(catalog.Account, id(name))
			if err != nil {
				s.t.Error(err)
			}
			accepted := s.b.outcome(seq) == "accepted"
			if accepted != (rec != nil && rec.Cell(accName).Stamp.Seq == seq) {
				s.t.Errorf("account %s from edit %d: outcome %s contradicts the master's record %v", name, seq, s.b.outcome(seq), rec)
			}
		}
	})
}
