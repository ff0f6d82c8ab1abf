// Package debugbundle makes the bundle that an admin hands to whoever helps: a tar.gz with a manifest.
//
// It goes by allow-lists. Only the given Sources are read, never a directory; and of a document only numbers,
// booleans and the texts of named members are kept. What a later release adds is so withheld until somebody allows it.
package debugbundle

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// Withheld stands in the place of a text that is not allowed.
const Withheld = "(withheld)"

// A Source is one file of a bundle; see [Document] and [Verbatim].
type Source struct {
	name string
	read func(context.Context) (content []byte, withheld []string, err error)
}

// Document is a file of JSON. Allowed are the members whose texts are kept, separated by blanks, each a path without
// positions in lists, in which * stands for anything: "role vitals.version raft.*".
func Document[T any](name, allowed string, read func(context.Context) (T, error)) Source {
	return Source{name, func(ctx context.Context) ([]byte, []string, error) {
		v, err := read(ctx)
		if err != nil {
			return nil, nil, err
		}
		b, err := json.Marshal(v)
		if err != nil {
			return nil, nil, err
		}
		var tree any
		d := json.NewDecoder(strings.NewReader(string(b)))
		d.UseNumber() // timelines have 63 bits
		if err := d.Decode(&tree); err != nil {
			return nil, nil, err
		}
		f := filter{allowed: strings.Fields(allowed)}
		b, err = json.MarshalIndent(f.pass("", tree), "", "  ")
		slices.Sort(f.withheld)
		return append(b, '\n'), slices.Compact(f.withheld), err
	}}
}

// Verbatim is a file that can hold nothing of records or secrets by how it is made, such as a profile.
func Verbatim(name string, read func(context.Context) ([]byte, error)) Source {
	return Source{name, func(ctx context.Context) ([]byte, []string, error) {
		b, err := read(ctx)
		return b, nil, err
	}}
}

type filter struct{ allowed, withheld []string }

func (f *filter) pass(at string, v any) any {
	switch v := v.(type) {
	case map[string]any:
		for name, member := range v {
			v[name] = f.pass(strings.TrimPrefix(at+"."+name, "."), member)
		}
	case []any:
		for i := range v {
			v[i] = f.pass(at, v[i])
		}
	case string:
		if v != "" && !slices.ContainsFunc(f.allowed, func(pattern string) bool { ok, _ := path.Match(pattern, at); return ok }) {
			f.withheld = append(f.withheld, at)
			return Withheld
		}
	}
	return v
}

// A Manifest says what a bundle holds, and what not. It is its last file, manifest.json.
type Manifest struct {
	Made  time.Time `json:"made"`
	Files []File    `json:"files"`
	Never []string  `json:"never_collected"`
}

// A File is what became of a Source.
type File struct {
	Name     string   `json:"name"`
	Bytes    int      `json:"bytes"`
	SHA256   string   `json:"sha256,omitempty"`
	Withheld []string `json:"withheld,omitempty"` // members whose texts were replaced
	Missing  crm.Code `json:"missing,omitempty"`  // why it could not be read; a message might quote anything
}

var never = []string{"records", "the outbox", "the audit log", "the node's log", "keys", "tokens", "passwords", "the environment", "command lines"}

// Write reads the sources in order and writes the bundle, whose files are in the directory tradepost-debug. A source
// that fails is noted, and no error: a bundle is wanted most when little works. Errors are those of w and ctx.
func Write(ctx context.Context, w io.Writer, now time.Time, sources []Source) (Manifest, error) {
	m := Manifest{Made: now.UTC(), Never: never}
	z := gzip.NewWriter(w)
	archive := tar.NewWriter(z)
	add := func(name string, b []byte) error {
		if err := archive.WriteHeader(&tar.Header{Name: "tradepost-debug/" + name, Mode: 0o600, Size: int64(len(b)), ModTime: now}); err != nil {
			return err
		}
		_, err := archive.Write(b)
		return err
	}
	for _, s := range sources {
		b, withheld, err := s.read(ctx)
		if ctx.Err() != nil {
			return m, ctx.Err()
		}
		if err != nil {
			m.Files = append(m.Files, File{Name: s.name, Missing: crm.CodeOf(err)})
			continue
		}
		if err := add(s.name, b); err != nil {
			return m, err
		}
		m.Files = append(m.Files, File{Name: s.name, Bytes: len(b), SHA256: fmt.Sprintf("%x", sha256.Sum256(b)), Withheld: withheld})
	}
	b, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return m, err
	}
	return m, errors.Join(add("manifest.json", append(b, '\n')), archive.Close(), z.Close())
}
