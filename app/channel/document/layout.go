package document

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"codeberg.org/go-pdf/fpdf"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/internal/pdf"
)

// A style is the appearance of text.
type style struct {
	pdf.Style
	italic, underline, strike bool
}

func regular(points float64) style { return style{Style: pdf.Style{Points: points}} }

func bold(points float64) style { return style{Style: pdf.Style{Weight: pdf.Bold, Points: points}} }

func (s style) lineHeight() float64 { return 1.35 * s.Em() }

// A span is text in one style, without line breaks.
type span struct {
	text  []rune
	style style
	width float64 // set by wrap
}

// A line has spans from left to right.
type line struct {
	spans         []span
	width, height float64
}

func heightOf(lines []line) (sum float64) {
	for _, l := range lines {
		sum += l.height
	}
	return sum
}

// An alignment is the share of a line's free space that is to its left.
type alignment float64

const (
	alignLeft   alignment = 0
	alignCenter alignment = 0.5
	alignRight  alignment = 1
)

// A column is a horizontal extent of the page.
type column struct {
	x, width float64
	align    alignment
}

// A page is laid out once, and can be drawn in several files.
type page struct {
	size  fpdf.SizeType
	marks []func(*pdf.Document)
}

// put places lines below y, and returns their lower edge.
func (p *page) put(c column, y float64, lines ...line) float64 {
	for _, l := range lines {
		x, baseline := c.x+float64(c.align)*(c.width-l.width), y+0.75*l.height
		p.marks = append(p.marks, func(d *pdf.Document) { l.draw(d, x, baseline) })
		y += l.height
	}
	return y
}

// rule places a horizontal line.
func (p *page) rule(c column, y float64) {
	p.marks = append(p.marks, func(d *pdf.Document) { d.Line(c.x, y, c.x+c.width, y) })
}

func (l line) draw(d *pdf.Document, x, y float64) {
	for _, s := range l.spans {
		d.TransformBegin()
		if s.style.italic { // slanting works for every font, and adds none to the file
			d.TransformSkewX(11, x, y)
		}
		d.DrawLine(s.text, s.style.Style, x, y)
		d.TransformEnd()
		if at := y + 0.15*s.style.Em(); s.style.underline {
			d.Line(x, at, x+s.width, at)
		}
		if at := y - 0.3*s.style.Em(); s.style.strike {
			d.Line(x, at, x+s.width, at)
		}
		x += s.width
	}
}

// file returns pages as a PDF.
func (r Renderer) file(title string, pages []*page) (app.File, error) {
	d, err := pdf.New(title, "P", r.Fonts)
	if err != nil {
		return app.File{}, err
	}
	d.MaxOperations = max(d.MaxOperations, r.maxOperations)
	d.SetCatalogSort(true) // for a reproducible order of objects
	for _, p := range pages {
		d.AddPageFormat("P", p.size)
		for _, draw := range p.marks {
			draw(d)
		}
	}
	var b bytes.Buffer
	err = d.Output(&b)
	return app.File{Name: fileName(title), Type: MediaType, Content: b.Bytes()}, err
}

func fileName(title string) string {
	words := strings.FieldsFunc(title, func(r rune) bool { return r <= ' ' || strings.ContainsRune(`/\:*?"<>|`, r) })
	return fmt.Sprintf("%.60s.pdf", strings.Join(words, " "))
}

// A typesetter breaks text into lines. It keeps the first error.
type typesetter struct {
	metrics *pdf.Document
	err     error
}

func (r Renderer) typesetter() (typesetter, error) {
	d, err := pdf.New("", "P", r.Fonts)
	return typesetter{metrics: d}, err
}

// lines breaks texts into lines. Each text starts a line, and an empty one has none.
func (t *typesetter) lines(s style, width float64, texts ...string) (lines []line) {
	for _, text := range texts {
		for paragraph := range strings.Lines(text) {
			lines = append(lines, t.wrap([]span{{text: pdf.LineOf(paragraph), style: s}}, width)...)
		}
	}
	return lines
}

// wrap breaks a paragraph into lines.
func (t *typesetter) wrap(spans []span, width float64) (lines []line) {
	var text []rune
	var advances []float64
	var styles []style
	for _, s := range spans {
		// A box in place of a character could make a name or an address wrong.
		if r, found := t.metrics.FirstMissing(s.text, s.style.Weight); found && t.err == nil {
			t.err = app.Invalid("pdf_fonts", "no font on this node has the character %#U; "+
				"ask an administrator to install fonts-noto-core or fonts-noto-cjk and restart the node, or to set pdf_fonts and reload it", r)
		}
		text, advances = append(text, s.text...), append(advances, t.metrics.Advances(s.text, s.style.Style)...)
		styles = append(styles, slices.Repeat([]style{s.style}, len(s.text))...)
	}
	for rightToLeft := pdf.IsRightToLeft(text); len(text) > 0; {
		n, l := pdf.LineBreak(text, advances, width), line{height: styles[0].lineHeight()}
		for i, r := range []rune(strings.TrimRight(string(text[:n]), " ")) {
			if i == 0 || styles[i] != styles[i-1] {
				l.spans = append(l.spans, span{style: styles[i]})
			}
			s := &l.spans[len(l.spans)-1]
			s.text, s.width, l.width = append(s.text, r), s.width+advances[i], l.width+advances[i]
		}
		if rightToLeft {
			slices.Reverse(l.spans)
		}
		lines, text, advances, styles = append(lines, l), text[n:], advances[n:], styles[n:]
	}
	return lines
}

// unbroken returns s with a smaller font if a word of text is wider than width. The font stays legible.
func (t *typesetter) unbroken(s style, width float64, text string) style {
	for smaller := s; smaller.Points >= 6; smaller.Points -= 0.5 {
		isTooWide := func(word string) bool { return t.metrics.Width(pdf.LineOf(word), smaller.Style) > width-0.1 }
		if !slices.ContainsFunc(strings.Fields(text), isTooWide) {
			return smaller
		}
	}
	return s
}

// fit is like lines, but reduces the font size until the text is at most height high. It reports whether that was
// possible at a legible size.
func (t *typesetter) fit(s style, width, height float64, texts ...string) ([]line, bool) {
	for ; ; s.Points -= 0.5 {
		if lines := t.lines(s, width, texts...); heightOf(lines) <= height || s.Points <= 7 {
			return lines, heightOf(lines) <= height
		}
	}
}
