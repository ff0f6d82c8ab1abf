package leakscan

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/hex"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
)

const account = "ES91 2100 0418 4502 0005 1332"

func compress(t *testing.T, open func(io.Writer) io.WriteCloser) string {
	t.Helper()
	var b bytes.Buffer
	w := open(&b)
	_, err := io.WriteString(w, strings.Repeat("account ", 20)+account)
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// TestSearch checks that the account number is found in every encoding when surrounded by other bytes, and
// that nothing else matches.
func TestSearch(t *testing.T) {
	compact := strings.ReplaceAll(account, " ", "")
	var utf16Text strings.Builder
	for _, c := range utf16.Encode([]rune(account)) {
		utf16Text.Write([]byte{byte(c), byte(c >> 8)})
	}
	files := map[string]string{
		"typed":    account,
		"bare":     compact,
		"folded":   strings.ToLower(compact),
		"url":      "?iban=" + url.QueryEscape(account),
		"utf16":    utf16Text.String(),
		"hex":      hex.EncodeToString([]byte("x" + compact)),
		"base64-0": base64.StdEncoding.EncodeToString([]byte(account)),
		"base64-1": base64.StdEncoding.EncodeToString([]byte("x" + account + "yz")),
		"base64-2": base64.URLEncoding.EncodeToString([]byte("xy" + compact + "z")),
		"zstd": compress(t, func(w io.Writer) io.WriteCloser {
			z, err := zstd.NewWriter(w)
			if err != nil {
				t.Fatal(err)
			}
			return z
		}),
		"gzip":   compress(t, func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) }),
		"snappy": compress(t, func(w io.Writer) io.WriteCloser { return snappy.NewBufferedWriter(w) }),
		"zip":    compress(t, newZip),
	}
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("\x28\xb5\x2f\xfd, which is no zstd, "+text+"\x00\x01\x1f\x8b\x08"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "another"), []byte("ES91 2100 0418 4502 0005 1333"), 0o600); err != nil {
		t.Fatal(err)
	}
	r, err := NewSearch("12345678 9 ZZ4", account).ScanDirs(dir)
	if err != nil || r.Files != len(files)+1 || r.Bytes == 0 || r.UnpackedBytes == 0 {
		t.Errorf("got report %+v, error %v, want every file scanned and some data unpacked", r, err)
	}
	found := map[string]bool{}
	for _, f := range r.Found {
		if found[filepath.Base(f.Path)] = true; f.Text != account || files[filepath.Base(f.Path)] == "" {
			t.Errorf("unexpected match: %v", f)
		}
	}
	for name := range files {
		if !found[name] {
			t.Errorf("no match in file %s", name)
		}
	}
}

// newZip returns a writer for the only file in a new ZIP archive.
func newZip(w io.Writer) io.WriteCloser {
	z := zip.NewWriter(w)
	f, err := z.Create("people.csv")
	if err != nil {
		panic(err)
	}
	return struct {
		io.Writer
		io.Closer
	}{f, z}
}
