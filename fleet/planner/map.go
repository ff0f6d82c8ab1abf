package planner

import (
	"cmp"
	_ "embed"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/fleet/atlas"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// worldMap is a text map of the land from 78° north to 56° south, derived from Natural Earth's public
// domain coastlines.
//
//go:embed world.txt
var worldMap string

const (
	width, height = 78, 22
	north, south  = 78.0, -56.0
)

// A Marker is a symbol at a position on a map.
type Marker struct {
	Lat, Lon float64 // degrees
	Symbol   rune
}

// DrawMap draws the world with markers. Later markers cover earlier ones. Every line ends with a newline.
func DrawMap(markers []Marker) string {
	lines := strings.Split(strings.TrimRight(worldMap, "\n"), "\n")
	grid := make([][]rune, height)
	for y := range grid {
		grid[y] = slices.Repeat([]rune{' '}, width)
		if y < len(lines) {
			copy(grid[y], []rune(lines[y]))
		}
	}
	for _, m := range markers {
		x := min(width-1, max(0, int((m.Lon+180)/360*width)))
		y := min(height-1, max(0, int((north-m.Lat)/(north-south)*height)))
		grid[y][x] = m.Symbol
	}
	var b strings.Builder
	for _, line := range grid {
		b.WriteString(strings.TrimRight(string(line), " "))
		b.WriteByte('\n')
	}
	return b.String()
}

// Map draws the clients (o) and the nodes that the plan removes (x), keeps (#) and adds (+).
func (spec *Spec) Map(p *planfile.Plan, m *wan.Matrix) string {
	var markers []Marker
	add := func(name string, symbol rune) {
		s, _ := m.Find(name)
		if s.Lat == 0 && s.Lon == 0 { // a round-trip file has no coordinates
			city := atlas.Locate(name, "")
			s.Lat, s.Lon = city.Lat, city.Lon
		}
		if s.Lat != 0 || s.Lon != 0 {
			markers = append(markers, Marker{s.Lat, s.Lon, symbol})
		}
	}
	for _, c := range spec.Clients {
		add(cmp.Or(c.City, c.Name), 'o')
	}
	current, next := spec.CurrentFleet(), p.Fleet()
	for _, s := range spec.Sites {
		_, hasNow := current.Sites[s.Name]
		_, hasNext := next.Sites[s.Name]
		switch {
		case hasNow && hasNext:
			add(cmp.Or(s.City, s.Name), '#')
		case hasNext:
			add(cmp.Or(s.City, s.Name), '+')
		case hasNow:
			add(cmp.Or(s.City, s.Name), 'x')
		}
	}
	if len(markers) == 0 {
		return ""
	}
	return DrawMap(markers) + "# kept   + added   x removed   o clients\n"
}
