package bounded

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// hostileYAML maps documents to their errors.
func hostileYAML() map[string]string {
	rep, keys := strings.Repeat, ""
	for i := range maxYAMLKeys + 1 {
		keys += fmt.Sprintf("k%d:\n", i)
	}
	return map[string]string{
		"a: &a " + rep("x", 4000) + "\nb: &b [" + rep("*a,", 50) + "]\nc: [" + rep("*b,", 50) + "]": "expands",

		"{" + rep("a,", 1000) + "}":     "already defined",
		"{" + rep("[],", 1000) + "}":    "already defined",
		rep("[", 1000) + rep("]", 1000): "nested",
		"&a {<<: *a}":                   "nested",
		"%TAG ! x\n--- [!a b]":          "TAG",
		"\xff\xfea\x00":                 "UTF-8",
		keys:                            "keys",
	}
}

func TestCheckYAML(t *testing.T) {
	for text, want := range hostileYAML() {
		if err := CheckYAML([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: got %v, want %q", text, err, want)
		}
	}
	for _, text := range []string{"", "a: &a {b: 1}\nc: {<<: *a, b: 2}\nd: *a"} {
		if err := CheckYAML([]byte(text)); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func FuzzCheckYAML(f *testing.F) {
	for text := range hostileYAML() {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if CheckYAML(text) != nil {
			return
		}
		var tree any
		err := yaml.Unmarshal(text, &tree)
		expanded, _ := json.Marshal(tree) // fails for keys that are not text
		if n := len(expanded) + len(fmt.Sprint(err)); n > len(`\u0000`)*maxYAMLBytes {
			t.Errorf("%d bytes were decoded to %d", len(text), n)
		}
	})
}

// archiveOf returns an archive with n files of 100 bytes, each of which claims to have one.
func archiveOf(tb testing.TB, n int, name string) []byte {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for range n {
		w, err := z.CreateRaw(&zip.FileHeader{Name: name, CompressedSize64: 100, UncompressedSize64: 1})
		if err == nil {
			_, err = w.Write(make([]byte, 100))
		}
		if err != nil {
			tb.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		tb.Fatal(err)
	}
	return b.Bytes()
}

func TestZIPFiles_LimitsTheDirectory(t *testing.T) {
	for _, c := range []struct {
		files, nameLength int
		want              error
	}{{10_000, 40, nil}, {30_000, 1, ErrDirectory}, {20, 60_000, ErrDirectory}} {
		r := bytes.NewReader(archiveOf(t, c.files, strings.Repeat("a", c.nameLength)))
		if _, err := ZIPFiles(r, r.Size()); !errors.Is(err, c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func FuzzZIPFiles(f *testing.F) {
	f.Add(archiveOf(f, 2, "../a"))
	f.Add(archiveOf(f, 1, strings.Repeat("/a", 100)))
	f.Fuzz(func(t *testing.T, archive []byte) {
		files, _ := ZIPFiles(bytes.NewReader(archive), int64(len(archive)))
		for _, file := range files {
			if r, err := file.Open(); err == nil {
				if n, _ := io.Copy(io.Discard, r); uint64(n) > file.UncompressedSize64 {
					t.Errorf("read %d bytes of a file of %d", n, file.UncompressedSize64)
				}
			}
		}
	})
}
