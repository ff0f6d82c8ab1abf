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

// The margin and line height are in millimeters, and the font size is in points.
const (
	margin     = 14.0
	lineHeight = 6.0
	fontSize   = 9.0
)

// PDF writes the sheets on A4 pages, in landscape if any sheet has more than five columns. The font covers
// Latin, Greek and Cyrillic.
func (f *File) PDF(w io.Writer) error {
	orientation := "P"
	if slices.ContainsFunc(f.Sheets, func(s *Sheet) bool { return len(s.Headers) > 5 }) {
		orientation = "L"
	}
	doc := fpdf.New(orientation, "mm", "A4", "")
	doc.AddUTF8FontFromBytes("go", "", goregular.TTF)
	doc.AddUTF8FontFromBytes("go", "B", gobold.TTF)
	doc.SetTitle(replaceUnsupportedRunes(f.Title), true)
	doc.SetMargins(margin, margin, margin)
	doc.SetAutoPageBreak(true, margin+lineHeight)
	doc.SetFooterFunc(func() {
		doc.SetY(-margin)
		doc.SetFont("go", "", fontSize-1)
		doc.SetTextColor(90, 90, 90)
		doc.CellFormat(0, lineHeight, fmt.Sprintf("%s · %d", replaceUnsupportedRunes(f.Footer), doc.PageNo()), "", 0, "L", false, 0, "")
		doc.SetTextColor(0, 0, 0)
	})
	doc.AddPage()
	drawParagraph(doc, f.Title, "B", 15)
	for _, s := range f.Sheets {
		doc.Ln(lineHeight / 2)
		if _, page := doc.GetPageSize(); doc.GetY()+5*lineHeight > page-margin { // keep a title on the same page as its first row
			doc.AddPage()
		}
		drawParagraph(doc, s.Title, "B", 11)
		drawParagraph(doc, s.Note, "", fontSize)
		if s.Headers != nil {
			s.drawTable(doc)
		}
	}
	return doc.Output(w)
}

func drawParagraph(doc *fpdf.Fpdf, text, style string, points float64) {
	if text != "" {
		doc.SetFont("go", style, points)
		doc.MultiCell(0, 0.6*points, replaceUnsupportedRunes(text), "", "L", false)
	}
}

// drawTable draws the rows and repeats the header on each page.
func (s *Sheet) drawTable(doc *fpdf.Fpdf) {
	widths := s.columnWidths(doc)
	drawRow := func(texts []string, style, border string) {
		doc.SetFont("go", style, fontSize)
		for i, text := range texts {
			text = replaceUnsupportedRunes(text)
			align := "L"
			if s.Kinds[i] == crm.Integer || s.Kinds[i] == crm.Decimal {
				align = "R"
			}
			doc.CellFormat(widths[i], lineHeight, truncateToWidth(doc, text, widths[i]-2), border, 0, align, false, 0, "")
		}
		doc.Ln(-1)
	}
	drawHeaders := func() { drawRow(s.Headers, "B", "B") }
	drawHeaders()
	doc.SetHeaderFunc(drawHeaders)
	defer doc.SetHeaderFunc(nil)
	for _, row := range s.Rows {
		drawRow(texts(row), "", "")
	}
	if s.Totals != nil {
		drawRow(texts(s.Totals), "B", "T")
	}
}

func texts(row []Cell) (out []string) {
	for _, c := range row {
		out = append(out, c.Text)
	}
	return out
}

// columnWidths divides the page width among the columns in proportion to their widest text. Only the
// header, the first 200 rows and the totals are measured.
func (s *Sheet) columnWidths(doc *fpdf.Fpdf) []float64 {
	doc.SetFont("go", "B", fontSize)
	page, _ := doc.GetPageSize()
	available, total := page-2*margin, 0.0
	out := make([]float64, len(s.Headers))
	for i, header := range s.Headers {
		out[i] = doc.GetStringWidth(replaceUnsupportedRunes(header))
		for _, row := range append(s.Rows[:min(len(s.Rows), 200):min(len(s.Rows), 200)], s.Totals) {
			if row != nil {
				out[i] = max(out[i], doc.GetStringWidth(replaceUnsupportedRunes(row[i].Text)))
			}
		}
		out[i] = min(out[i]+5, available/2)
		total += out[i]
	}
	for i := range out {
		out[i] *= min(available/total, 1.6)
	}
	return out
}

// replaceUnsupportedRunes replaces each character above U+FFFF, such as an emoji, with a box, because fpdf
// panics on them.
func replaceUnsupportedRunes(text string) string {
	return strings.Map(func(c rune) rune {
		if c > 0xffff {
			return '□'
		}
		return c
	}, text)
}

// truncateToWidth truncates text to a width, with an ellipsis.
func truncateToWidth(doc *fpdf.Fpdf, text string, width float64) string {
	if doc.GetStringWidth(text) <= width {
		return text
	}
	available := width - doc.GetStringWidth("…")
	for i, c := range text {
		if available -= doc.GetStringWidth(string(c)); available < 0 {
			return text[:i] + "…"
		}
	}
	return text
}
