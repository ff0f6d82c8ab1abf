package importer

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"golang.org/x/text/unicode/norm"

	"github.com/tradepost-crm/tradepost/crm"
)

// Limits on a CSV file.
const (
	maxColumns  = 1000
	maxRowBytes = 1 << 20  // bytes
	sniffBytes  = 64 << 10 // bytes examined to detect the format
)

// csvOptions describes the format of a CSV file. Empty fields are detected from the file.
type csvOptions struct {
	encoding  string // IANA name
	delimiter string // one character
}

// A csvReader reads the rows of a CSV file.
type csvReader struct {
	name    string
	header  []string
	rows    *csv.Reader
	limiter *rowLimiter
	line    int // line at which the most recently read row starts; 0 before the first row
}

// openCSV reads the header. Errors name the file, line and column.
func openCSV(name string, r io.Reader, opts csvOptions) (*csvReader, error) {
	decoded, err := decode(name, r, opts.encoding)
	if err != nil {
		return nil, err
	}
	text := bufio.NewReaderSize(decoded, sniffBytes)
	head, err := text.Peek(sniffBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, readError("read CSV", name, err)
	}
	if bytes.IndexByte(head, 0) >= 0 {
		return nil, csvError(name, 1, 1, "the file contains NUL bytes; if it is UTF-16, pass --encoding utf-16le or utf-16be")
	}
	comma, skipRows, err := delimiterOf(name, head, opts.delimiter)
	if err != nil {
		return nil, err
	}
	s := &csvReader{name: name, limiter: &rowLimiter{r: normalizeLineEndings(text, head), remaining: maxRowBytes}}
	s.rows = csv.NewReader(s.limiter)
	s.rows.Comma, s.rows.FieldsPerRecord, s.rows.ReuseRecord = comma, -1, false
	for range skipRows {
		if _, err := s.next(); err != nil {
			return nil, err
		}
	}
	return s, s.readHeader()
}

func csvError(name string, line, column int, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Op: "read CSV", Item: fmt.Sprintf("%s, line %d, column %d", name, line, column), Message: fmt.Sprintf(format, args...)}
}

// decode converts r to UTF-8. A byte order mark overrides the named encoding.
func decode(name string, r io.Reader, encodingName string) (io.Reader, error) {
	var e encoding.Encoding = encoding.Nop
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
	return mostFrequent(head, ",;\t"), 0, nil
}

// mostFrequent returns the candidate that occurs most often outside quotes in the first line. It defaults
// to the first candidate.
func mostFrequent(head []byte, candidates string) rune {
	count, quoted := map[byte]int{}, false
	for _, c := range head {
		if c == '"' {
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

// A rowLimiter limits the length of a row. Without it, an unclosed quote would turn the rest of the file
// into one cell.
type rowLimiter struct {
	r         io.Reader
	remaining int // bytes remaining for the current row
}

var errLongRow = fmt.Errorf("the row is longer than %d bytes; check for an unclosed quote", maxRowBytes)

func (l *rowLimiter) Read(p []byte) (int, error) {
	n, err := l.r.Read(p)
	if l.remaining -= n; l.remaining < 0 {
		return 0, errLongRow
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
	s.header, err = parseHeader(s.name, row)
	return err
}

// parseHeader returns the column names in a header row. An unnamed column is called "column N", and
// duplicate names are an error.
func parseHeader(name string, row fileRow) (header []string, err error) {
	if len(row.cells) > maxColumns {
		return nil, csvError(name, row.line, 1, "%d columns; at most %d are read", len(row.cells), maxColumns)
	}
	for i, c := range row.cells {
		c = strings.TrimSpace(c)
		if c == "" {
			c = fmt.Sprintf("column %d", i+1)
		}
		for j, other := range header {
			if other == c {
				return nil, csvError(name, row.line, i+1, "columns %d and %d are both named %q; rename one", j+1, i+1, c)
			}
		}
		header = append(header, c)
	}
	return header, nil
}

// next returns the next row, or io.EOF. It also returns rows with the wrong number of cells, and leaves it
// to the caller to reject them.
func (s *csvReader) next() (fileRow, error) {
	s.limiter.remaining = maxRowBytes
	cells, err := s.rows.Read()
	if errors.Is(err, io.EOF) {
		return fileRow{}, io.EOF
	}
	if p, ok := errors.AsType[*csv.ParseError](err); ok {
		return fileRow{}, s.parseError(p)
	}
	if err != nil {
		return fileRow{}, csvError(s.name, s.line+1, 1, "%s", err)
	}
	row := fileRow{end: s.rows.InputOffset(), cells: cells}
	row.line, _ = s.rows.FieldPos(0)
	s.line = row.line
	for i, c := range cells {
		if !utf8.ValidString(c) {
			return row, &encodingError{csvError(s.name, row.line, i+1, "not UTF-8; save the file as UTF-8, or pass its encoding, such as --encoding windows-1252")}
		}
		cells[i] = norm.NFC.String(c)
	}
	return row, nil
}

// An encodingError is the error for a file that is not valid in the encoding used to read it.
type encodingError struct{ error }

func (e *encodingError) Unwrap() error { return e.error }

func (s *csvReader) parseError(p *csv.ParseError) error {
	message := p.Err.Error()
	switch {
	case errors.Is(p.Err, csv.ErrBareQuote):
		message = `a quote inside a cell; put the cell in quotes and write the quote twice`
	case errors.Is(p.Err, csv.ErrQuote):
		message = fmt.Sprintf(`a quoted cell in the row at line %d is not closed correctly; write any quote inside it twice`, p.StartLine)
	}
	return csvError(s.name, p.Line, p.Column, "%s", message)
}
