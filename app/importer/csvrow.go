package importer

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// A csvReader reads the rows of a CSV file. Unlike encoding/csv, it continues with the next line after a
// quote that is never closed, so that a malformed row affects no other row.
type csvReader struct {
	name      string
	header    []string
	delimiter string
	text      *bufio.Reader
	ahead     []csvLine // lines that were read but belong to no row yet
	last      csvLine   // the last line that was read

	hasBOM           bool
	sawUTF8, sawByte bool   // some line has valid non-ASCII UTF-8, or is not UTF-8
	warning          string // about the first cell that may contain another row
}

// A csvLine is a line without its line ending.
type csvLine struct {
	text    string
	number  int
	end     int64 // offset just past the line ending
	tooLong bool  // text is only the start of the line
}

// peek returns the unconsumed line with index i, or io.EOF.
func (s *csvReader) peek(i int) (csvLine, error) {
	if i < len(s.ahead) {
		return s.ahead[i], nil
	}
	var text strings.Builder
	l := csvLine{number: s.last.number + 1, end: s.last.end}
	for more := true; more; {
		part, err := s.text.ReadSlice('\n')
		if more = errors.Is(err, bufio.ErrBufferFull); err != nil && !more && !errors.Is(err, io.EOF) {
			return l, readError("read CSV", s.name, err)
		}
		l.end += int64(len(part))
		if l.tooLong = l.end-s.last.end > maxRowBytes; !l.tooLong {
			text.Grow(len(part)) // doubles the capacity, unlike Write
			text.Write(part)
		}
	}
	if l.end == s.last.end {
		return l, io.EOF
	}
	l.text = strings.TrimSuffix(strings.TrimSuffix(text.String(), "\n"), "\r")
	switch {
	case l.tooLong:
		l.text = strings.ToValidUTF8(l.text[:min(len(l.text), sniffBytes)], "")
	case !utf8.ValidString(l.text):
		s.sawByte = true
	case !s.sawUTF8:
		s.sawUTF8 = utf8.RuneCountInString(l.text) < len(l.text)
	}
	s.ahead, s.last = append(s.ahead, l), l
	return l, nil
}

// hasOtherEncoding reports whether the lines so far are in an encoding other than UTF-8, as opposed to
// UTF-8 with some invalid bytes.
func (s *csvReader) hasOtherEncoding() bool { return s.sawByte && !s.sawUTF8 && !s.hasBOM }

// next returns the next row, or io.EOF. It also returns malformed rows and rows with the wrong number of
// cells, and leaves it to the caller to reject them.
func (s *csvReader) next() (fileRow, error) {
	first, err := s.peek(0)
	for ; err == nil && first.text == ""; first, err = s.peek(0) {
		s.ahead = s.ahead[1:]
	}
	if err != nil {
		return fileRow{}, err
	}
	row, lines, err := s.scanRow()
	if err != nil {
		return fileRow{}, err
	}
	row.line, row.end = first.number, s.ahead[lines-1].end
	if slices.ContainsFunc(s.ahead[:lines], func(l csvLine) bool { return !norm.NFC.IsNormalString(l.text) }) {
		for i, c := range row.cells {
			row.cells[i] = norm.NFC.String(c)
		}
	}
	s.ahead = s.ahead[lines:]
	return row, nil
}

const (
	unclosedQuote = "a quoted cell is not closed correctly; end it with a quote, and write any quote inside it twice"
	longRow       = "the row is longer than 1 MiB"
)

// scanRow returns the row that starts at the first unconsumed line, and its number of lines.
func (s *csvReader) scanRow() (row fileRow, lines int, err error) {
	first := s.ahead[0]
	firstLineOnly := func(reason string) (fileRow, int, error) {
		return fileRow{cells: splitLine(first.text, s.delimiter), malformed: reason}, 1, nil
	}
	if first.tooLong {
		return firstLineOnly(longRow)
	}
	p := cellSplitter{delimiter: s.delimiter, cells: make([]string, 0, len(s.header))}
	for ; lines == 0 || p.open; lines++ {
		l, err := s.peek(lines)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return row, 0, err
		}
		if lines > 0 && (l.end-first.end > maxRowBytes || lines > maxCellBytes || len(p.cells) > maxColumns) || !p.add(l.text) {
			return firstLineOnly(unclosedQuote)
		}
	}
	if lines == 1 && !p.open {
		return fileRow{cells: p.cells}, 1, nil
	}
	// A quote that was not closed may have been paired with a quote in a later row.
	rowLike, nonEmpty := s.countRowLike(s.ahead[1:lines])
	switch {
	case p.open && (rowLike > 0 || lines == 1), len(p.cells) != len(s.header) && rowLike > 0:
		return firstLineOnly(unclosedQuote)
	case p.open: // the file was cut off inside the cell
		return fileRow{cells: append(p.cells, string(p.quoted)), malformed: unclosedQuote}, lines, nil
	case rowLike < nonEmpty || len(s.header) < 2 || len(splitLine(first.text, s.delimiter)) != len(s.header):
	case rowLike > 1:
		return firstLineOnly(unclosedQuote)
	case s.warning == "":
		s.warning = fmt.Sprintf("lines %d and %d are read as one row, because a quoted cell spans them; "+
			"if they are two rows, close the quote in line %[1]d",
			first.number, first.number+lines-1)
	}
	return fileRow{cells: p.cells}, lines, nil
}

// countRowLike counts the lines that have as many cells as the header, and those that are not empty.
func (s *csvReader) countRowLike(lines []csvLine) (rowLike, nonEmpty int) {
	for _, l := range lines {
		if l.text == "" {
			continue
		}
		if nonEmpty++; len(splitLine(l.text, s.delimiter)) == len(s.header) {
			rowLike++
		}
	}
	return rowLike, nonEmpty
}

// A cellSplitter splits the lines of one row into cells, as in RFC 4180. In addition, a quote inside an
// unquoted cell is text, and spaces around a quoted cell are ignored.
type cellSplitter struct {
	delimiter string
	cells     []string
	open      bool   // the last line ended inside a quoted cell
	quoted    []byte // the text of that cell so far
	openedAt  string // the line from the start of that cell
}

// add splits the next line. It returns false if a quoted cell contains a single quote character.
func (p *cellSplitter) add(line string) bool {
	if p.open {
		p.quoted = append(p.quoted, '\n')
	}
	for more := true; more; {
		if !p.open {
			rest, isQuoted := strings.CutPrefix(p.skipSpaces(line), `"`)
			if !isQuoted {
				var cell string
				cell, line, more = strings.Cut(line, p.delimiter)
				p.cells = append(p.cells, unwrapTextFormula(cell))
				continue
			}
			// Most quoted cells need no copy. Some systems quote every cell.
			if end := strings.IndexByte(rest, '"'); end >= 0 && strings.HasPrefix(rest[end+1:], p.delimiter) {
				p.cells, line = append(p.cells, rest[:end]), rest[end+1+len(p.delimiter):]
				continue
			}
			p.open, p.quoted, p.openedAt, line = true, p.quoted[:0], line, rest
		}
		text, rest, found := strings.Cut(line, `"`)
		if p.quoted = append(p.quoted, text...); !found {
			break
		}
		if strings.HasPrefix(rest, `"`) {
			p.quoted, line = append(p.quoted, '"'), rest[1:]
			continue
		}
		if line, more = strings.CutPrefix(p.skipSpaces(rest), p.delimiter); !more && line != "" {
			return false
		}
		p.cells, p.open = append(p.cells, string(p.quoted)), false
	}
	return true
}

func (p *cellSplitter) skipSpaces(s string) string {
	if p.delimiter == " " {
		return s
	}
	return strings.TrimLeft(s, " ")
}

// unwrapTextFormula converts ="0042" to 0042. Exports write this to keep spreadsheets from dropping zeros.
func unwrapTextFormula(cell string) string {
	if text, ok := strings.CutPrefix(cell, `="`); ok && text != "" && strings.IndexByte(text, '"') == len(text)-1 {
		return text[:len(text)-1]
	}
	return cell
}

// splitLine splits a line on its own. A quote that is not closed correctly is text.
func splitLine(line, delimiter string) []string {
	p := cellSplitter{delimiter: delimiter}
	for more := true; more && (!p.add(line) || p.open); {
		var cell string
		cell, line, more = strings.Cut(p.openedAt, delimiter)
		p.cells, p.open = append(p.cells, cell), false
	}
	return p.cells
}
