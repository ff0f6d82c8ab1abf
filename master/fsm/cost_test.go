package fsm

import (
	"errors"
	"testing"

	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

func TestCost_ACommitSyncsOnceAndWritesNoPages(t *testing.T) {
	b := newTestFSM(t)
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	var last store.CommitStats
	var err error
	syncs := 0
	b.FSM, err = Open(Config{Business: rule.Business{},
		Path: b.path, Store: store.Options{OnCommit: func(s store.CommitStats) { last = s },
			Disk: &store.Disk{Sync: func(string) error { syncs++; return nil }}}})
	if err != nil {
		t.Fatal(err)
	}
	m := edittest.FirstWriter()
	for _, code := range []string{"north", "south"} { // the first commit also starts the log
		syncs = 0
		b.mustAccept(m, edittest.TerritoryOp(code))
		err = errors.Join(err, b.Flush())
	}
	if err != nil || syncs != 1 || last.Pages != 0 || last.LogBytes == 0 {
		t.Errorf("the commit took %d syncs, %d pages and %d log bytes: %v", syncs, last.Pages, last.LogBytes, err)
	}
}
