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

func packed(t *testing.T, open func(io.Writer) io.WriteCloser) string {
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

// Each way in which a program may write the number is found, in the midst of other bytes, and
// only the number.
func TestSearch(t *testing.T) {
	bare := strings.ReplaceAll(account, " ", "")
	var wide strings.Builder
	for _, c := range utf16.Encode([]rune(account)) {
		wide.Write([]byte{byte(c), byte(c >> 8)})
	}
	files := map[string]string{
		"typed": account, "bare": bare, "folded": strings.ToLower(bare), "url": "?iban=" + url.QueryEscape(account), "utf16": wide.String(),
		"hex": hex.EncodeToString([]byte("x" + bare)), "base64-0": base64.StdEncoding.EncodeToString([]byte(account)), "base64-1": base64.StdEncoding.EncodeToString([]byte("x" + account + "yz")),
		"base64-2": base64.URLEncoding.EncodeToString([]byte("xy" + bare + "z")),
		"zstd": packed(t, func(w io.Writer) io.WriteCloser {
			z, err := zstd.NewWriter(w)
			if err != nil {
				t.Fatal(err)
			}
			return z
		}),
		"gzip":   packed(t, func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) }),
		"snappy": packed(t, func(w io.Writer) io.WriteCloser { return snappy.NewBufferedWriter(w) }),
		"zip":    packed(t, newZip),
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
	r, err := For("12345678 9 ZZ4", account).Dirs(dir)
	if err != nil || r.Files != len(files)+1 || r.Bytes == 0 || r.Unpacked == 0 {
		t.Errorf("got %+v, %v", r, err)
	}
	found := map[string]bool{}
	for _, f := range r.Found {
		if found[filepath.Base(f.Path)] = true; f.Text != account || files[filepath.Base(f.Path)] == "" {
			t.Errorf("found %v", f)
		}
	}
	for name := range files {
		if !found[name] {
			t.Errorf("%s is not found", name)
		}
	}
}

// newZip returns a writer of the one file of an archive.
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
