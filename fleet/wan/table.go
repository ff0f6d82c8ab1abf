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

// A Cell is the round-trip time from one location to another, with its source.
type Cell struct {
	From   string    `json:"from"`
	To     string    `json:"to"`
	Millis float64   `json:"rtt_ms"`
	Source Source    `json:"source,omitempty"`
	At     time.Time `json:"at,omitzero"` // when it was measured, imported or estimated
}

// A Table holds the round-trip times known to a cluster. An unknown pair has no Cell.
type Table struct {
	Locations []string          `json:"locations"`
	Cells     []Cell            `json:"cells"`           // at most one for each direction of a pair
	Sites     map[string]string `json:"sites,omitempty"` // locations by site name
}

// Assemble chooses one cell for each direction of a pair. It prefers sources in the order tcp, udp, http,
// imported, browser, estimated; then a measurement in that direction over one in the opposite direction;
// then the newest. Within a location it uses only node probes and imported files, because clients may be
// anywhere nearby.
//
// The table has the given locations and those of the cells, each in the first spelling seen. sites maps
// site names to locations, and cells may use either name.
func Assemble(locations []string, sites map[string]string, cells []Cell) Table {
	names := NewResolver(locations, sites)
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
			pair, rank := [2]string{c.From, c.To}, 2*slices.Index(sourcePrecedence, c.Source)+reversed
			if old, ok := best[pair]; !ok || rank < old.rank || rank == old.rank && c.At.After(old.At) {
				best[pair] = candidate{c, rank}
			}
			c.From, c.To = c.To, c.From
		}
	}
	t := Table{Locations: slices.Sorted(maps.Values(names.canonicalNames)), Cells: make([]Cell, 0, len(best)), Sites: sites}
	for _, c := range best {
		t.Cells = append(t.Cells, c.Cell)
	}
	slices.SortFunc(t.Cells, func(a, b Cell) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To)) })
	return t
}

// A Resolver maps every spelling of a location, and the names of its sites, to one canonical name. It is
// not safe for concurrent use.
type Resolver struct {
	sites          map[string]string // locations by the Key of a site name
	canonicalNames map[string]string // canonical names by Key
	cache          map[string]string // cached results of Locate
}

// NewResolver returns a Resolver for the given locations. sites maps site names to locations.
func NewResolver(locations []string, sites map[string]string) *Resolver {
	r := &Resolver{map[string]string{}, map[string]string{}, map[string]string{}}
	for _, name := range locations {
		r.Locate(name)
	}
	for site, location := range sites {
		if _, taken := r.canonicalNames[Key(site)]; !taken {
			r.sites[Key(site)] = location
		}
	}
	return r
}

// Locate returns the canonical location name for name. An unknown name is added as a new location.
func (r *Resolver) Locate(name string) string {
	if _, ok := r.cache[name]; !ok {
		location := cmp.Or(r.sites[Key(name)], name)
		key := Key(location)
		r.canonicalNames[key] = cmp.Or(r.canonicalNames[key], location)
		r.cache[name] = r.canonicalNames[key]
	}
	return r.cache[name]
}

// Matrix converts the table to a Matrix. A missing cell becomes [Unknown], or 0.3 ms within a location.
// Site names work as aliases of their locations.
func (t Table) Matrix() *Matrix {
	n := len(t.Locations)
	m, at := &Matrix{index: map[string]int{}, cluster: true}, make(map[string]int, n)
	for i, name := range t.Locations {
		s, known := worldSitesByName()[fold(name)]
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
		i, hasFrom := at[c.From]
		j, hasTo := at[c.To]
		if hasFrom && hasTo && c.Millis > 0 {
			m.rtt[i][j], m.origins[i][j] = durationFromMillis(c.Millis), origin{c.Source, c.At}
		}
	}
	return m
}

// Subset returns the part of the table for the named sites or locations. It returns the errors of
// [Matrix.Subset].
func (t Table) Subset(names ...string) (Table, error) {
	m, err := t.Matrix().Subset(names...)
	if err != nil {
		return Table{}, err
	}
	t.Locations = m.names(indexes(len(m.Sites)))
	isExcluded := func(c Cell) bool { return !slices.Contains(t.Locations, c.From) || !slices.Contains(t.Locations, c.To) }
	t.Cells = slices.DeleteFunc(slices.Clone(t.Cells), isExcluded)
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

// An origin is the source and time of a value in a Matrix.
type origin struct {
	source Source
	at     time.Time
}

// Cell returns the round-trip time from site index i to site index j, and false if it is [Unknown]. The
// source and time are set if the matrix was built from a [Table]. [FromAtlas] marks only estimates.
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

// Between returns the round-trip time from a to b. It returns false if either site is not in m or the time
// is [Unknown].
func (m *Matrix) Between(a, b string) (time.Duration, bool) {
	i, j := m.lookUp(a), m.lookUp(b)
	if i < 0 || j < 0 {
		return Unknown, false
	}
	return m.rtt[i][j], m.rtt[i][j] != Unknown
}
