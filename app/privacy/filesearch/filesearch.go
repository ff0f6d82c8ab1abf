// Package filesearch finds mentions of a person in the content of a file.
package filesearch

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"regexp"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
	"github.com/tradepost-crm/tradepost/internal/bounded"
)

const (
	searchWindow  = 128 << 10
	searchOverlap = 4 << 10 // longer than an identifier with markup
)

var errNotText = errors.New("the file cannot be read as text")

// encodedText matches RTF and MIME, in which a search can miss words.
var encodedText = regexp.MustCompile(`\{\\rtf|(?i:Content-Transfer-Encoding)`)

// A fileSearch searches one file in constant memory.
type fileSearch struct {
	matcher *mention.Matcher
	room    int // bytes that may still be read
	best    *mention.Match
}

// Find returns the most certain match in content, or nil. It reads plain text, and the text in ZIP archives, which
// include office documents. It stops after about limit decompressed bytes. If it did not read everything, it returns an
// error together with any match so far.
func Find(m *mention.Matcher, content io.ReaderAt, size int64, limit int) (*mention.Match, error) {
	s := &fileSearch{matcher: m, room: limit}
	err := s.search(content, size)
	return s.best, err
}

func (s *fileSearch) search(content io.ReaderAt, size int64) error {
	entries, err := bounded.ZIPFiles(content, size)
	if errors.Is(err, bounded.ErrDirectory) {
		return err
	}
	if err != nil {
		return s.searchText(io.NewSectionReader(content, 0, size))
	}
	for _, entry := range entries {
		r, entryErr := entry.Open()
		if entryErr == nil {
			entryErr = errors.Join(s.searchText(r), r.Close())
		}
		err = cmp.Or(err, entryErr)
	}
	return err
}

func (s *fileSearch) searchText(r io.Reader) error {
	text := bufio.NewReaderSize(transform.NewReader(r, unicode.BOMOverride(transform.Nop)), searchWindow)
	start, _ := text.Peek(searchOverlap) // the decoder repeats an error below
	if bytes.HasPrefix(start, []byte("%PDF-")) || bytes.ContainsFunc(start, func(r rune) bool { return r < '\t' }) {
		return errNotText
	}
	for encoded := false; s.room > 0 && (s.best == nil || s.best.Doubt != ""); {
		window, err := text.Peek(searchWindow)
		s.room -= len(window)
		s.find(window)
		if encoded = encoded || encodedText.Match(window); err == io.EOF && !encoded {
			return nil
		} else if err != nil {
			return err
		}
		_, _ = text.Discard(searchWindow - searchOverlap) // it is buffered
	}
	return errNotText
}

func (s *fileSearch) find(window []byte) {
	texts := []string{string(window)}
	if !utf8.Valid(window) { // or it is cut inside a character
		legacy, _ := charmap.Windows1252.NewDecoder().String(texts[0]) // every byte decodes
		texts = []string{legacy, texts[0]}
	}
	for _, text := range texts {
		for _, m := range s.matcher.Find(text) {
			if s.best == nil || m.Doubt == "" && s.best.Doubt != "" {
				s.best = &m
			}
		}
	}
}
