package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/blob"
)

func (s *testMaster) attach(t *testing.T, content string) blob.ID {
	id := blob.IDOf(crm.RecordID{1}, []byte(content))
	must(t, s.blobs.Put(t.Context(), id, strings.NewReader(content)))
	s.files = append(s.files, id)
	return id
}

// wantObjects returns the paths of the objects in the pool.
func (s *testMaster) wantObjects(t *testing.T, want int) []string {
	t.Helper()
	dir := s.cfg.Cluster + filesDirExt
	names, err := s.target.objects.List(t.Context(), dir)
	if err != nil || len(names) != want {
		t.Fatalf("the pool has %q, %v; want %d objects", names, err, want)
	}
	for i := range names {
		names[i] = dir + names[i]
	}
	return names
}

func (s *testMaster) readFile(t *testing.T, m backupset.Manifest, id blob.ID) error {
	open, err := s.target.Files(t.Context(), m, []byte(s.key.String()))
	must(t, err)
	r, err := open(t.Context(), id)
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = io.ReadAll(blob.Verified(id, r))
	return err
}

// testFiles is the conformance test for files in every kind of target.
func testFiles(t *testing.T, settings Settings) {
	ctx, s := t.Context(), newTestMaster(t, settings, "tp-files", 1)
	kept, purged := s.attach(t, "a secret contract"), s.attach(t, "a secret photo")
	uploading := blob.IDOf(crm.RecordID{2}, []byte("still at the branch"))
	s.files = append(s.files, uploading)
	first := s.backupAfter(t, 0).Manifest
	if want := (backupset.FileCount{Files: 2, FileBytes: kept.Size + purged.Size, MissingFiles: 1}); first.FileCount != want {
		t.Errorf("got %+v, want %+v", first.FileCount, want)
	}
	if err := s.readFile(t, first, uploading); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing content: %v", err)
	}
	before := s.wantObjects(t, 2)
	s.files = []blob.ID{kept}
	s.backupAfter(t, time.Hour)
	if !slices.Equal(s.wantObjects(t, 2), before) {
		t.Error("a file was stored again")
	}
	must(t, errors.Join(s.target.Verify(ctx, first), s.readFile(t, first, purged)))

	last := s.backupAfter(t, time.Hour).Manifest // the first expires
	object := s.wantObjects(t, 1)[0]
	var stored bytes.Buffer
	must(t, s.target.read(ctx, object, &stored))
	if strings.Contains(stored.String(), "secret") || strings.Contains(object, kept.Hash()) {
		t.Error("the target reveals the content or its hash")
	}
	for _, size := range []int{10, stored.Len() - 1} {
		s.put(t, object, stored.String()[:size])
		wantCode(t, s.target.Verify(ctx, last), crm.CodeCorrupt)
		wantCode(t, s.readFile(t, last, kept), crm.CodeCorrupt)
	}
	s.clockOffset += time.Until(time.Now().Truncate(time.Hour)) // so that the real time that passes skips no period
	for range recheckPeriods {
		last = s.backupAfter(t, time.Hour).Manifest
	}
	must(t, errors.Join(s.target.Verify(ctx, last), s.readFile(t, last, kept)))
	must(t, s.target.objects.Remove(ctx, s.wantObjects(t, 1)[0]))
	wantCode(t, s.target.Verify(ctx, last), crm.CodeCorrupt)
}

func TestFiles_Directory(t *testing.T) { testFiles(t, Settings{Target: t.TempDir()}) }

func TestFiles_NewRecipientReadsOldFiles(t *testing.T) {
	settings := Settings{Target: t.TempDir()}
	for i := range 2 {
		s := newTestMaster(t, settings, "tp-1", 1) // with a new key
		id := s.attach(t, "contract")
		must(t, s.readFile(t, s.backupAfter(t, time.Duration(i)*time.Hour).Manifest, id))
	}
}

func TestFiles_ConcurrentBackups(t *testing.T) {
	settings := Settings{Target: t.TempDir()}
	a, b := newTestMaster(t, settings, "tp-1", 1), newTestMaster(t, settings, "tp-1", 2)
	b.cfg.Settings.Recipients = a.cfg.Settings.Recipients
	a.attach(t, "only at a")
	shared := a.attach(t, "at both")
	b.attach(t, "at both")
	open := a.cfg.OpenFile
	a.cfg.OpenFile = func(ctx context.Context, id blob.ID) (io.ReadCloser, error) {
		if id == shared {
			b.backupAfter(t, 0)
		}
		return open(ctx, id)
	}
	must(t, a.target.Verify(t.Context(), a.backupAfter(t, 0).Manifest))
	a.wantObjects(t, 3)
	a.backupAfter(t, time.Hour)
	a.backupAfter(t, time.Hour) // the first two expire
	a.wantObjects(t, 2)
}

func TestFind_OtherFormat(t *testing.T) {
	s := newTestMaster(t, Settings{Target: t.TempDir()}, "tp-1", 1)
	replaceLatest := func(manifest string) {
		t.Helper()
		name := s.backupAfter(t, time.Hour).Name
		s.put(t, name+manifestExt, manifest)
		for _, name := range []string{"", name} {
			_, err := s.find(t, name)
			wantCode(t, err, crm.CodeFormat)
		}
	}
	replaceLatest(`{"format": 1}`)
	s.backupAfter(t, time.Hour)
	replaceLatest(`{"format": 1000}`) // an earlier backup is readable
}
