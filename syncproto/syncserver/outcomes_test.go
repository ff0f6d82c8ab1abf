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

// A replica that lost its base can bootstrap again, however many of its edits were rejected. Every outcome
// arrives with its message.
func TestOutcomes_MoreThanAFrameHolds(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	w := newFixture(t)
	w.must(w.connect())
	w.must(w.advance(time.Second))
	w.disconnect()
	w.rejectEdits(manyEdits)
	w.must(w.branch.Close())
	w.must(os.Remove(filepath.Join(w.dir, "base.db")))
	var err error
	w.branch, err = replica.Open(w.config)
	w.must(err)
	w.must(w.connect())
	w.must(w.advance(time.Minute))
	w.checkConverged()
	for _, seq := range []crm.Seq{1, manyEdits / 2, manyEdits} {
		if o, ok, err := w.branch.Outcome(seq); err != nil || !ok || o.Kind != crm.Rejected || o.Message != rejectionMessage(seq) {
			t.Errorf("edit %d: %+v %v %v", seq, o, ok, err)
		}
	}
}

// The content of a rejected edit is redacted when the site loses the territory, even if its outcome
// arrived in an early part of the catch-up.
func TestOutcomes_RedactedAfterTerritoryIsRevoked(t *testing.T) {
	w := newFixture(t)
	a := w.create(catalog.Account, accName, crm.TextValue("a"), accTerritory, crm.TextValue("north"))
	w.commitAtMaster(a)
	w.must(w.connect())
	w.must(w.advance(time.Second))
	w.intercept = func(f syncproto.Frame) []syncproto.Frame { return nil }
	w.commitAtMaster(crm.Op{Kind: crm.OpPatch, Entity: crm.EntitySite, Record: w.site, BaseVersion: crm.Version{Rev: w.fsm.Head()},
		Cells: []crm.Input{{Field: crm.SiteTerritories, Value: crm.ChoicesValue("south")}}})
	seq := w.commit(crm.Op{Kind: crm.OpPatch, Entity: a.Entity, Record: a.Record, Cells: []crm.Input{{Field: accName, Value: crm.TextValue("secret")}}})
	w.must(w.advance(time.Second))
	w.disconnect()
	w.intercept = nil
	w.rejectEdits(manyEdits)
	w.must(w.connect())
	w.must(w.advance(time.Minute))
	if o, ok, err := w.branch.Outcome(seq); err != nil || !ok || o.Code != crm.CodeTerritory {
		t.Fatalf("the edit: %+v %v %v", o, ok, err)
	}
	journal, _ := w.branch.Files()
	w.must(journal.View(func(j *store.JournalTx) error {
		if e, where, err := j.Entry(seq); err != nil || where != store.InTail || !e.Redacted {
			t.Errorf("want a redacted entry in the journal tail, got: %+v %v %v", e, where, err)
		}
		return nil
	}))
}

// Outcomes that appear during a catch-up must not lower Upto, or a new session would resend records.
func TestOutcomes_InTheMiddleOfACatchUp(t *testing.T) {
	w := newFixture(t)
	for range 40 {
		w.commitAtMaster(w.create(catalog.Account, accName, crm.TextValue("a"), accTerritory, crm.TextValue("north"),
			accDescription, crm.TextValue(strings.Repeat("x", 30_000))))
	}
	var upto crm.Rev
	parts := 0
	w.intercept = func(f syncproto.Frame) []syncproto.Frame {
		if b, ok := f.(*syncproto.Batch); ok && !b.Final {
			if parts++; b.Upto.Rev < upto {
				t.Errorf("a part with %d outcomes goes back from %d to %d", len(b.Outcomes), upto, b.Upto.Rev)
			}
			if upto = b.Upto.Rev; parts == 2 {
				w.rejectEdits(10_000)
			}
		}
		return []syncproto.Frame{f}
	}
	w.must(w.connect())
	w.must(w.advance(time.Second))
	if s := w.branch.Status(); s.Cursor != w.fsm.Head() || s.CommittedSeq != 10_000 || parts < 10 {
		t.Errorf("after %d parts: replica status %+v, master head %d", parts, s, w.fsm.Head())
	}
}

// manyEdits is a number of outcomes that exceeds both the frame size and the in-memory staging limit.
const manyEdits = 80_000

func rejectionMessage(seq crm.Seq) string {
	return fmt.Sprintf("edit %d %s", seq, strings.Repeat("would have taken more than there is, ", 6))
}

// rejectEdits updates the replica's journal and the master's store as if the replica had made the given
// number of edits. Those not yet decided are rejected at the latest revision.
func (w *fixture) rejectEdits(count crm.Seq) {
	w.t.Helper()
	journal, _ := w.branch.Files()
	var id store.Identity
	w.must(journal.Update(func(j *store.JournalTx) (err error) {
		if id, err = j.Identity(); err != nil {
			return err
		}
		id.NextSeq, id.Chain = count+1, crm.ChainHash{1}
		return j.SetIdentity(id)
	}))
	w.must(w.fsm.DB().Update(func(tx *store.Tx) error {
		n, _, err := tx.Node(branchNode)
		if err != nil {
			return err
		}
		for seq := n.LastSeq + 1; seq <= count; seq++ {
			rejected := crm.Outcome{
				Node: branchNode, Seq: seq, Rev: w.fsm.Head(),
				Kind: crm.Rejected, Code: crm.CodeGuard, Message: rejectionMessage(seq),
			}
			if err := tx.PutOutcome(rejected); err != nil {
				return err
			}
		}
		n.LastSeq, n.LastHash = count, id.Chain
		return tx.SetNode(n)
	}))
}
