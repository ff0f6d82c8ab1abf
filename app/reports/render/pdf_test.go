package render_test

import (
	"bytes"
	"compress/zlib"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"codeberg.org/go-fonts/dejavu/dejavumathtexgyre"

	"github.com/tradepost-crm/tradepost/app/reports/render"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/pdf"
)

// Rendering must succeed for any user-entered text, because no user is present to see the error of a
// scheduled report.
func TestSheet_PDFOfAnyText(t *testing.T) {
	var allRunes strings.Builder
	for c := rune(0); c < 0x20000; c += 1 + c/0x600 { // every character of the first alphabets, then a sample
		allRunes.WriteRune(c)
	}
	texts := []string{"📈 Sales", "\u202eعربي", "a\x00b\r\n\t", "\xff\xfe", "", strings.Repeat("long ", 1600)}
	for rest := []rune(allRunes.String()); len(rest) > 0; rest = rest[min(64, len(rest)):] {
		texts = append(texts, string(rest[:min(64, len(rest))]))
	}
	s := &render.Sheet{Title: texts[0], Headers: texts[:2], Kinds: []crm.Kind{crm.Text, crm.Text}, Totals: []render.Cell{{Text: texts[0]}, {Text: texts[1]}}}
	for i, text := range texts {
		s.Rows = append(s.Rows, []render.Cell{{Text: text}, {Text: texts[len(texts)-1-i]}})
	}
	for i, title := range texts[:6] {
		if s.Title = title; i > 0 {
			s.Rows = s.Rows[:6]
		}
		f := render.File{Title: title, Footer: texts[0], Sheets: []*render.Sheet{s, render.ErrorSheet(title, title)}}
		var b bytes.Buffer
		if err := f.PDF(&b); err != nil || b.Len() == 0 {
			t.Errorf("title %q: got %d bytes and error %v, want a PDF", title, b.Len(), err)
		}
	}
}

// pageText returns the content streams of a PDF, without the high bytes of ASCII text.
func pageText(t *testing.T, title string, fonts pdf.Fonts, sheets ...*render.Sheet) string {
	t.Helper()
	var file, text bytes.Buffer
	if err := (&render.File{Title: title, Fonts: fonts, Sheets: sheets}).PDF(&file); err != nil {
		t.Fatal(err)
	}
	for _, stream := range bytes.Split(file.Bytes(), []byte("\nstream\n"))[1:] {
		if r, err := zlib.NewReader(bytes.NewReader(stream)); err == nil {
			_, _ = io.Copy(&text, r)
		}
	}
	return strings.ReplaceAll(text.String(), "\x00", "")
}

func TestPDF_ReportsMissingCharacters(t *testing.T) {
	path := filepath.Join(t.TempDir(), "math.ttf")
	if err := os.WriteFile(path, dejavumathtexgyre.TTF, 0o600); err != nil {
		t.Fatal(err)
	}
	fonts, err := pdf.LoadFonts([]string{path})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		title   string
		fonts   pdf.Fonts
		missing string
	}{
		{"Nguyễn Thị Hường, Ľubomír Ďurič, Żółć, Işık Ağa, Ștefan Țurcanu, Ɓello Ɗan, Nguye\u0302\u0303n", nil, ""},
		{"Иванов Παπάς شركة כהן", nil, ""},
		{"Acme 北京", nil, "U+4EAC, U+5317"},
		{"𝔄cme", nil, "U+1D504"},
		{"𝔄cme", fonts, ""},
	} {
		text := pageText(t, c.title, c.fonts)
		if got := strings.Contains(text, "shown as boxes"); got != (c.missing != "") || !strings.Contains(text, c.missing) {
			t.Errorf("%q with fonts %t: has a note: %v, want one for %q", c.title, c.fonts != nil, got, c.missing)
		}
	}
	if _, err := pdf.LoadFonts([]string{"pdf.go"}); err == nil {
		t.Error("LoadFonts accepted a file that is not a font")
	}
}

func TestPDF_WrapsHeaders(t *testing.T) {
	s := new(render.Sheet)
	for range 9 {
		s.Headers, s.Kinds = append(s.Headers, "Over 90 days overdue"), append(s.Kinds, crm.Decimal)
	}
	if got := strings.Count(pageText(t, "Receivables", nil, s), "overdue"); got != 9 {
		t.Errorf("got the last word of %d headers, want 9", got)
	}
}
