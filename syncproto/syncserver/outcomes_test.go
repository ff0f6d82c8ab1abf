package syncserver_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A branch whose base is gone gets it anew, however many of its edits were not
// plainly accepted: what became of each comes with its sentence.
func TestOutcomes_MoreThanAFrameHolds(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	w := newWorld(t)
	w.must(w.connect())
	w.must(w.pass(time.Second))
	w.hangUp()
	w.decided(edits)
	w.must(w.branch.Close())
	w.must(os.Remove(filepath.Join(w.dir, "base.db")))
	var err error
	w.branch, err = replica.Open(w.config)
	w.must(err)
	w.must(w.connect())
	w.must(w.pass(time.Minute))
	w.equal()
	for _, seq := range []crm.Seq{1, edits / 2, edits} {
		if o, ok, err := w.branch.Outcome(seq); err != nil || !ok || o.Kind != crm.Rejected || o.Message != sentence(seq) {
			t.Errorf("edit %d: %+v %v %v", seq, o, ok, err)
		}
	}
}

// What is written here of a rejected edit goes when the site has lost the territory,
// also if its outcome came in a part long before the last one.
func TestOutcomes_OfALostTerritoryInParts(t *testing.T) {
	w := newWorld(t)
	a := w.create(catalog.Account, accName, crm.TextValue("a"), accTerr, crm.TextValue("north"))
	w.office(a)
	w.must(w.connect())
	w.must(w.pass(time.Second))
	w.mangle = func(f syncproto.Frame) []syncproto.Frame { return nil }
	w.office(crm.Op{Kind: crm.OpPatch, Entity: crm.EntitySite, Record: w.site, Seen: crm.Token{Rev: w.fsm.Head()},
		Cells: []crm.Input{{Field: crm.SiteTerritories, Value: crm.ChoicesValue("south")}}})
	late := w.commit(crm.Op{Kind: crm.OpPatch, Entity: a.Entity, Record: a.Record, Cells: []crm.Input{{Field: accName, Value: crm.TextValue("secret")}}})
	w.must(w.pass(time.Second))
	w.hangUp()
	w.mangle = nil
	w.decided(edits)
	w.must(w.connect())
	w.must(w.pass(time.Minute))
	if o, ok, err := w.branch.Outcome(late); err != nil || !ok || o.Code != crm.CodeTerritory {
		t.Fatalf("the edit: %+v %v %v", o, ok, err)
	}
	journal, _ := w.branch.Files()
	w.must(journal.View(func(j *store.JTx) error {
		if e, where, err := j.Entry(late); err != nil || where != store.InTail || !e.Withheld {
			t.Errorf("it is kept in the journal: %+v %v %v", e, where, err)
		}
		return nil
	}))
}

// Outcomes that come up in the middle of a catch-up do not take back how far its
// records have come: a new session would send those again.
func TestOutcomes_InTheMiddleOfACatchUp(t *testing.T) {
	w := newWorld(t)
	for range 40 {
		w.office(w.create(catalog.Account, accName, crm.TextValue("a"), accTerr, crm.TextValue("north"), accDescription, crm.TextValue(strings.Repeat("x", 30_000))))
	}
	var upto crm.Rev
	parts := 0
	w.mangle = func(f syncproto.Frame) []syncproto.Frame {
		if b, ok := f.(*syncproto.Batch); ok && !b.Final {
			if parts++; b.Upto < upto {
				t.Errorf("a part with %d outcomes goes back from %d to %d", len(b.Outcomes), upto, b.Upto)
			}
			if upto = b.Upto; parts == 2 {
				w.decided(10_000)
			}
		}
		return []syncproto.Frame{f}
	}
	w.must(w.connect())
	w.must(w.pass(time.Second))
	if s := w.branch.Status(); s.Cursor != w.fsm.Head() || s.Decided != 10_000 || parts < 10 {
		t.Errorf("%d parts lead to %+v, the master is at %d", parts, s, w.fsm.Head())
	}
}

// So many outcomes are more than a frame holds, and more than waits in memory.
const edits = 80_000

func sentence(seq crm.Seq) string {
	return fmt.Sprintf("edit %d %s", seq, strings.Repeat("would have taken more than there is, ", 6))
}

// decided makes both files those of a branch that has made so many edits, each
// rejected at the head, but for those that were decided before.
func (w *world) decided(edits crm.Seq) {
	w.t.Helper()
	journal, _ := w.branch.Files()
	var id store.Identity
	w.must(journal.Update(func(j *store.JTx) (err error) {
		if id, err = j.Identity(); err != nil {
			return err
		}
		id.NextSeq, id.Chain = edits+1, crm.ChainHash{1}
		return j.SetIdentity(id)
	}))
	w.must(w.fsm.DB().Update(func(tx *store.Tx) error {
		n, _, err := tx.Node(branchNode)
		if err != nil {
			return err
		}
		for seq := n.LastSeq + 1; seq <= edits; seq++ {
			if err := tx.PutOutcome(crm.Outcome{Node: branchNode, Seq: seq, Rev: w.fsm.Head(), Kind: crm.Rejected, Code: crm.CodeGuard, Message: sentence(seq)}); err != nil {
				return err
			}
		}
		n.LastSeq, n.LastHash = edits, id.Chain
		return tx.SetNode(n)
	}))
}
