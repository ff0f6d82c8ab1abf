package importer

import (
	"bytes"
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// CodeFileType means that a file holds nothing that is imported.
const CodeFileType crm.Code = "file_type"

// HeadBytes is how much of a file's beginning tells what it is.
const HeadBytes = 64 << 10

// A kind says how a file is read.
type kind uint8

const (
	kindRows     kind = iota // of text: CSV
	kindWorkbook             // .xlsx
	kindCards                // and calendars
)

// A sign is how files of one kind, which are no table, begin.
type sign struct {
	what   string // and what to do with it
	begins []string
}

var foreign = []sign{
	{"an old Excel workbook, or one with a password: open it in Excel and save it as .xlsx without a password", []string{"\xd0\xcf\x11\xe0"}},
	{"a PDF", []string{"%PDF-"}},
	{"a picture", []string{"\x89PNG", "\xff\xd8\xff", "GIF8"}},
	{"a packed file: unpack it first", []string{"\x1f\x8b", "7z\xbc\xaf", "Rar!\x1a", "\x28\xb5\x2f\xfd"}},
	{"a program", []string{"MZ\x90\x00", "\x7fELF"}},
	{"a database", []string{"SQLite format 3\x00"}},
	{"a text document", []string{`{\rtf`}},
}

// markup are texts, in small letters.
var markup = []sign{
	{"a web page: open it in a spreadsheet program and save it as .xlsx", []string{"<!doctype html", "<html", "<table"}},
	{"XML", []string{"<?xml", "<svg"}},
	{"JSON", []string{`{"`, "[{"}},
}

// archives are names in a ZIP archive that tell what it is. The first that is there counts.
var archives = []struct{ has, what string }{
	{"xl/", ""}, {"word/", "a Word document"}, {"ppt/", "a presentation"},
	{"application/vnd.oasis.opendocument", "an OpenDocument file: open it in its program and save it as .xlsx"},
	{"[Content_Types].xml", ""}, // the sheets may come later
	{"", "a ZIP archive: unpack it first"},
}

// Judge returns an error with [CodeFileType] if a file that begins with head is none that is
// imported. At most [HeadBytes] of it are needed.
func Judge(name string, head []byte) error {
	_, err := kindOf(name, head)
	return err
}

// kindOf tells what a file is by what it holds. The name counts only for a text that may be either.
func kindOf(name string, head []byte) (kind, error) {
	if bytes.HasPrefix(head, []byte("PK\x03\x04")) {
		i := slices.IndexFunc(archives, func(a struct{ has, what string }) bool { return bytes.Contains(head, []byte(a.has)) })
		return kindWorkbook, refuseKind(name, archives[i].what)
	}
	begin := bytes.ReplaceAll(head[:min(len(head), 512)], []byte{0}, nil) // UTF-16, too
	begin = bytes.ToLower(bytes.TrimSpace(bytes.TrimLeft(begin, "\xef\xbb\xbf\xfe\xff")))
	what := cmp.Or(whose(foreign, head), whose(markup, begin))
	if what == "" && bytes.Contains(head, []byte{0, 0, 0}) { // which no text has, however it is encoded
		what = "no text"
	}
	if bytes.HasPrefix(begin, []byte("begin:v")) || slices.Contains([]string{".vcf", ".vcard", ".ics", ".ical", ".ifb", ".vcs"}, strings.ToLower(filepath.Ext(name))) {
		return kindCards, refuseKind(name, what)
	}
	return kindRows, refuseKind(name, what)
}

func whose(signs []sign, head []byte) string {
	for _, s := range signs {
		if slices.ContainsFunc(s.begins, func(b string) bool { return bytes.HasPrefix(head, []byte(b)) }) {
			return s.what
		}
	}
	return ""
}

func refuseKind(name, what string) error {
	if what == "" {
		return nil
	}
	return &crm.Error{Code: CodeFileType, Op: "read", Item: name, Message: "this is " + what + ". What is taken are CSV files, workbooks (.xlsx), vCards and calendars"}
}
