package render

import (
	"bytes"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// Whatever people have written, a report of it can be printed: one that is sent by mail has nobody to tell.
func TestSheet_PDFOfAnyText(t *testing.T) {
	var all strings.Builder
	for c := range rune(0x20000) {
		all.WriteRune(c)
	}
	texts := []string{"📈 Sales", "\u202eعربي", "a\x00b\r\n\t", "\xff\xfe", "", strings.Repeat("long ", 1600)}
	for rest := []rune(all.String()); len(rest) > 0; rest = rest[min(64, len(rest)):] {
		texts = append(texts, string(rest[:min(64, len(rest))]))
	}
	s := &Sheet{Title: texts[0], Heads: texts[:2], Kinds: []crm.Kind{crm.Text, crm.Text}, Totals: []Cell{{Text: texts[0]}, {Text: texts[1]}}}
	for i, text := range texts {
		s.Rows = append(s.Rows, []Cell{{Text: text}, {Text: texts[len(texts)-1-i]}})
	}
	for _, title := range texts[:6] {
		s.Title = title
		f := File{Title: title, Foot: texts[0], Sheets: []*Sheet{s, Missing(title, title)}}
		var b bytes.Buffer
		if err := f.PDF(&b); err != nil || b.Len() == 0 {
			t.Errorf("%q: %d bytes, %v", title, b.Len(), err)
		}
	}
}
