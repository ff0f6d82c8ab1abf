package importer

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/tradepost-crm/tradepost/app/importer/preset"
	"github.com/tradepost-crm/tradepost/crm"
)

// Limits on a CSV file and on a sheet.
const (
	maxCellBytes       = 256 << 10 // more than crm.MaxLongText
	maxColumnNameBytes = 1 << 10   // the name is repeated in the error of each row
	maxColumns         = 1000
	maxRowBytes        = 1 << 20  // bytes
	sniffBytes         = 64 << 10 // bytes examined to detect the format
)

// csvOptions describes the format of a CSV file. Empty fields are detected from the file.
type csvOptions struct {
	encoding  string // IANA name
	delimiter string // one character
}

// openCSV reads the header. Errors name the file, line and column.
func openCSV(name string, r io.Reader, opts csvOptions) (*csvReader, error) {
	raw := bufio.NewReader(r)
	start, _ := raw.Peek(len(byteOrderMark)) // the next Peek gets the same read error and reports it
	hasBOM := string(start) == byteOrderMark || bytes.HasPrefix(start, []byte("\xff\xfe")) || bytes.HasPrefix(start, []byte("\xfe\xff"))
	decoded, err := decode(name, raw, opts.encoding)
	if err != nil {
		return nil, err
	}
	text := bufio.NewReaderSize(decoded, sniffBytes)
	head, err := text.Peek(sniffBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, readError("read CSV", name, err)
	}
	if bytes.IndexByte(firstLine(head), 0) >= 0 {
		return nil, csvError(name, 1, 1, "the file contains NUL bytes; if it is UTF-16, pass --encoding utf-16le or utf-16be")
	}
	comma, skipRows, err := delimiterOf(name, head, opts.delimiter)
	if err != nil {
		return nil, err
	}
	s := &csvReader{name: name, delimiter: string(comma), text: bufio.NewReaderSize(normalizeLineEndings(text, head), sniffBytes), hasBOM: hasBOM}
	for range skipRows {
		if _, err := s.next(); err != nil {
			return nil, err
		}
	}
	return s, s.readHeader()
}

func firstLine(text []byte) []byte {
	if i := bytes.IndexAny(text, "\r\n"); i >= 0 {
		return text[:i]
	}
	return text
}

func csvError(name string, line, column int, format string, args ...any) error {
	position := fmt.Sprintf("%s, line %d, column %d", name, line, column)
	return &crm.Error{Code: crm.CodeInvalid, Op: "read CSV", Item: position, Message: fmt.Sprintf(format, args...)}
}

// decode converts r to UTF-8. A byte order mark overrides the named encoding.
func decode(name string, r io.Reader, encodingName string) (io.Reader, error) {
	e := encoding.Nop
	if encodingName != "" {
		var err error
		if e, err = ianaindex.IANA.Encoding(encodingName); err != nil || e == nil {
			return nil, usageError("--encoding", "unknown encoding %q; use a name such as windows-1252, iso-8859-1, utf-16le or macintosh", encodingName)
		}
		if e == unicode.UTF8 {
			e = encoding.Nop // keep invalid bytes, so that they are detected and rejected
		}
	}
	return transform.NewReader(r, unicode.BOMOverride(e.NewDecoder())), nil
}

// delimiterOf returns the delimiter that the user specified, or else the one in a leading "sep=;" line, or
// else the most frequent one in the header. skipRows is 1 if there is a "sep=" line.
func delimiterOf(name string, head []byte, delimiter string) (comma rune, skipRows int, err error) {
	first, _, _ := bytes.Cut(head, []byte("\n"))
	sep, isSep := bytes.CutPrefix(bytes.TrimRight(first, "\r"), []byte("sep="))
	if isSep && len(sep) == 1 {
		skipRows = 1
	}
	switch {
	case delimiter == `\t` || delimiter == "tab":
		return '\t', skipRows, nil
	case delimiter != "":
		if r, n := utf8.DecodeRuneInString(delimiter); n == len(delimiter) && r != utf8.RuneError && !strings.ContainsRune("\"\r\n", r) {
			return r, skipRows, nil
		}
		return 0, 0, usageError("--delimiter", "%q is not one character such as , ; | or tab", delimiter)
	case skipRows == 1:
		return rune(sep[0]), skipRows, nil
	}
	if _, rest, ok := bytes.Cut(first, []byte(ErrorColumns[0])); ok { // a file of failed rows has the delimiter of its original
		if r, n := utf8.DecodeRune(rest); bytes.HasPrefix(rest[n:], []byte(ErrorColumns[1])) {
			return r, 0, nil
		}
	}
	return mostFrequent(bytes.TrimLeft(head, "\r\n"), ",;\t|"), 0, nil
}

// mostFrequent returns the candidate that occurs most often outside quotes in the first line. It defaults
// to the first candidate.
func mostFrequent(head []byte, candidates string) rune {
	count, quoted := map[byte]int{}, false
	for i, c := range head {
		if c == '"' && (quoted || i == 0 || strings.IndexByte(candidates+`" `, head[i-1]) >= 0) { // any other quote is text
			quoted = !quoted
		}
		if (c == '\n' || c == '\r') && !quoted {
			break
		}
		if !quoted {
			count[c]++
		}
	}
	best := candidates[0]
	for i := range len(candidates) {
		if count[candidates[i]] > count[best] {
			best = candidates[i]
		}
	}
	return rune(best)
}

// normalizeLineEndings converts CR-only line endings, as on classic Mac OS, to LF.
func normalizeLineEndings(r io.Reader, head []byte) io.Reader {
	if bytes.IndexByte(head, '\r') < 0 || bytes.IndexByte(head, '\n') >= 0 {
		return r
	}
	return crToLFReader{r}
}

type crToLFReader struct{ io.Reader }

func (r crToLFReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	for i, c := range p[:n] {
		if c == '\r' {
			p[i] = '\n'
		}
	}
	return n, err
}

func (s *csvReader) readHeader() error {
	row, err := s.next()
	if errors.Is(err, io.EOF) {
		return csvError(s.name, 1, 1, "the file is empty; its first line must name the columns")
	}
	if err != nil {
		return err
	}
	for i, c := range row.cells {
		if row.malformed == "" && !utf8.ValidString(c) {
			return &encodingError{csvError(s.name, row.line, i+1, "not UTF-8; save the file as UTF-8, or pass its encoding, such as --encoding windows-1252")}
		}
	}
	s.header, err = parseHeader(s.name, row)
	return err
}

// parseHeader returns the column names in a header row. An unnamed column is called "column N". Duplicate names
// are an error, except in a known export, where the later ones get a number.
func parseHeader(name string, row fileRow) (header []string, err error) {
	if row.malformed != "" {
		return nil, csvError(name, row.line, 1, "in the header, %s", row.malformed)
	}
	if len(row.cells) > maxColumns {
		return nil, csvError(name, row.line, 1, "%d columns; at most %d are read", len(row.cells), maxColumns)
	}
	for i, c := range row.cells {
		if c = strings.Clone(strings.TrimSpace(c)); len(c) > maxColumnNameBytes {
			return nil, csvError(name, row.line, i+1, "the column name is longer than %d bytes; shorten it", maxColumnNameBytes)
		}
		if c == "" {
			c = fmt.Sprintf("column %d", i+1)
		}
		if j := slices.Index(header, c); j >= 0 && preset.Detect(row.cells) == nil {
			return nil, csvError(name, row.line, i+1, "columns %d and %d are both named %q; rename one", j+1, i+1, c)
		}
		for slices.Contains(header, c) {
			c += fmt.Sprintf(" (column %d)", i+1)
		}
		header = append(header, c)
	}
	return header, nil
}

// An encodingError is the error for a file that is not valid in the encoding used to read it.
type encodingError struct{ error }

func (e *encodingError) Unwrap() error { return e.error }
