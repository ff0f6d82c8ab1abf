package vobject

import (
	"bufio"
	"bytes"
	"io"
	"strings"
)

// A line is a logical line: what a writer folded is whole again.
type line struct {
	number     int   // of its first physical line
	start, end int64 // offsets in the file
	text       string
	long       bool // only its first maxLine bytes are in text
}

// A scanner cuts a file into logical lines and holds no more than one of them.
type scanner struct {
	r      *bufio.Reader
	offset int64
	number int // of physical lines read
}

func newScanner(r io.Reader) *scanner { return &scanner{r: bufio.NewReaderSize(r, 64<<10)} }

// physical appends the next physical line to text. Lines end with LF, with CR, or
// with LF after any number of CRs, as files have it that were converted twice.
func (s *scanner) physical(l *line, text []byte) ([]byte, error) {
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
			l.long = true
		}
	}
	s.number++
	return text, nil
}

// next returns the next logical line that is not blank, or io.EOF.
//
// A line that begins with a blank continues the one before it. Two encodings of
// vCard 2.1 have rules of their own: quoted-printable text goes on after a "=" at
// the end of a line, and BASE64 until an empty line, or one with a colon.
func (s *scanner) next() (line, error) {
	l := line{number: s.number + 1, start: s.offset}
	text, err := s.physical(&l, nil)
	for err == nil && len(bytes.TrimSpace(text)) == 0 {
		l = line{number: s.number + 1, start: s.offset}
		text, err = s.physical(&l, text[:0])
	}
	if err != nil {
		return l, err
	}
	quoted, binary := encodings(text)
	for err == nil {
		ahead, _ := s.r.Peek(128)
		soft := quoted && bytes.HasSuffix(text, []byte("="))
		switch {
		case len(ahead) == 0, soft && isEnd(ahead):
			err = io.EOF
		case soft:
			text, err = s.physical(&l, text[:len(text)-1])
		case ahead[0] == ' ' || ahead[0] == '\t':
			s.r.Discard(1)
			s.offset++
			text, err = s.physical(&l, text)
		case binary && isBase64(ahead):
			text, err = s.physical(&l, text)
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
func encodings(text []byte) (quoted, binary bool) {
	head, _, _ := bytes.Cut(text[:min(len(text), 1024)], []byte(":"))
	h := strings.ToUpper(string(head))
	return strings.Contains(h, "QUOTED-PRINTABLE"), strings.Contains(h, "BASE64") || strings.HasSuffix(h, "ENCODING=B") || strings.Contains(h, "ENCODING=B;")
}

func isEnd(ahead []byte) bool { return len(ahead) >= 4 && strings.EqualFold(string(ahead[:4]), "END:") }

// isBase64 reports whether the line that begins here can be no property.
func isBase64(ahead []byte) bool {
	i := bytes.IndexAny(ahead, ":;\r\n")
	return i < 0 || i > 0 && (ahead[i] == '\r' || ahead[i] == '\n')
}
