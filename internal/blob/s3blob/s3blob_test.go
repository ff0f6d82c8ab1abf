package s3blob

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"testing"
	"testing/iotest"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/test/s3test"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantCode(t *testing.T, err error, code crm.Code) {
	t.Helper()
	if crm.CodeOf(err) != code || errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v, want code %s", err, code)
	}
}

func wantCount(t *testing.T, s blob.Store, want int) {
	t.Helper()
	got := 0
	for _, err := range s.List(t.Context()) {
		must(t, err)
		got++
	}
	if got != want {
		t.Errorf("%v has %d blobs, want %d", s, got, want)
	}
}

func put(t *testing.T, s blob.Store, size int) (blob.ID, []byte) {
	t.Helper()
	content := make([]byte, size)
	rand.Read(content)
	id := blob.IDOf(crm.RecordID{1}, content)
	must(t, s.Put(t.Context(), id, bytes.NewReader(content)))
	return id, content
}

func TestStore(t *testing.T) {
	ctx, server := t.Context(), s3test.New(t)
	run := func(name string, test func(*testing.T, *Store)) {
		s, err := Open(Settings{server.URL(name), server.CredentialsFile}, blob.Dir(t.TempDir()), s3test.Loopback)
		must(t, err)
		t.Run(name, func(t *testing.T) { test(t, s) })
	}
	run("RefusesWrongContent", func(t *testing.T, s *Store) {
		for _, size := range []int{0, 100, 17 << 20} { // a part is 16 MiB
			id, content := put(t, s, size)
			wrong := id
			wrong.Sum[0]++
			wantCode(t, s.Put(ctx, wrong, bytes.NewReader(content)), crm.CodeCorrupt)
			if size > 0 {
				wantCode(t, s.Put(ctx, id, bytes.NewReader(content[:size-1])), crm.CodeCorrupt)
			}
			must(t, blob.Verify(ctx, s, id))
			wantCount(t, s, 1)
			must(t, errors.Join(s.Delete(ctx, id), s.Delete(ctx, id)))
			if _, err := s.Open(ctx, id); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("open of a deleted blob: %v", err)
			}
		}
	})
	run("ReadsRanges", func(t *testing.T, s *Store) {
		id, content := put(t, s, 100)
		r, err := s.Open(ctx, id)
		must(t, err)
		must(t, errors.Join(iotest.TestReader(r, content), r.Close()))
	})
	run("DetectsCorruption", func(t *testing.T, s *Store) {
		id, _ := put(t, s, 100)
		must(t, errors.Join(s.SetAside(ctx, id, "aside"), blob.Verify(ctx, s, id)))
		for _, size := range []int64{99, 100} {
			must(t, s.bucket.Put(ctx, id.String(), bytes.NewReader(make([]byte, size)), size))
			wantCode(t, blob.Verify(ctx, s, id), crm.CodeCorrupt)
			must(t, s.SetAside(ctx, id, "aside"))
			wantCount(t, s, 0)
			if kept, err := s.local.Staging().Size("aside"); kept != size {
				t.Errorf("kept %d bytes, %v; want %d", kept, err, size)
			}
		}
	})
	run("MissingCredentials", func(t *testing.T, s *Store) {
		s, err := Open(Settings{server.URL("x"), server.CredentialsFile + ".not"}, s.local, s3test.Loopback)
		must(t, err)
		wantCode(t, blob.Verify(ctx, s, blob.ID{}), crm.CodeUnavailable)
	})
	run("OutageLosesNothing", func(t *testing.T, s *Store) {
		stored, _ := put(t, s, 100)
		first, _ := put(t, s.local, 100)
		second, _ := put(t, s.local, 100)
		r, err := s.Open(ctx, stored)
		must(t, err)
		defer r.Close()
		server.Stop()
		_, err = io.ReadAll(blob.Verified(stored, r))
		wantCode(t, err, crm.CodeUnavailable)
		_, err = s.MoveLocal(ctx)
		wantCode(t, err, crm.CodeUnavailable)
		server.Start()
		wantCount(t, s, 3)
		must(t, blob.Verify(ctx, s, first))
		wantCount(t, s.local, 1)
		_, err = s.MoveLocal(ctx)
		must(t, err)
		wantCount(t, s.local, 0)
		must(t, blob.Verify(ctx, s, second))
	})
}
