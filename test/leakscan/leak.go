// Package leakscan searches files for text that must not be stored. It scans every byte of every file
// under a directory, in common encodings and inside compressed streams. Tests use it to check that the
// plaintext of encrypted fields is not on any node's disk.
//
// It cannot find text that was encrypted or split into pieces. So also search for a control value that
// must be present: a search that finds nothing at all proves nothing.
package leakscan

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"
)

// minLength is the minimum length of a pattern in bytes. Shorter patterns would match by chance.
const minLength = 8

// A Search looks for many texts at once. It is safe for concurrent use.
type Search struct {
	isPatternPrefix [1 << 16]bool         // whether any pattern starts with the two bytes used as the index
	patterns        map[uint32][]*pattern // keyed by their first four bytes
}

type pattern struct {
	text, encoding string
	bytes          []byte
}

// NewSearch returns a search for the texts. It panics if one has fewer than 8 letters and digits.
func NewSearch(texts ...string) *Search {
	s := &Search{patterns: map[uint32][]*pattern{}}
	for _, text := range texts {
		alphanumeric := strings.Map(func(c rune) rune {
			if unicode.IsLetter(c) || unicode.IsDigit(c) {
				return c
			}
			return -1
		}, text)
		if len(alphanumeric) < minLength {
			panic(fmt.Sprintf("leak: %q is too short to search for", text))
		}
		variants := []struct{ name, text string }{
			{"", text},
			{"bare", alphanumeric},
			{"lower case", strings.ToLower(text)},
			{"bare lower case", strings.ToLower(alphanumeric)},
		}
		for _, w := range variants {
			for name, b := range encodings(w.text) {
				s.add(&pattern{text, strings.TrimSpace(w.name + " " + name), b})
			}
		}
	}
	return s
}

func (s *Search) add(f *pattern) {
	k := binary.LittleEndian.Uint32(f.bytes)
	if !slices.ContainsFunc(s.patterns[k], func(g *pattern) bool { return bytes.Equal(f.bytes, g.bytes) }) {
		s.patterns[k], s.isPatternPrefix[uint16(k)] = append(s.patterns[k], f), true
	}
}

// encodings returns common encodings of a text, keyed by name.
func encodings(text string) map[string][]byte {
	out := map[string][]byte{
		"plain":       []byte(text),
		"hexadecimal": []byte(hex.EncodeToString([]byte(text))),
		"HEXADECIMAL": []byte(strings.ToUpper(hex.EncodeToString([]byte(text)))),
		"in a query":  []byte(url.QueryEscape(text)),
		"in a path":   []byte(url.PathEscape(text)),
	}
	for _, c := range utf16.Encode([]rune(text)) {
		out["UTF-16LE"] = binary.LittleEndian.AppendUint16(out["UTF-16LE"], c)
		out["UTF-16BE"] = binary.BigEndian.AppendUint16(out["UTF-16BE"], c)
	}
	for shift := range 3 { // alignment within a longer text; the first and last characters depend on the surrounding bytes, so they are dropped
		padded := append(make([]byte, shift), text...)
		first, end := (shift*8+5)/6, len(padded)*8/6
		out[fmt.Sprint("base64 ", shift)] = []byte(base64.RawStdEncoding.EncodeToString(padded)[first:end])
		out[fmt.Sprint("base64url ", shift)] = []byte(base64.RawURLEncoding.EncodeToString(padded)[first:end])
	}
	return out
}

// A Match is an occurrence of a text in a file.
type Match struct {
	Path     string
	Text     string // as passed to NewSearch
	Encoding string // the encoding in which it was found
}

// String returns the file, the text and its encoding.
func (f Match) String() string { return fmt.Sprintf("%s has %q, %s", f.Path, f.Text, f.Encoding) }

// A Report holds the totals of a search and one Match per text, encoding and file.
type Report struct {
	Files         int
	Bytes         int64 // total size of the files
	UnpackedBytes int64 // bytes decompressed from them
	Found         []Match
}

// ScanDirs searches every file under the directories. It skips files that are removed during the search.
func (s *Search) ScanDirs(dirs ...string) (r Report, err error) {
	for _, dir := range dirs {
		err = errors.Join(err, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.Type().IsRegular() {
				var b []byte
				if b, err = os.ReadFile(path); err == nil {
					r.Files, r.Bytes = r.Files+1, r.Bytes+int64(len(b))
					s.scanFile(&r, path, b)
				}
			}
			if errors.Is(err, fs.ErrNotExist) && path != dir {
				return nil
			}
			return err
		}))
	}
	return r, err
}

func (s *Search) scanFile(r *Report, path string, b []byte) {
	found := map[*pattern]bool{}
	s.scanBytes(b, found)
	for unpacked := range unpack(b) {
		r.UnpackedBytes += int64(len(unpacked))
		s.scanBytes(unpacked, found)
	}
	for f := range found {
		r.Found = append(r.Found, Match{path, f.text, f.encoding})
	}
}

// zeros is used to skip runs of zero bytes, which make up much of database and log files.
var zeros [4096]byte

func (s *Search) scanBytes(b []byte, found map[*pattern]bool) {
	for i := 0; i+minLength <= len(b); i++ {
		if b[i] == 0 && bytes.HasPrefix(b[i:], zeros[:]) {
			i += len(zeros) - 2 // a pattern may start with the last zero byte
			continue
		}
		if !s.isPatternPrefix[binary.LittleEndian.Uint16(b[i:])] {
			continue
		}
		for _, f := range s.patterns[binary.LittleEndian.Uint32(b[i:])] {
			if bytes.HasPrefix(b[i:], f.bytes) {
				found[f] = true
			}
		}
	}
}
