package planfile

import (
	"cmp"
	_ "embed"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// world has a point for each part of the world's land, from 78° north to 56° south; from Natural Earth's
// coastlines, which are in the public domain.
//
//go:embed world.txt
var world string

const (
	width, height = 78, 22
	north, south  = 78.0, -56.0
)

// A Mark is a sign at a place of a map.
type Mark struct {
	Lat, Lon float64 // degrees
	Sign     rune
}

// Map draws the world with marks, of which a later one covers an earlier one. Lines end with a newline.
func Map(marks []Mark) string {
	lines := strings.Split(strings.TrimRight(world, "\n"), "\n")
	grid := make([][]rune, height)
	for y := range grid {
		grid[y] = slices.Repeat([]rune{' '}, width)
		if y < len(lines) {
			copy(grid[y], []rune(lines[y]))
		}
	}
	for _, m := range marks {
		x := min(width-1, max(0, int((m.Lon+180)/360*width)))
		y := min(height-1, max(0, int((north-m.Lat)/(north-south)*height)))
		grid[y][x] = m.Sign
	}
	var b strings.Builder
	for _, line := range grid {
		b.WriteString(strings.TrimRight(string(line), " "))
		b.WriteByte('\n')
	}
	return b.String()
}

// Map draws where people work (o), where nodes stand now and go (x), where they stay (#) and where they come (+).
func (w *Wish) Map(p *Plan, m *wan.Matrix) string {
	var marks []Mark
	cities := wan.World()
	add := func(name string, sign rune) {
		s, _ := m.Find(name)
		if s.Lat == 0 && s.Lon == 0 { // a file of round trips does not say where its places are
			s, _ = cities.Find(name)
		}
		if s.Lat != 0 || s.Lon != 0 {
			marks = append(marks, Mark{s.Lat, s.Lon, sign})
		}
	}
	for _, c := range w.Clients {
		add(cmp.Or(c.City, c.Name), 'o')
	}
	now, next := w.Now(), p.Fleet()
	for _, s := range w.Sites {
		_, is := now.Sites[s.Name]
		_, will := next.Sites[s.Name]
		switch {
		case is && will:
			add(cmp.Or(s.City, s.Name), '#')
		case will:
			add(cmp.Or(s.City, s.Name), '+')
		case is:
			add(cmp.Or(s.City, s.Name), 'x')
		}
	}
	if len(marks) == 0 {
		return ""
	}
	return Map(marks) + "# stays   + comes   x goes   o people\n"
}
