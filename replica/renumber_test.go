package replica

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

func TestRenumber_RedactedEditKeepsOriginal(t *testing.T) {
	for name, redactedRound := range map[string]int{"redacted first": 0, "renumbered first": 1} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) { testRedactedEditKeepsOriginal(t, redactedRound) })
		})
	}
}

func testRedactedEditKeepsOriginal(t *testing.T, redactedRound int) {
	b := start(t, newScriptedMaster(t), t.TempDir())
	seq := b.commit(account("one", text(accTerritory, "north")))
	synctest.Wait()
	want := crm.Original{Seq: seq, Chain: tailEntry(t, b, seq).Chain}
	journal, _ := b.Files()
	var placeholder []byte
	errRollBack := errors.New("roll back")
	err := journal.Update(func(j *store.JournalTx) error {
		disk := store.Identity{Node: replicaNode, NextSeq: seq + 1}
		for round := range 2 {
			if round == redactedRound {
				if _, err := j.Redact(seq); err != nil {
					return err
				}
			}
			n, err := renumberFrom(j, &disk, &syncproto.Welcome{LastSeq: seq + 5}, position{}, seq)
			if err != nil {
				return err
			}
			seq = n.newSeqs[seq]
			if _, err := j.Confirm(seq, unknownRev); err != nil {
				return err
			}
		}
		e, _, err := j.Entry(seq)
		if err != nil {
			return err
		}
		if placeholder, err = redactedPlaceholder(j, e, e.Prev); err != nil {
			return err
		}
		return errRollBack
	})
	if !errors.Is(err, errRollBack) {
		t.Fatal(err)
	}
	if got, err := crm.DecodeRedacted(placeholder); err != nil || got.Original != want {
		t.Errorf("got %+v, %v; want the original %+v", got, err, want)
	}
}
