package render

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"codeberg.org/go-pdf/fpdf"
	"golang.org/x/image/font/gofont/gobold"
	"golang.org/x/image/font/gofont/goregular"

	"github.com/tradepost-crm/tradepost/crm"
)

// In millimetres and points.
const (
	margin = 14.0
	line   = 6.0
	size   = 9.0
)

// PDF writes the sheets on pages of A4, across if one has many columns. Its font has Latin, Greek and Cyrillic letters.
func (f *File) PDF(w io.Writer) error {
	turned := "P"
	if slices.ContainsFunc(f.Sheets, func(s *Sheet) bool { return len(s.Heads) > 5 }) {
		turned = "L"
	}
	doc := fpdf.New(turned, "mm", "A4", "")
	doc.AddUTF8FontFromBytes("go", "", goregular.TTF)
	doc.AddUTF8FontFromBytes("go", "B", gobold.TTF)
	doc.SetTitle(drawn(f.Title), true)
	doc.SetMargins(margin, margin, margin)
	doc.SetAutoPageBreak(true, margin+line)
	doc.SetFooterFunc(func() {
		doc.SetY(-margin)
		doc.SetFont("go", "", size-1)
		doc.SetTextColor(90, 90, 90)
		doc.CellFormat(0, line, fmt.Sprintf("%s · %d", drawn(f.Foot), doc.PageNo()), "", 0, "L", false, 0, "")
		doc.SetTextColor(0, 0, 0)
	})
	doc.AddPage()
	paragraph(doc, f.Title, "B", 15)
	for _, s := range f.Sheets {
		doc.Ln(line / 2)
		if _, page := doc.GetPageSize(); doc.GetY()+5*line > page-margin { // no title without its first row
			doc.AddPage()
		}
		paragraph(doc, s.Title, "B", 11)
		paragraph(doc, s.Note, "", size)
		if s.Heads != nil {
			s.table(doc)
		}
	}
	return doc.Output(w)
}

func paragraph(doc *fpdf.Fpdf, text, style string, points float64) {
	if text != "" {
		doc.SetFont("go", style, points)
		doc.MultiCell(0, 0.6*points, drawn(text), "", "L", false)
	}
}

// table draws the rows, with the heads again on each page.
func (s *Sheet) table(doc *fpdf.Fpdf) {
	widths := s.widths(doc)
	put := func(texts []string, style, border string) {
		doc.SetFont("go", style, size)
		for i, text := range texts {
			text = drawn(text)
			align := "L"
			if s.Kinds[i] == crm.Integer || s.Kinds[i] == crm.Decimal {
				align = "R"
			}
			doc.CellFormat(widths[i], line, fit(doc, text, widths[i]-2), border, 0, align, false, 0, "")
		}
		doc.Ln(-1)
	}
	heads := func() { put(s.Heads, "B", "B") }
	heads()
	doc.SetHeaderFunc(heads)
	defer doc.SetHeaderFunc(nil)
	for _, row := range s.Rows {
		put(texts(row), "", "")
	}
	if s.Totals != nil {
		put(texts(s.Totals), "B", "T")
	}
}

func texts(row []Cell) (out []string) {
	for _, c := range row {
		out = append(out, c.Text)
	}
	return out
}

// widths shares the page by what the columns need.
func (s *Sheet) widths(doc *fpdf.Fpdf) []float64 {
	doc.SetFont("go", "B", size)
	page, _ := doc.GetPageSize()
	room, all := page-2*margin, 0.0
	out := make([]float64, len(s.Heads))
	for i, head := range s.Heads {
		out[i] = doc.GetStringWidth(drawn(head))
		for _, row := range append(s.Rows[:min(len(s.Rows), 200):min(len(s.Rows), 200)], s.Totals) {
			if row != nil {
				out[i] = max(out[i], doc.GetStringWidth(drawn(row[i].Text)))
			}
		}
		out[i] = min(out[i]+5, room/2)
		all += out[i]
	}
	for i := range out {
		out[i] *= min(room/all, 1.6)
	}
	return out
}

// drawn puts a box instead of each letter for which fpdf has no room, as an emoji: it panics at them.
func drawn(text string) string {
	return strings.Map(func(c rune) rune {
		if c > 0xffff {
			return '□'
		}
		return c
	}, text)
}

// fit shortens a text to a width.
func fit(doc *fpdf.Fpdf, text string, width float64) string {
	if doc.GetStringWidth(text) <= width {
		return text
	}
	room := width - doc.GetStringWidth("…")
	for i, c := range text {
		if room -= doc.GetStringWidth(string(c)); room < 0 {
			return text[:i] + "…"
		}
	}
	return text
}
