package bulk

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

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
	files := &fileStore{&Config{Keys: new(keyring.Keeper)}}
	l, _, err := files.openEditLog(path, 0)
	must(t, err)
	changes := []importer.Change{{Field: 20, Old: crm.Value{}, New: crm.TextValue("x")}}
	first := []importer.Edit{{Entity: 16, Record: crm.RecordID{1}}, {Entity: 17, Record: crm.RecordID{2}, Changes: changes}}
	second := []importer.Edit{{Entity: 16, Record: crm.RecordID{3}}}
	must(t, l.add(first))
	firstBlockSize := l.size
	must(t, l.add(second))
	must(t, l.f.Close())
	b, err := os.ReadFile(path)
	must(t, err)
	for end := fileHeaderSize + firstBlockSize; end <= int64(len(b)); end++ {
		must(t, os.WriteFile(path, b[:end], 0o600))
		l, got, err := files.openEditLog(path, 0)
		must(t, err)
		want := first
		if end == int64(len(b)) {
			want = append(want[:2:2], second...)
		}
		if diff := cmp.Diff(want, got, cmp.Comparer(crm.Value.Equal)); diff != "" {
			t.Errorf("truncated at %d: %s", end, diff)
		}
		must(t, l.f.Close())
	}
}

// The edit log can store a batch whose old values together exceed the maximum size of one block.
func TestEdits_LongValues(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "edits")
	files := &fileStore{&Config{Keys: new(keyring.Keeper)}}
	l, _, err := files.openEditLog(path, 0)
	must(t, err)
	longValue := crm.TextValue(strings.Repeat("x", 1<<20))
	edits := make([]importer.Edit, maxBlockSize>>20+1)
	for i := range edits {
		edits[i] = importer.Edit{Entity: 16, Record: crm.RecordID{byte(i)}, Changes: []importer.Change{{Field: 20, Old: longValue}}}
	}
	must(t, l.add(edits))
	must(t, l.f.Close())
	l, got, err := files.openEditLog(path, 0)
	must(t, err)
	if len(got) != len(edits) {
		t.Errorf("read back %d edits, want %d", len(got), len(edits))
	}
	must(t, l.f.Close())
}
