package render

import (
	"bytes"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// Rendering must succeed for any user-entered text, because no user is present to see the error of a
// scheduled report.
func TestSheet_PDFOfAnyText(t *testing.T) {
	var allRunes strings.Builder
	for c := range rune(0x20000) {
		allRunes.WriteRune(c)
	}
	texts := []string{"📈 Sales", "\u202eعربي", "a\x00b\r\n\t", "\xff\xfe", "", strings.Repeat("long ", 1600)}
	for rest := []rune(allRunes.String()); len(rest) > 0; rest = rest[min(64, len(rest)):] {
		texts = append(texts, string(rest[:min(64, len(rest))]))
	}
	s := &Sheet{Title: texts[0], Headers: texts[:2], Kinds: []crm.Kind{crm.Text, crm.Text}, Totals: []Cell{{Text: texts[0]}, {Text: texts[1]}}}
	for i, text := range texts {
		s.Rows = append(s.Rows, []Cell{{Text: text}, {Text: texts[len(texts)-1-i]}})
	}
	for _, title := range texts[:6] {
		s.Title = title
		f := File{Title: title, Footer: texts[0], Sheets: []*Sheet{s, ErrorSheet(title, title)}}
		var b bytes.Buffer
		if err := f.PDF(&b); err != nil || b.Len() == 0 {
			t.Errorf("title %q: got %d bytes and error %v, want a PDF", title, b.Len(), err)
		}
	}
}
