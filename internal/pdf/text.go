// Package pdf draws text in any script on PDF pages. Lengths are in millimeters.
package pdf

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"codeberg.org/go-pdf/fpdf"
	"github.com/go-text/typesetting/di"
	"github.com/go-text/typesetting/font"
	"github.com/go-text/typesetting/font/opentype"
	"github.com/go-text/typesetting/shaping"
	"golang.org/x/image/math/fixed"
	"golang.org/x/text/unicode/bidi"
	"golang.org/x/text/unicode/norm"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Style is a font weight and a size in points.
type Style struct {
	Weight Weight
	Points float64
}

// Em returns the font size in millimeters.
func (s Style) Em() float64 { return s.Points * 25.4 / 72 }

// A Document is a PDF that can show text in any script.
//
// fpdf maps each character to one glyph of a TrueType font, which suffices for Latin, Greek and Cyrillic.
// Other text is shaped here and drawn as outlines, under an invisible copy that readers can search and select.
type Document struct {
	*fpdf.Fpdf
	MaxOperations int // limit on operations; New sets a default
	operations    int // texts and glyphs drawn so far
	builtin       map[Weight]*font.Face
	fallbacks     Fonts
	faces         map[*font.Font]*font.Face // of the fallbacks used so far
	Missing       map[rune]bool             // characters that were drawn as a box

	segmenter shaping.Segmenter
	shaper    shaping.HarfbuzzShaper
	outlines  map[glyph]fpdf.Template // nil for a glyph that has no outline
}

type glyph struct {
	face *font.Face
	id   font.GID
}

const builtinFamily = "builtin"

// New returns a document without pages. orientation is "P" or "L", and pages are A4 by default.
func New(title, orientation string, fallbacks Fonts) (*Document, error) {
	builtin, err := builtinFonts()
	if err != nil {
		return nil, err
	}
	d := &Document{Fpdf: fpdf.New(orientation, "mm", "A4", ""), builtin: map[Weight]*font.Face{}, Missing: map[rune]bool{}, outlines: map[glyph]fpdf.Template{}}
	d.MaxOperations = defaultMaxOperations
	d.SetTitle(withinBMP(title), true)
	for w, f := range builtin {
		d.AddUTF8FontFromBytes(builtinFamily, string(w), slices.Clone(builtinFiles[w])) // fpdf writes padding into the bytes
		d.builtin[w] = font.NewFace(f)
	}
	d.SetFont(builtinFamily, "", 10) // fpdf needs a font even for an empty cell
	d.fallbacks, d.faces = fallbacks, map[*font.Font]*font.Face{}
	return d, nil
}

// LineOf returns text as a single line in Unicode Normalization Form C.
func LineOf(text string) []rune {
	return []rune(norm.NFC.String(strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp) {
			return ' '
		}
		return r
	}, text)))
}

// withinBMP replaces each character above U+FFFF, because fpdf cannot encode those.
func withinBMP(text string) string {
	return strings.Map(func(r rune) rune {
		if r > 0xffff {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

// isPlain reports whether the built-in font has r and can show it without shaping.
func (d *Document) isPlain(r rune, w Weight) bool {
	_, ok := d.builtin[w].NominalGlyph(r)
	return ok && r <= 0xffff && !unicode.In(r, unicode.M, unicode.Cf) && unicode.In(r, unicode.Latin, unicode.Common, unicode.Greek, unicode.Cyrillic)
}

func (d *Document) allPlain(line []rune, w Weight) bool {
	return !slices.ContainsFunc(line, func(r rune) bool { return !d.isPlain(r, w) })
}

// A fontChooser chooses the font of each character for one weight.
type fontChooser struct {
	*Document
	Weight Weight
}

// ResolveFace prefers a configured font for any character that is not plain.
func (c fontChooser) ResolveFace(r rune) *font.Face {
	if c.isPlain(r, c.Weight) {
		return c.builtin[c.Weight]
	}
	for _, face := range append(c.fallbackFaces(r), c.builtin[c.Weight]) {
		if id, ok := face.NominalGlyph(r); ok && c.outline(glyph{face, id}) != nil {
			return face
		}
	}
	return c.builtin[Regular]
}

func (d *Document) fallbackFaces(r rune) (faces []*font.Face) {
	if d.fallbacks == nil {
		return nil
	}
	_, isBuiltIn := d.builtin[Regular].NominalGlyph(r)
	for _, f := range d.fallbacks(r, isBuiltIn) {
		if d.faces[f] == nil {
			d.faces[f] = font.NewFace(f)
		}
		faces = append(faces, d.faces[f])
	}
	return faces
}

// shapingSize is the font size at which text is shaped; see ems.
const shapingSize = 1000

// ems converts a length of shaped text to multiples of the font size.
func ems(n fixed.Int26_6) float64 { return float64(n) / 64 / shapingSize }

// shape returns the glyphs of a line in runs of one font and direction, from left to right.
func (d *Document) shape(line []rune, w Weight) (runs []shaping.Output) {
	in := shaping.Input{Text: line, RunEnd: len(line), Direction: directionOf(line), Size: fixed.I(shapingSize)}
	for _, run := range d.segmenter.Split(in, fontChooser{d, w}) {
		runs = append(runs, d.shaper.Shape(run))
	}
	for start, i := 0, 0; i <= len(runs); i++ { // reverse consecutive runs opposite to the line's direction
		if i == len(runs) || runs[i].Direction == in.Direction {
			slices.Reverse(runs[start:i])
			start = i + 1
		}
	}
	if in.Direction == di.DirectionRTL {
		slices.Reverse(runs)
	}
	return runs
}

// directionOf returns the direction of the first letter of a line (Unicode UAX #9, rule P2).
func directionOf(line []rune) di.Direction {
	for _, r := range line {
		switch p, _ := bidi.LookupRune(r); p.Class() {
		case bidi.L:
			return di.DirectionLTR
		case bidi.R, bidi.AL:
			return di.DirectionRTL
		}
	}
	return di.DirectionLTR
}

// Advances returns the width of each character in millimeters. If several characters share a glyph, its width is
// assigned to the first of them.
func (d *Document) Advances(line []rune, s Style) []float64 {
	out := make([]float64, len(line))
	if face := d.builtin[s.Weight]; d.allPlain(line, s.Weight) {
		for i, r := range line {
			id, _ := face.NominalGlyph(r)
			out[i] = float64(face.HorizontalAdvance(id)) / float64(face.Upem()) * s.Em()
		}
		return out
	}
	for _, run := range d.shape(line, s.Weight) {
		for _, g := range run.Glyphs {
			out[g.ClusterIndex] += ems(g.XAdvance) * s.Em()
		}
	}
	return out
}

// Width returns the width of a line in millimeters.
func (d *Document) Width(line []rune, s Style) (sum float64) {
	for _, advance := range d.Advances(line, s) {
		sum += advance
	}
	return sum
}

// FirstMissing returns the first character of a line that no font has.
func (d *Document) FirstMissing(line []rune, w Weight) (r rune, found bool) {
	if d.allPlain(line, w) {
		return 0, false
	}
	for _, run := range d.shape(line, w) {
		if i := slices.IndexFunc(run.Glyphs, func(g shaping.Glyph) bool { return g.GlyphID == 0 }); i >= 0 {
			return line[run.Glyphs[i].ClusterIndex], true
		}
	}
	return 0, false
}

// IsRightToLeft reports whether a paragraph is written from right to left.
func IsRightToLeft(text []rune) bool { return directionOf(text) == di.DirectionRTL }

// LineBreak returns how many characters of text, at least one, go on a line of the given width. It breaks after a
// space where it can.
func LineBreak(text []rune, advances []float64, width float64) int {
	n := max(1, Fitting(advances, width))
	for i := n; n < len(text) && i > 0; i-- {
		if text[i] == ' ' {
			return i + 1
		}
	}
	return n
}

// Fitting returns how many characters with the given advances fit into width.
func Fitting(advances []float64, width float64) int {
	for i, advance := range advances {
		if width -= advance; width < 0 {
			return i
		}
	}
	return len(advances)
}

// defaultMaxOperations limits the texts and shaped glyphs of a document, each of which takes over 100 bytes of
// memory. The number of pages does not, because a glyph can have no width.
const defaultMaxOperations = 250_000

// DrawLine draws a line whose baseline starts at x, y. If the document has too much text, it sets the document's error,
// with crm.CodeTooLarge.
func (d *Document) DrawLine(line []rune, s Style, x, y float64) {
	if d.operations++; d.operations > d.MaxOperations {
		d.SetError(&crm.Error{Code: crm.CodeTooLarge, Message: "the PDF has too much text; select fewer records"})
		return
	}
	d.SetFont(builtinFamily, string(s.Weight), s.Points)
	if d.allPlain(line, s.Weight) {
		d.Text(x, y, string(line))
		return
	}
	for _, run := range d.shape(line, s.Weight) {
		d.operations += 1 + len(run.Glyphs)
		text := slices.Clone(line[run.Runes.Offset:][:run.Runes.Count])
		if run.Direction == di.DirectionRTL { // PDF text is in visual order
			slices.Reverse(text)
		}
		d.drawInvisible(withinBMP(string(text)), x, y, ems(run.Advance)*s.Em())
		for _, g := range run.Glyphs {
			if g.GlyphID == 0 {
				d.Missing[line[g.ClusterIndex]] = true
			}
			if outline := d.outline(glyph{run.Face, g.GlyphID}); outline != nil {
				corner := fpdf.PointType{X: x + (ems(g.XOffset)-outlineEms/2)*s.Em(), Y: y - (ems(g.YOffset)+outlineEms/2)*s.Em()}
				d.UseTemplateScaled(outline, corner, fpdf.SizeType{Wd: outlineEms * s.Em(), Ht: outlineEms * s.Em()})
			}
			x += ems(g.XAdvance) * s.Em()
		}
	}
}

// drawInvisible adds text that is not painted, scaled to the given width.
func (d *Document) drawInvisible(text string, x, y, width float64) {
	d.RawWriteStr(fmt.Sprintf("q 3 Tr %.1f Tz", 100*width/max(d.GetStringWidth(text), 0.01)))
	d.Text(x, y, text)
	d.RawWriteStr("Q")
}

// The template of a glyph is a square with the glyph's origin at its center. Its side is short enough that
// fpdf's four decimal places scale it accurately.
const (
	outlineEms         = 6.0
	outlineMillimeters = 30.0
)

// outline returns the template that draws a glyph, or nil if the glyph is blank or a bitmap. Templates are
// cached, so the PDF contains each only once.
func (d *Document) outline(g glyph) fpdf.Template {
	template, ok := d.outlines[g]
	if ok {
		return template
	}
	if data, ok := g.face.GlyphData(g.id).(font.GlyphOutline); ok && len(data.Segments) > 0 {
		side := outlineMillimeters * d.GetConversionRatio()
		scale := side / outlineEms / float64(g.face.Upem())
		template = fpdf.CreateTpl(fpdf.PointType{}, fpdf.SizeType{Wd: outlineMillimeters, Ht: outlineMillimeters}, "P", "mm", "", func(t *fpdf.Tpl) {
			t.RawWriteStr(fmt.Sprintf("%.6f 0 0 %.6f %.3f %.3f cm\n%sf", scale, scale, side/2, side/2, pathOf(data.Segments)))
		})
	}
	d.outlines[g] = template
	return template
}

// pathOf returns the PDF path operators for an outline, in font units.
func pathOf(segments []opentype.Segment) string {
	var b strings.Builder
	var from opentype.SegmentPoint
	for _, s := range segments {
		points, operator := s.ArgsSlice(), "c"
		switch s.Op {
		case opentype.SegmentOpMoveTo:
			operator = "m"
		case opentype.SegmentOpLineTo:
			operator = "l"
		case opentype.SegmentOpQuadTo: // PDF has only cubic curves
			control := func(end opentype.SegmentPoint) opentype.SegmentPoint {
				return opentype.SegmentPoint{X: (end.X + 2*s.Args[0].X) / 3, Y: (end.Y + 2*s.Args[0].Y) / 3}
			}
			points = []opentype.SegmentPoint{control(from), control(s.Args[1]), s.Args[1]}
		}
		for _, from = range points {
			fmt.Fprintf(&b, "%.1f %.1f ", from.X, from.Y)
		}
		b.WriteString(operator + "\n")
	}
	return b.String()
}
