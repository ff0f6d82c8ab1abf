package wan

import (
	"cmp"
	"encoding/csv"
	"io"
	"maps"
	"slices"
	"strconv"
	"time"
)

// A Cell is the round trip from one location to another, and how it is known.
type Cell struct {
	From   string    `json:"from"`
	To     string    `json:"to"`
	Millis float64   `json:"rtt_ms"`
	Source Source    `json:"source,omitempty"`
	At     time.Time `json:"at,omitzero"` // when it was measured, imported or estimated
}

// A Table is what a cluster knows of round trips. A pair of which it knows nothing has no Cell.
type Table struct {
	Locations []string          `json:"locations"`
	Cells     []Cell            `json:"cells"`           // at most one for each direction of a pair
	Sites     map[string]string `json:"sites,omitempty"` // locations by the name of a site
}

// Assemble chooses one cell for each direction of a pair: by source in the order tcp, udp, http, imported, browser,
// estimated, then one taken in that direction before one taken in the other, then the newest. Within a location
// only nodes and files count, for clients there may be anywhere around it.
//
// The table has the given locations and those of the cells, in the spelling that comes first. Of sites, which gives
// locations by the name of a site, cells may use either name.
func Assemble(locations []string, sites map[string]string, cells []Cell) Table {
	names := NewGazetteer(locations, sites)
	type candidate struct {
		Cell
		rank int
	}
	best := map[[2]string]candidate{}
	for _, c := range cells {
		c.From, c.To = names.Locate(c.From), names.Locate(c.To)
		if c.From == c.To && !slices.Contains([]Source{TCP, UDP, Imported}, c.Source) {
			continue
		}
		for reversed := range 2 {
			pair, rank := [2]string{c.From, c.To}, 2*slices.Index(precedence, c.Source)+reversed
			if old, ok := best[pair]; !ok || rank < old.rank || rank == old.rank && c.At.After(old.At) {
				best[pair] = candidate{c, rank}
			}
			c.From, c.To = c.To, c.From
		}
	}
	t := Table{Locations: slices.Sorted(maps.Values(names.spelling)), Cells: make([]Cell, 0, len(best)), Sites: sites}
	for _, c := range best {
		t.Cells = append(t.Cells, c.Cell)
	}
	slices.SortFunc(t.Cells, func(a, b Cell) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To)) })
	return t
}

// A Gazetteer gives each location one name, however it is spelled and by whichever of its sites it is called.
// It is for one goroutine.
type Gazetteer struct {
	sites    map[string]string // locations by Key of a site
	spelling map[string]string // by Key
	found    map[string]string // what Locate has answered
}

// NewGazetteer returns a Gazetteer that knows locations, and the locations of sites by their names.
func NewGazetteer(locations []string, sites map[string]string) *Gazetteer {
	g := &Gazetteer{map[string]string{}, map[string]string{}, map[string]string{}}
	for _, name := range locations {
		g.Locate(name)
	}
	for site, location := range sites {
		if _, taken := g.spelling[Key(site)]; !taken {
			g.sites[Key(site)] = location
		}
	}
	return g
}

// Locate returns the name of the location that name stands for. One that is new is known from then on.
func (g *Gazetteer) Locate(name string) string {
	if _, ok := g.found[name]; !ok {
		location := cmp.Or(g.sites[Key(name)], name)
		key := Key(location)
		g.spelling[key] = cmp.Or(g.spelling[key], location)
		g.found[name] = g.spelling[key]
	}
	return g.found[name]
}

// Matrix returns the table's round trips: [Unknown] where it has no cell, and 0.3 ms within a location that has none.
// The names of sites are found in it too.
func (t Table) Matrix() *Matrix {
	n := len(t.Locations)
	m, at := &Matrix{index: map[string]int{}}, make(map[string]int, n)
	for i, name := range t.Locations {
		s, known := cities()[fold(name)]
		if known {
			m.index[fold(s.Name)], m.index[fold(s.City)] = i, i
		}
		s.Name, s.City = name, cmp.Or(s.City, name)
		at[name], m.index[fold(name)] = i, i
		m.Sites = append(m.Sites, s)
		m.rtt, m.origins = append(m.rtt, slices.Repeat([]time.Duration{Unknown}, n)), append(m.origins, make([]origin, n))
		m.rtt[i][i] = defaultLocalRTT
	}
	for _, site := range slices.Sorted(maps.Keys(t.Sites)) {
		_, taken := m.index[fold(site)]
		if i, ok := m.index[fold(t.Sites[site])]; ok && !taken {
			m.index[fold(site)] = i
		}
	}
	for _, c := range t.Cells {
		i, from := at[c.From]
		j, to := at[c.To]
		if from && to && c.Millis > 0 {
			m.rtt[i][j], m.origins[i][j] = duration(c.Millis), origin{c.Source, c.At}
		}
	}
	return m
}

// Among returns the part of the table that is about the named sites or locations, with the errors of [Matrix.Subset].
func (t Table) Among(names ...string) (Table, error) {
	m, err := t.Matrix().Subset(names...)
	if err != nil {
		return Table{}, err
	}
	t.Locations = m.names(indexes(len(m.Sites)))
	t.Cells = slices.DeleteFunc(slices.Clone(t.Cells), func(c Cell) bool { return !slices.Contains(t.Locations, c.From) || !slices.Contains(t.Locations, c.To) })
	return t, nil
}

// WriteCSV writes the table as [ParseMatrix] reads it. Estimates are left out, because a file cannot mark them.
func (t Table) WriteCSV(w io.Writer) error {
	rows := [][]string{{"from", "to", "rtt_ms"}}
	for _, c := range t.Cells {
		if c.Source != Estimated {
			rows = append(rows, []string{c.From, c.To, strconv.FormatFloat(c.Millis, 'f', -1, 64)})
		}
	}
	return csv.NewWriter(w).WriteAll(rows)
}

// An origin says how a round trip of a Matrix is known.
type origin struct {
	source Source
	at     time.Time
}

// Cell returns the round trip from the site with index i to that with index j, and false if it is [Unknown].
// Source and time are known only of a matrix that was made of a [Table].
func (m *Matrix) Cell(i, j int) (Cell, bool) {
	c := Cell{From: m.Sites[i].Name, To: m.Sites[j].Name, Millis: millis(m.rtt[i][j])}
	if m.origins != nil {
		c.Source, c.At = m.origins[i][j].source, m.origins[i][j].at
	}
	return c, m.rtt[i][j] != Unknown
}

// Cells returns the known round trips between different sites.
func (m *Matrix) Cells() (out []Cell) {
	for i := range m.Sites {
		for j := range m.Sites {
			if c, ok := m.Cell(i, j); ok && i != j {
				out = append(out, c)
			}
		}
	}
	return out
}

// Between returns the round trip from a to b, and false if m lacks one of them or it is [Unknown].
func (m *Matrix) Between(a, b string) (time.Duration, bool) {
	i, j := m.lookUp(a), m.lookUp(b)
	if i < 0 || j < 0 {
		return Unknown, false
	}
	return m.rtt[i][j], m.rtt[i][j] != Unknown
}
