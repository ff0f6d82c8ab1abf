package privacy

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/bounded"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// A file is an attachment whose content has yet to be searched.
type file struct {
	id      crm.RecordID
	content blob.ID
}

// filesToSearch returns the files that may hold text and are not in done, including those in the recycle bin.
func filesToSearch(rd *store.Reader, done map[crm.RecordID]privacy.FileResult) (files []file, err error) {
	e := rd.Schema().EntityByID(catalog.File)
	for _, records := range []iter.Seq2[*crm.Record, error]{rd.Scan(e), rd.Recent(true, nil)} {
		for r, err := range records {
			if err != nil {
				return nil, err
			}
			if _, searched := done[r.ID]; searched || r.Entity != e.ID {
				continue
			}
			class, format, _ := strings.Cut(e.Row(r).Text(field.Type), "/")
			if content, ok := blobsync.IDOf(e, r); ok && class != "image" && class != "video" && class != "audio" && format != "pdf" {
				files = append(files, file{r.ID, content})
			}
		}
	}
	return files, nil
}

// searchFiles adds a result for each file that matches or could be read to its end. A branch downloads nothing.
func searchFiles(ctx context.Context, env app.Env, files []file, m *mention.Matcher, results map[crm.RecordID]privacy.FileResult) error {
	for _, f := range files {
		if env.Blobs == nil || !env.Master && !env.Blobs.IsLocal(f.content) {
			continue
		}
		s := &fileSearch{matcher: m, room: maxSearchedBytes}
		content, err := env.Blobs.Open(ctx, f.content)
		if err == nil {
			err = errors.Join(s.search(content, f.content.Size), content.Close())
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil || s.best != nil { // the receipt counts the others
			results[f.id] = privacy.FileResult{Match: s.best}
		}
	}
	return nil
}

const (
	maxSearchedBytes = 64 << 20 // of one file, after decompression
	searchWindow     = 128 << 10
	searchOverlap    = 4 << 10 // longer than an identifier with markup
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

// search reads plain text, and the text in ZIP archives, which include office documents. It returns an error if it could
// not read everything.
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
