package kv

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// TestWipe checks that no deleted bytes remain and that readers of older snapshots are unaffected.
func TestWipe(t *testing.T) {
	f := openAt(t, tempPath(t), Options{NoSync: true, InitialMmap: 1 << 20})
	name := bytes.Repeat([]byte("Xylander "), 200)
	write := func(v []byte) {
		var items []Item
		for n := range 100 {
			items = append(items, Item{entryKey(n), v})
		}
		must(t, update(f, func(tx *Tx) error { return tx.Table(plain).WriteSorted(slices.Values(items)) }))
	}
	appendEntries(t, f, 1, 3)
	write(name)
	reader, err := f.Begin(false)
	if err != nil {
		t.Fatal(err)
	}
	write(nil)
	if err := f.Wipe(t.Context()); crm.CodeOf(err) != crm.CodeUnavailable {
		t.Errorf("Wipe with an open reader = %v, want code unavailable", err)
	}
	if v := reader.Table(plain).Get(entryKey(99)); !bytes.Equal(v, name) {
		t.Errorf("the open reader got %q, want the old value", v)
	}
	if err := reader.Rollback(); err != nil {
		t.Fatal(err)
	}
	for _, want := range []bool{true, false} {
		raw, err := os.ReadFile(f.Path())
		if err != nil || bytes.Contains(raw, name[:8]) != want {
			t.Fatalf("the name is in the file: %v, want %v; %v", !want, want, err)
		}
		if err := f.Wipe(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	write([]byte("x"))
	must(t, view(f, (*Tx).CheckPages))
	wantEntries(t, f, 3)
}
