package report

import (
	"math"
	"slices"
	"unicode/utf8"
)

// A point is a position in a drawing, in pixels from the top left.
type point struct{ X, Y float64 }

// A box is a rectangle around a center.
type box struct {
	point
	width, height float64
}

func (a box) overlaps(b box) bool {
	return math.Abs(a.X-b.X) < (a.width+b.width)/2 && math.Abs(a.Y-b.Y) < (a.height+b.height)/2
}

func (a box) contains(b box) bool {
	return math.Abs(a.X-b.X) <= (a.width-b.width)/2 && math.Abs(a.Y-b.Y) <= (a.height-b.height)/2
}

// A label is a text centered on a point.
type label struct {
	point
	Text string
}

// A labeler places labels so that they cover neither markers nor each other.
type labeler struct {
	bounds box
	taken  []box
	labels []label
}

// The size of a label's text in pixels. The width is a generous average, because the font is not known.
const charWidth, lineHeight = 7, 14

func (l *labeler) reserve(center point, radius float64) {
	l.taken = append(l.taken, box{center, 2 * radius, 2 * radius})
}

// place puts text next to a marker, on the first of the sides that is free, or else leaves it out.
func (l *labeler) place(text string, marker point, radius float64, sides []point) {
	width, gap := float64(charWidth*utf8.RuneCountInString(text)), radius+4
	for _, side := range sides {
		b := box{point{marker.X + side.X*(gap+width/2), marker.Y + side.Y*(gap+lineHeight/2)}, width, lineHeight}
		if l.bounds.contains(b) && !slices.ContainsFunc(l.taken, b.overlaps) {
			l.taken, l.labels = append(l.taken, b), append(l.labels, label{b.point, text})
			return
		}
	}
}
