package render

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/pdf"
)

// Lengths are in millimeters.
const (
	margin     = 14.0
	padding    = 1.0 // at each side of a cell
	lineHeight = 6.0
)

var (
	titleStyle   = pdf.Style{Weight: pdf.Bold, Points: 15}
	headingStyle = pdf.Style{Weight: pdf.Bold, Points: 11}
	headerStyle  = pdf.Style{Weight: pdf.Bold, Points: 8.5}
	bodyStyle    = pdf.Style{Points: 8.5}
	footerStyle  = pdf.Style{Points: 7.5}
)

// PDF writes the sheets on A4 pages, in landscape if any sheet has more than five columns. The built-in font
// covers Latin, Greek, Cyrillic, Armenian, Georgian, Hebrew and Arabic. A character that neither it nor
// f.Fonts has is drawn as a box and listed in a note at the end.
func (f *File) PDF(w io.Writer) error {
	orientation := "P"
	if slices.ContainsFunc(f.Sheets, func(s *Sheet) bool { return len(s.Headers) > 5 }) {
		orientation = "L"
	}
	base, err := pdf.New(f.Title, orientation, f.Fonts)
	if err != nil {
		return err
	}
	doc := &document{base}
	doc.SetMargins(margin, margin, margin)
	doc.SetAutoPageBreak(true, margin+lineHeight)
	doc.SetFooterFunc(func() {
		doc.SetY(-margin)
		doc.SetTextColor(90, 90, 90)
		doc.drawCell(pdf.LineOf(fmt.Sprintf("%s · %d", f.Footer, doc.PageNo())), footerStyle, cell{width: doc.textWidth(), height: lineHeight})
		doc.SetTextColor(0, 0, 0)
	})
	doc.AddPage()
	doc.drawParagraph(f.Title, titleStyle)
	for _, s := range f.Sheets {
		doc.Ln(lineHeight / 2)
		if _, page := doc.GetPageSize(); doc.GetY()+5*lineHeight > page-margin { // keep a title on the same page as its first row
			doc.AddPage()
		}
		doc.drawParagraph(s.Title, headingStyle)
		doc.drawParagraph(s.Basis, bodyStyle)
		doc.drawParagraph(s.Note, bodyStyle)
		if s.Headers != nil {
			s.drawTable(doc)
		}
	}
	if len(doc.Missing) > 0 {
		doc.Ln(lineHeight / 2)
		doc.drawParagraph(missingNote(doc.Missing), bodyStyle)
	}
	return doc.Output(w)
}

// maxListedMissing limits the characters that missingNote lists.
const maxListedMissing = 20

func missingNote(missing map[rune]bool) string {
	var codes []string
	for i, r := range slices.Sorted(maps.Keys(missing)) {
		if i == maxListedMissing {
			codes = append(codes, "…")
			break
		}
		codes = append(codes, fmt.Sprintf("%U", r))
	}
	return "Some characters are shown as boxes because no font has them (" + strings.Join(codes, ", ") + "). " +
		"An administrator can add a font with the pdf_fonts setting."
}

// A document is a PDF with the margins of a report.
type document struct{ *pdf.Document }

// textWidth returns the width between the margins.
func (d *document) textWidth() float64 {
	page, _ := d.GetPageSize()
	return page - 2*margin
}

// A cell is the box around one line of text.
type cell struct {
	width, height float64
	border        string // as for fpdf's CellFormat
	alignRight    bool
}

// drawCell draws a line at the current position, or on a new page if this one is full, and moves right.
func (d *document) drawCell(line []rune, s pdf.Style, c cell) {
	d.CellFormat(c.width, c.height, "", c.border, 0, "", false, 0, "")
	x := d.GetX() - c.width + padding
	if c.alignRight {
		x = d.GetX() - padding - d.Width(line, s)
	}
	d.DrawLine(line, s, x, d.GetY()+c.height/2+0.3*s.Em())
}

// drawParagraph draws text on as many lines as it needs, breaking at spaces where it can.
func (d *document) drawParagraph(text string, s pdf.Style) {
	for paragraph := range strings.Lines(text) {
		line := pdf.LineOf(paragraph)
		for advances := d.Advances(line, s); len(line) > 0; {
			n := pdf.LineBreak(line, advances, d.textWidth()-2*padding)
			d.drawCell(line[:n], s, cell{width: d.textWidth(), height: 0.6 * s.Points})
			d.Ln(-1)
			line, advances = line[n:], advances[n:]
		}
	}
}

// truncate shortens a line to a width, with an ellipsis.
func (d *document) truncate(line []rune, s pdf.Style, width float64) []rune {
	advances := d.Advances(line, s)
	if pdf.Fitting(advances, width) == len(line) {
		return line
	}
	return append(line[:pdf.Fitting(advances, width-d.Width([]rune{'…'}, s))], '…')
}

// drawTable draws the rows and repeats the header on each page.
func (s *Sheet) drawTable(doc *document) {
	widths := s.columnWidths(doc)
	drawRow := func(texts []string, style pdf.Style, border string) {
		for i, text := range texts {
			c := cell{width: widths[i], height: lineHeight, border: border, alignRight: s.Kinds[i] == crm.Integer || s.Kinds[i] == crm.Decimal}
			doc.drawCell(doc.truncate(pdf.LineOf(text), style, c.width-2*padding), style, c)
		}
		doc.Ln(-1)
	}
	headers := doc.wrapHeaders(s.Headers, widths)
	drawHeaders := func() {
		for _, row := range headers[:len(headers)-1] {
			drawRow(row, headerStyle, "")
		}
		drawRow(headers[len(headers)-1], headerStyle, "B")
	}
	drawHeaders()
	doc.SetHeaderFunc(drawHeaders)
	defer doc.SetHeaderFunc(nil)
	for _, row := range s.Rows {
		drawRow(texts(row), bodyStyle, "")
	}
	if s.Totals != nil {
		drawRow(texts(s.Totals), headerStyle, "T")
	}
}

// maxHeaderLines limits the height of a table's header, which is repeated on each page.
const maxHeaderLines = 3

// wrapHeaders breaks the headers to the widths of their columns, and returns at least one row of lines. The last row
// holds all remaining text.
func (d *document) wrapHeaders(headers []string, widths []float64) [][]string {
	rows := [][]string{make([]string, len(headers))}
	for i, header := range headers {
		for row, rest := 0, pdf.LineOf(header); len(rest) > 0; row++ {
			if row == len(rows) {
				rows = append(rows, make([]string, len(headers)))
			}
			n := len(rest)
			if row < maxHeaderLines-1 {
				n = pdf.LineBreak(rest, d.Advances(rest, headerStyle), widths[i]-2*padding)
			}
			rows[row][i], rest = strings.TrimSpace(string(rest[:n])), rest[n:]
		}
	}
	return rows
}

func texts(row []Cell) (out []string) {
	for _, c := range row {
		out = append(out, c.Text)
	}
	return out
}

// columnWidths divides the page width among the columns in proportion to their widest text. Only the
// header, the first 200 rows and the totals are measured. If the page is too narrow, the headers get room for half their
// text, and wrap.
func (s *Sheet) columnWidths(doc *document) []float64 {
	widths, total := s.measureColumns(doc, 1)
	if total > doc.textWidth() {
		widths, total = s.measureColumns(doc, 0.5)
	}
	for i := range widths {
		widths[i] *= min(doc.textWidth()/total, 1.6)
	}
	return widths
}

// measureColumns returns the widths that hold the cells, each word of a header, and the given share of the whole header.
func (s *Sheet) measureColumns(doc *document, headerShare float64) (out []float64, total float64) {
	out = make([]float64, len(s.Headers))
	for i, header := range s.Headers {
		out[i] = headerShare * doc.Width(pdf.LineOf(header), headerStyle)
		for word := range strings.FieldsSeq(header) {
			out[i] = max(out[i], doc.Width(pdf.LineOf(word), headerStyle))
		}
		for _, row := range append(s.Rows[:min(len(s.Rows), 200):min(len(s.Rows), 200)], s.Totals) {
			if row != nil {
				out[i] = max(out[i], doc.Width(pdf.LineOf(row[i].Text), headerStyle))
			}
		}
		out[i] = min(out[i]+5, doc.textWidth()/2)
		total += out[i]
	}
	return out, total
}
