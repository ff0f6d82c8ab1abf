// Package debugbundle creates the diagnostic bundle that an admin sends to support: a tar.gz file with a
// manifest.
//
// It uses allowlists. It reads only the given sources, never a directory. In a JSON document it keeps only
// numbers, booleans and the strings of allowed members. Strings that a later release adds are therefore
// redacted until they are explicitly allowed.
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

// Redacted replaces a string that is not on the allowlist.
const Redacted = "(redacted)"

// A Source is one file of a bundle; see [Document] and [Verbatim].
type Source struct {
	name string
	read func(context.Context) (content []byte, redacted []string, err error)
}

// Document returns a source for a JSON file. Its entry in [Allowlists] names the JSON object members
// whose strings are kept. Each is a dotted path without array indexes, in which * matches anything, for
// example "role health.version raft.*".
func Document[T any](name string, read func(context.Context) (T, error)) Source {
	allowed := Allowlists[name]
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
		d.UseNumber() // timeline IDs have 63 bits, which a float64 would round
		if err := d.Decode(&tree); err != nil {
			return nil, nil, err
		}
		f := redactor{allowed: strings.Fields(allowed)}
		b, err = json.MarshalIndent(f.redact("", tree), "", "  ")
		slices.Sort(f.redacted)
		return append(b, '\n'), slices.Compact(f.redacted), err
	}}
}

// Verbatim returns a source that is included unfiltered. Use it only for content that cannot contain
// record data or secrets, such as a profile.
func Verbatim(name string, read func(context.Context) ([]byte, error)) Source {
	return Source{name, func(ctx context.Context) ([]byte, []string, error) {
		b, err := read(ctx)
		return b, nil, err
	}}
}

type redactor struct{ allowed, redacted []string }

func (f *redactor) redact(memberPath string, v any) any {
	switch v := v.(type) {
	case map[string]any:
		for name, member := range v {
			v[name] = f.redact(strings.TrimPrefix(memberPath+"."+name, "."), member)
		}
	case []any:
		for i := range v {
			v[i] = f.redact(memberPath, v[i])
		}
	case string:
		if v != "" && !slices.ContainsFunc(f.allowed, func(pattern string) bool { ok, _ := path.Match(pattern, memberPath); return ok }) {
			f.redacted = append(f.redacted, memberPath)
			return Redacted
		}
	}
	return v
}

// A Manifest lists what a bundle includes and excludes. It is the bundle's last file, manifest.json.
type Manifest struct {
	CreatedAt      time.Time `json:"created_at"`
	Files          []File    `json:"files"`
	NeverCollected []string  `json:"never_collected"`
}

// A File is the manifest entry for a [Source].
type File struct {
	Name      string   `json:"name"`
	Bytes     int      `json:"bytes"`
	SHA256    string   `json:"sha256,omitempty"`
	Redacted  []string `json:"redacted,omitempty"` // members whose strings were redacted
	ErrorCode crm.Code `json:"missing,omitempty"`  // why it could not be read; only a code, because a message could contain sensitive data
}

var neverCollected = []string{"records", "the outbox", "the audit log", "the node's log", "keys", "tokens", "passwords", "the environment", "command lines"}

// Write reads the sources in order and writes the bundle, with its files in the directory tradepost-debug.
// A source that fails is recorded in the manifest and is not an error, because a bundle is needed most
// when the node is unhealthy. Write returns only errors from w and ctx.
func Write(ctx context.Context, w io.Writer, now time.Time, sources []Source) (Manifest, error) {
	m := Manifest{CreatedAt: now.UTC(), NeverCollected: neverCollected}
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
		b, redacted, err := s.read(ctx)
		if ctx.Err() != nil {
			return m, ctx.Err()
		}
		if err != nil {
			m.Files = append(m.Files, File{Name: s.name, ErrorCode: crm.CodeOf(err)})
			continue
		}
		if err := add(s.name, b); err != nil {
			return m, err
		}
		m.Files = append(m.Files, File{Name: s.name, Bytes: len(b), SHA256: fmt.Sprintf("%x", sha256.Sum256(b)), Redacted: redacted})
	}
	b, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return m, err
	}
	return m, errors.Join(add("manifest.json", append(b, '\n')), archive.Close(), z.Close())
}
