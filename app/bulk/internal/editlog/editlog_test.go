package editlog

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func TestEdits_TornBlock(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "edits")
	keys := new(keyring.Keeper)
	l, _, err := Open(path, 0, keys)
	must(t, err)
	changes := []importer.Change{{Field: 20, Old: crm.Value{}, New: crm.TextValue("x")}}
	first := []importer.Edit{{Entity: 16, Record: crm.RecordID{1}}, {Entity: 17, Record: crm.RecordID{2}, Changes: changes}}
	second := []importer.Edit{{Entity: 16, Record: crm.RecordID{3}}}
	must(t, l.Add(first))
	firstBlockSize := l.Size()
	must(t, l.Add(second))
	must(t, l.Close())
	b, err := os.ReadFile(path)
	must(t, err)
	for end := jobfile.HeaderSize + firstBlockSize; end <= int64(len(b)); end++ {
		must(t, os.WriteFile(path, b[:end], 0o600))
		l, got, err := Open(path, 0, keys)
		must(t, err)
		want := first
		if end == int64(len(b)) {
			want = append(want[:2:2], second...)
		}
		if diff := cmp.Diff(want, got, cmp.Comparer(crm.Value.Equal)); diff != "" {
			t.Errorf("truncated at %d: %s", end, diff)
		}
		must(t, l.Close())
	}
}

// The edit log can store a batch whose old values together exceed the maximum size of one block.
func TestEdits_LongValues(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "edits")
	keys := new(keyring.Keeper)
	l, _, err := Open(path, 0, keys)
	must(t, err)
	longValue := crm.TextValue(strings.Repeat("x", 1<<20))
	edits := make([]importer.Edit, maxBlockSize>>20+1)
	for i := range edits {
		edits[i] = importer.Edit{Entity: 16, Record: crm.RecordID{byte(i)}, Changes: []importer.Change{{Field: 20, Old: longValue}}}
	}
	must(t, l.Add(edits))
	must(t, l.Close())
	l, got, err := Open(path, 0, keys)
	must(t, err)
	if len(got) != len(edits) {
		t.Errorf("read back %d edits, want %d", len(got), len(edits))
	}
	must(t, l.Close())
}
