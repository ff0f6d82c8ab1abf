package archive

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/crm"
)

// A source is an uploaded archive whose members match its manifest.
type source struct {
	Manifest
	zip     *importer.Archive
	rows    map[string]int    // by member
	content map[string]string // the names of the members with file content, by record ID
	missing map[string]bool   // see Manifest.MissingFiles
}

// Detect reports whether a is a complete archive, or what is left of one.
func Detect(a *importer.Archive) bool {
	for name := range a.Members() {
		if strings.HasPrefix(name, "records/") && strings.HasSuffix(name, ".jsonl") {
			return true
		}
	}
	s := source{zip: a}
	return s.readJSON(manifestFile, &s.Manifest) == nil && s.Format == formatName
}

var sourcePattern = regexp.MustCompile(`^[0-9a-f]{8}$`)

func openSource(a *importer.Archive) (*source, error) {
	s := &source{zip: a, rows: map[string]int{}, content: map[string]string{}, missing: map[string]bool{}}
	if err := s.readJSON(manifestFile, &s.Manifest); err != nil {
		return nil, err
	}
	if s.Format != formatName || s.Version != formatVersion {
		return nil, &crm.Error{Code: crm.CodeInvalid, Op: "read archive", Item: manifestFile,
			Message: fmt.Sprintf("this release cannot read version %d of the archive format; upgrade Tradepost", s.Version)}
	}
	for _, m := range s.Members {
		s.rows[m.Name] = m.Rows
	}
	if !sourcePattern.MatchString(s.Source) || s.ExportedAt.Unix() <= 0 || s.rows[schemaFile] == 0 || len(s.rows) != len(s.Members) {
		return nil, damaged(manifestFile, "its source, time or list of members is invalid")
	}
	for _, id := range s.MissingFiles {
		s.missing[id] = true
	}
	for name := range a.Members() {
		if rest, ok := strings.CutPrefix(name, contentFolder); ok {
			id, _, _ := strings.Cut(rest, "_")
			s.content[id] = name
		} else if s.rows[name] <= 0 && name != manifestFile {
			return nil, damaged(name, "the manifest does not list the file")
		}
	}
	return s, nil
}

func (s *source) open(name string) (io.ReadCloser, error) {
	f, ok := s.zip.File(name)
	if !ok {
		return nil, damaged(name, "the file is missing")
	}
	return f.Open()
}

func (s *source) readJSON(name string, v any) error {
	r, err := s.open(name)
	if err != nil {
		return err
	}
	defer r.Close()
	text, err := io.ReadAll(io.LimitReader(r, maxDocumentBytes+1))
	if err != nil {
		return err
	}
	if err := decodeJSON(text, v); err != nil {
		return damaged(name, err.Error())
	}
	return nil
}

// lines opens a file of lines. One that the manifest does not list is empty.
func (s *source) lines(name string, ids *strings.Replacer) (*lineReader, error) {
	if s.rows[name] == 0 {
		return newLineReader(name, io.NopCloser(strings.NewReader("")), nil), nil
	}
	r, err := s.open(name)
	return newLineReader(name, r, ids), err
}

// eachLine calls fn with the deleted and then the live records of an entity.
func (s *source) eachLine(ctx context.Context, entity string, ids *strings.Replacer, fn func(*Line) error) error {
	for _, p := range []part{{entity, true}, {entity, false}} {
		r, err := s.lines(p.recordsFile(), ids)
		if err != nil {
			return err
		}
		defer r.Close()
		for {
			l, err := r.next()
			if l != nil {
				err = cmp.Or(ctx.Err(), fn(l))
			}
			if err != nil {
				return err
			} else if l == nil {
				break
			}
		}
	}
	return nil
}

func (s *source) verifyMembers(ctx context.Context) error {
	for _, m := range s.Members {
		if err := s.verify(ctx, m.Name, m.SHA256); err != nil {
			return err
		}
	}
	return nil
}

// verifyContent compares the files with the checksums in their records.
func (s *source) verifyContent(ctx context.Context, schema *crm.Schema) error {
	verified := map[string]bool{} // so that repeated lines cannot multiply the work
	for e := range schema.BlobEntities() {
		field := e.FieldByID(e.Blob.Hash)
		if field == nil {
			return damaged(schemaFile, e.Name+" has no field for its checksum")
		}
		err := s.eachLine(ctx, e.Name, nil, func(l *Line) error {
			sum := strings.Trim(string(l.Fields[field.Name]), `"`)
			if len(sum) != 2*sha256.Size || s.missing[l.ID] || verified[l.ID] {
				return nil
			}
			verified[l.ID] = true
			return s.verify(ctx, cmp.Or(s.content[l.ID], contentFolder+crm.Clip(l.ID)), sum)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *source) verify(ctx context.Context, name, sum string) error {
	r, err := s.open(name)
	if err != nil {
		return err
	}
	defer r.Close()
	hash := sha256.New()
	for err == nil {
		_, err = io.CopyN(hash, r, 1<<20)
		err = cmp.Or(ctx.Err(), err)
	}
	if err != io.EOF {
		return err
	}
	if !strings.EqualFold(hex.EncodeToString(hash.Sum(nil)), sum) {
		return damaged(name, "the file does not match its checksum")
	}
	return nil
}
