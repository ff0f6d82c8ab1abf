// Package leakscan looks for texts that must be nowhere: in every byte of every file below a
// directory, in the forms in which programs write a text, also inside what is compressed there.
// Tests search the disks of nodes with it for what people entered in sealed fields.
//
// It finds what was written, not what was encrypted or cut in pieces. So search for something
// that must be there as well: a search that finds nothing at all proves nothing.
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

// shortest is how many bytes a form has at least: shorter ones are everywhere by chance.
const shortest = 8

// A Search looks for many texts at once. It may be used by any goroutine.
type Search struct {
	starts [1 << 16]bool      // of the first two bytes of a form
	forms  map[uint32][]*form // by their first four bytes
}

type form struct {
	text, name string
	bytes      []byte
}

// For returns a search for the texts. It panics if one has fewer than 8 letters and digits.
func For(texts ...string) *Search {
	s := &Search{forms: map[uint32][]*form{}}
	for _, text := range texts {
		bare := strings.Map(func(c rune) rune {
			if unicode.IsLetter(c) || unicode.IsDigit(c) {
				return c
			}
			return -1
		}, text)
		if len(bare) < shortest {
			panic(fmt.Sprintf("leak: %q is too short to be looked for", text))
		}
		for _, w := range []struct{ name, text string }{{"", text}, {"bare", bare}, {"lower case", strings.ToLower(text)}, {"bare lower case", strings.ToLower(bare)}} {
			for name, b := range encodings(w.text) {
				s.add(&form{text, strings.TrimSpace(w.name + " " + name), b})
			}
		}
	}
	return s
}

func (s *Search) add(f *form) {
	k := binary.LittleEndian.Uint32(f.bytes)
	if !slices.ContainsFunc(s.forms[k], func(g *form) bool { return bytes.Equal(f.bytes, g.bytes) }) {
		s.forms[k], s.starts[uint16(k)] = append(s.forms[k], f), true
	}
}

// encodings returns how programs write a text, by name.
func encodings(text string) map[string][]byte {
	out := map[string][]byte{"plain": []byte(text), "hexadecimal": []byte(hex.EncodeToString([]byte(text))), "HEXADECIMAL": []byte(strings.ToUpper(hex.EncodeToString([]byte(text)))),
		"in a query": []byte(url.QueryEscape(text)), "in a path": []byte(url.PathEscape(text))}
	for _, c := range utf16.Encode([]rune(text)) {
		out["UTF-16LE"] = binary.LittleEndian.AppendUint16(out["UTF-16LE"], c)
		out["UTF-16BE"] = binary.BigEndian.AppendUint16(out["UTF-16BE"], c)
	}
	for shift := range 3 { // where it stands in a longer text: the digits at its ends also depend on what is around
		in := append(make([]byte, shift), text...)
		first, end := (shift*8+5)/6, len(in)*8/6
		out[fmt.Sprint("base64 ", shift)] = []byte(base64.RawStdEncoding.EncodeToString(in)[first:end])
		out[fmt.Sprint("base64url ", shift)] = []byte(base64.RawURLEncoding.EncodeToString(in)[first:end])
	}
	return out
}

// A Find is a text in a file.
type Find struct {
	Path string
	Text string // as it was given to For
	Form string // how it stands there
}

// String says where the text is, and how.
func (f Find) String() string { return fmt.Sprintf("%s has %q, %s", f.Path, f.Text, f.Form) }

// A Report is what a search has gone through and found: one Find for each text, form and file.
type Report struct {
	Files    int
	Bytes    int64 // of these files
	Unpacked int64 // bytes that were compressed in them
	Found    []Find
}

// Dirs searches every file below the directories. One that goes away meanwhile is passed over.
func (s *Search) Dirs(dirs ...string) (r Report, err error) {
	for _, dir := range dirs {
		err = errors.Join(err, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.Type().IsRegular() {
				var b []byte
				if b, err = os.ReadFile(path); err == nil {
					r.Files, r.Bytes = r.Files+1, r.Bytes+int64(len(b))
					s.file(&r, path, b)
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

func (s *Search) file(r *Report, path string, b []byte) {
	found := map[*form]bool{}
	s.bytes(b, found)
	for packed := range unpack(b) {
		r.Unpacked += int64(len(packed))
		s.bytes(packed, found)
	}
	for f := range found {
		r.Found = append(r.Found, Find{path, f.text, f.name})
	}
}

// nothing is what a large part of the files of databases and logs is.
var nothing [4096]byte

func (s *Search) bytes(b []byte, found map[*form]bool) {
	for i := 0; i+shortest <= len(b); i++ {
		if b[i] == 0 && bytes.HasPrefix(b[i:], nothing[:]) {
			i += len(nothing) - 2 // a form may begin with the last of these
			continue
		}
		if !s.starts[binary.LittleEndian.Uint16(b[i:])] {
			continue
		}
		for _, f := range s.forms[binary.LittleEndian.Uint32(b[i:])] {
			if bytes.HasPrefix(b[i:], f.bytes) {
				found[f] = true
			}
		}
	}
}
