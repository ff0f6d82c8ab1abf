package importer

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// CodeFileType means that a file's type cannot be imported.
const CodeFileType crm.Code = "file_type"

// HeadBytes is how many leading bytes are needed to detect a file's type.
const HeadBytes = 64 << 10

// A kind says how a file is read.
type kind uint8

const (
	kindCSV      kind = iota // CSV
	kindWorkbook             // .xlsx
	kindVObject              // vCards and calendars
)

// A signature holds the magic prefixes of an unsupported file type.
type signature struct {
	description string // names the file type in the error message, and may add advice
	prefixes    []string
}

var binarySignatures = []signature{
	{"an old Excel workbook, or one with a password: open it in Excel and save it as .xlsx without a password", []string{"\xd0\xcf\x11\xe0"}},
	{"a PDF", []string{"%PDF-"}},
	{"an image", []string{"\x89PNG", "\xff\xd8\xff", "GIF8"}},
	{"a compressed file: extract it first", []string{"\x1f\x8b", "7z\xbc\xaf", "Rar!\x1a", "\x28\xb5\x2f\xfd"}},
	{"an executable", []string{"MZ\x90\x00", "\x7fELF"}},
	{"a database", []string{"SQLite format 3\x00"}},
	{"a text document", []string{`{\rtf`}},
}

// textSignatures holds the signatures of unsupported text formats, in lower case.
var textSignatures = []signature{
	{"a web page: open it in a spreadsheet program and save it as .xlsx", []string{"<!doctype html", "<html", "<table"}},
	{"XML", []string{"<?xml", "<svg"}},
	{"JSON", []string{`{"`, "[{"}},
}

// archiveTypes lists the strings that identify the type of a ZIP archive. The first match wins. An empty
// description means a workbook, the only supported type.
var archiveTypes = []struct{ marker, description string }{
	{"xl/", ""}, {"word/", "a Word document"}, {"ppt/", "a presentation"},
	{"application/vnd.oasis.opendocument", "an OpenDocument file: open it and save it as .xlsx"},
	{"[Content_Types].xml", ""}, // probably a workbook whose sheets come after the bytes examined
	{"", "a ZIP archive: extract it first"},
}

// officeRoots has the top-level names in an Office Open XML or OpenDocument file, in lower case.
var officeRoots = []string{"[content_types].xml", "_rels", "docprops", "customxml", "xl", "word", "ppt", "mimetype"}

// IsArchive reports whether a file that starts with head is a ZIP file, but not an office document. Only the first
// member counts, because an archive may contain such documents.
func IsArchive(name string, head []byte) bool {
	const nameLengthOffset, nameOffset = 26, 30
	if len(head) < nameOffset || !bytes.HasPrefix(head, []byte("PK\x03\x04")) {
		return bytes.HasPrefix(head, []byte("PK\x05\x06")) // an empty archive
	}
	first := head[nameOffset:min(nameOffset+int(binary.LittleEndian.Uint16(head[nameLengthOffset:])), len(head))]
	root, _, _ := strings.Cut(strings.ToLower(string(first)), "/")
	return !slices.Contains(officeRoots, root) && !strings.EqualFold(filepath.Ext(name), ".xlsx")
}

// CheckFileType returns a [CodeFileType] error if a file that starts with head cannot be imported. It
// needs at most [HeadBytes] bytes.
func CheckFileType(name string, head []byte) error {
	_, err := kindOf(name, head)
	return err
}

// kindOf detects a file's type from its content. The name only decides between CSV and vCard or calendar
// text.
func kindOf(name string, head []byte) (kind, error) {
	if bytes.HasPrefix(head, []byte("PK\x03\x04")) {
		i := slices.IndexFunc(archiveTypes, func(a struct{ marker, description string }) bool { return bytes.Contains(head, []byte(a.marker)) })
		return kindWorkbook, fileTypeError(name, archiveTypes[i].description)
	}
	prefix := bytes.ReplaceAll(head[:min(len(head), 512)], []byte{0}, nil) // remove NUL bytes, so that UTF-16 text matches too
	prefix = bytes.ToLower(bytes.TrimSpace(bytes.TrimLeft(prefix, "\xef\xbb\xbf\xfe\xff")))
	description := cmp.Or(matchSignature(binarySignatures, head), matchSignature(textSignatures, prefix))
	isControl := func(r rune) bool { return r < ' ' && r != '\t' }
	// Below a header, such bytes fail only their row.
	if description == "" && bytes.Contains(head, []byte{0, 0, 0}) && bytes.ContainsFunc(firstLine(head), isControl) {
		description = "a binary file"
	}
	vobjectExts := []string{".vcf", ".vcard", ".ics", ".ical", ".ifb", ".vcs"}
	if bytes.HasPrefix(prefix, []byte("begin:v")) || slices.Contains(vobjectExts, strings.ToLower(filepath.Ext(name))) {
		return kindVObject, fileTypeError(name, description)
	}
	return kindCSV, fileTypeError(name, description)
}

func matchSignature(signatures []signature, head []byte) string {
	for _, s := range signatures {
		if slices.ContainsFunc(s.prefixes, func(b string) bool { return bytes.HasPrefix(head, []byte(b)) }) {
			return s.description
		}
	}
	return ""
}

func fileTypeError(name, description string) error {
	if description == "" {
		return nil
	}
	message := "this is " + description + ". Supported formats are CSV files, workbooks (.xlsx), vCards and calendars"
	return &crm.Error{Code: CodeFileType, Op: "read", Item: name, Message: message}
}
