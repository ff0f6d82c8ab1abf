package blob_test

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
)

const content = "signed contract"

var contentID = blob.IDOf(crm.ImportedID("file", "1"), []byte(content))

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func list(t *testing.T, s blob.Store) (ids []blob.ID) {
	t.Helper()
	for info, err := range s.List(t.Context()) {
		must(t, err)
		ids = append(ids, info.ID)
	}
	return ids
}

func TestPartialBlobResumesAndIsListedOnlyWhenComplete(t *testing.T) {
	dir := blob.Dir(filepath.Join(t.TempDir(), "blobs"))
	p, err := dir.Staging().Open(contentID.String())
	must(t, err)
	_, err = io.WriteString(p, content[:6])
	must(t, errors.Join(err, p.Close()))
	if got := list(t, dir); len(got) > 0 {
		t.Fatalf("listed %v", got)
	}
	p, err = dir.Staging().Open(contentID.String())
	must(t, err)
	_, err = io.WriteString(p, content[p.Size():])
	must(t, errors.Join(err, p.Commit(t.Context(), dir, contentID), blob.Verify(t.Context(), dir, contentID)))
	if got := list(t, dir); len(got) != 1 || got[0] != contentID {
		t.Fatalf("listed %v", got)
	}
	must(t, errors.Join(dir.Delete(t.Context(), contentID), dir.Delete(t.Context(), contentID)))
	if _, err := dir.Open(t.Context(), contentID); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("open after delete: %v", err)
	}
}

func TestWrongContentIsRefusedAndDetected(t *testing.T) {
	for _, wrong := range []string{"", content[:6], strings.ToUpper(content)} {
		dir := blob.Dir(t.TempDir())
		wantCorrupt := func(op string, err error) {
			if crm.CodeOf(err) != crm.CodeCorrupt {
				t.Errorf("%s %q: %v", op, wrong, err)
			}
		}
		wantCorrupt("put", dir.Put(t.Context(), contentID, strings.NewReader(wrong)))
		p, err := dir.Staging().Temp()
		must(t, err)
		_, err = io.WriteString(p, wrong)
		must(t, err)
		wantCorrupt("commit", p.Commit(t.Context(), dir, contentID))
		if left, _ := filepath.Glob(filepath.Join(string(dir), "*", "*")); len(left) > 0 {
			t.Errorf("%q left %v", wrong, left)
		}
		must(t, dir.Put(t.Context(), contentID, strings.NewReader(content)))
		must(t, os.WriteFile(dir.Path(contentID), []byte(wrong), 0o600))
		wantCorrupt("verify", blob.Verify(t.Context(), dir, contentID))
	}
}
