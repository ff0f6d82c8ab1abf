package vobject

import (
	"bufio"
	"bytes"
	"io"
	"strings"
)

// A line is a logical line, after unfolding.
type line struct {
	number     int   // number of its first physical line
	start, end int64 // offsets in the file
	text       string
	truncated  bool // text is truncated to maxLine bytes
}

// A scanner splits a file into logical lines, and buffers only one at a time.
type scanner struct {
	r         *bufio.Reader
	offset    int64
	linesRead int // physical lines read so far
}

func newScanner(r io.Reader) *scanner { return &scanner{r: bufio.NewReaderSize(r, 64<<10)} }

// appendPhysicalLine appends the next physical line to text. A line ends with LF, CR, or any number of CRs followed
// by LF, as in files that were converted twice.
func (s *scanner) appendPhysicalLine(l *line, text []byte) ([]byte, error) {
	n := 0
	for ; ; n++ {
		c, err := s.r.ReadByte()
		if err == io.EOF && n > 0 {
			break
		}
		if err != nil {
			return text, err
		}
		s.offset++
		if c == '\r' {
			if next, _ := s.r.Peek(1); len(next) == 1 && (next[0] == '\n' || next[0] == '\r') {
				continue
			}
		}
		if c == '\n' || c == '\r' {
			break
		}
		if len(text) < maxLine {
			text = append(text, c)
		} else {
			l.truncated = true
		}
	}
	s.linesRead++
	return text, nil
}

// next returns the next non-blank logical line, or io.EOF.
//
// A line that starts with whitespace continues the previous one. Two vCard 2.1 encodings have their own
// rules: quoted-printable text continues after a trailing "=", and BASE64 continues until an empty line or
// a line with a colon.
func (s *scanner) next() (line, error) {
	l := line{number: s.linesRead + 1, start: s.offset}
	text, err := s.appendPhysicalLine(&l, nil)
	for err == nil && len(bytes.TrimSpace(text)) == 0 {
		l = line{number: s.linesRead + 1, start: s.offset}
		text, err = s.appendPhysicalLine(&l, text[:0])
	}
	if err != nil {
		return l, err
	}
	quotedPrintable, isBase64 := encodings(text)
	for err == nil {
		lookahead, _ := s.r.Peek(128)
		softBreak := quotedPrintable && bytes.HasSuffix(text, []byte("="))
		switch {
		case len(lookahead) == 0, softBreak && isEnd(lookahead):
			err = io.EOF
		case softBreak:
			text, err = s.appendPhysicalLine(&l, text[:len(text)-1])
		case lookahead[0] == ' ' || lookahead[0] == '\t':
			_, _ = s.r.Discard(1) // the byte is already buffered
			s.offset++
			text, err = s.appendPhysicalLine(&l, text)
		case isBase64 && continuesBase64(lookahead):
			text, err = s.appendPhysicalLine(&l, text)
		default:
			err = io.EOF
		}
	}
	if err != io.EOF {
		return l, err
	}
	l.text, l.end = string(text), s.offset
	return l, nil
}

// encodings reports how the value of a line is encoded.
func encodings(text []byte) (quotedPrintable, isBase64 bool) {
	head, _, _ := bytes.Cut(text[:min(len(text), 1024)], []byte(":"))
	h := strings.ToUpper(string(head))
	return strings.Contains(h, "QUOTED-PRINTABLE"), strings.Contains(h, "BASE64") || strings.HasSuffix(h, "ENCODING=B") || strings.Contains(h, "ENCODING=B;")
}

func isEnd(lookahead []byte) bool {
	return len(lookahead) >= 4 && strings.EqualFold(string(lookahead[:4]), "END:")
}

// continuesBase64 reports whether the next line cannot be a property, and so continues BASE64 data.
func continuesBase64(lookahead []byte) bool {
	i := bytes.IndexAny(lookahead, ":;\r\n")
	return i < 0 || i > 0 && (lookahead[i] == '\r' || lookahead[i] == '\n')
}
