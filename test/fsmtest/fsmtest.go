// Package fsmtest builds log entries and database files for tests of the packages above the state machine.
package fsmtest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

// Push returns an entry with mutations of w that the leader has just received.
func Push(w *edittest.Writer, raw ...[]byte) fsm.PushEntry {
	return fsm.PushEntry{Node: w.Node, Incarnation: w.Incarnation, ReceivedMillis: time.Now().UnixMilli(), Mutations: raw}
}

// Encode encodes an entry or fails the test.
func Encode(tb testing.TB, e fsm.Entry) []byte {
	tb.Helper()
	b, err := fsm.EncodeEntry(e)
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

// Database returns the bytes of a small master.db whose last applied entry has the given index.
func Database(tb testing.TB, index uint64) []byte {
	tb.Helper()
	path := filepath.Join(tb.TempDir(), "master.db")
	f, err := fsm.Open(fsm.Config{Business: rule.Business{}, Path: path, Store: store.Options{NoSync: true, InitialMmap: 1 << 20}})
	if err != nil {
		tb.Fatal(err)
	}
	f.Apply(1, 1, Encode(tb, fsm.TimelineEntry{Timeline: 7, Cluster: "c1", Node: 1, ReceivedMillis: 1000, Site: "hq"}))
	w := edittest.FirstWriter()
	for i := uint64(2); i <= index; i++ {
		if v := f.Apply(i, 1, Encode(tb, Push(w, w.Mutation(edittest.TerritoryOp(fmt.Sprint("t", i)))))); v.Err != nil {
			tb.Fatal(v.Err)
		}
	}
	if err := f.Close(); err != nil {
		tb.Fatal(err)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		tb.Fatal(err)
	}
	return b
}
