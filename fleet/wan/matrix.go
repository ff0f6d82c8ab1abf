package wan

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/atlas"
)

// defaultLocalRTT is the round trip within a site where none was measured.
const defaultLocalRTT = 300 * time.Microsecond

// Unknown marks a round-trip time that was not measured.
const Unknown = time.Duration(-1)

// A Site is a location in a Matrix.
type Site struct {
	Name     string  // unique in its matrix, ignoring case
	City     string  // display name; defaults to Name
	Country  string  // ISO 3166 alpha-2; empty if unknown
	Lat, Lon float64 // degrees; both 0 if unknown
}

// A Matrix holds the round-trip times between sites, and within each site. Each direction has its own
// value, measured from the first site. Values may be [Unknown]; see [Matrix.CheckComplete]. A Matrix is
// immutable. Name lookups ignore case, accents, spaces and hyphens.
type Matrix struct {
	Sites []Site
	rtt   [][]time.Duration // rtt[i][j] is the time from Sites[i] to Sites[j]

	index   map[string]int // site indexes by folded name or alias; may be incomplete
	origins [][]origin     // indexed like rtt; nil if the sources are unknown
	cluster bool           // built from a Table
}

// Uniform returns a matrix in which the round-trip time between any two sites is rtt. Within a site it is
// the lower of 0.3 ms and rtt. The names must be distinct.
func Uniform(rtt time.Duration, names ...string) *Matrix {
	m := &Matrix{}
	for i, name := range names {
		m.Sites = append(m.Sites, Site{Name: name, City: name})
		row := slices.Repeat([]time.Duration{rtt}, len(names))
		row[i] = min(rtt, defaultLocalRTT)
		m.rtt = append(m.rtt, row)
	}
	return m
}

// RTT returns the round-trip time from a to b. It panics if either is not in m; use [Matrix.Find] to
// check.
func (m *Matrix) RTT(a, b string) time.Duration {
	i, err := m.find(a)
	if err != nil {
		panic("wan: " + err.Error())
	}
	j, err := m.find(b)
	if err != nil {
		panic("wan: " + err.Error())
	}
	return m.rtt[i][j]
}

// At returns the round-trip time from site index i to site index j.
func (m *Matrix) At(i, j int) time.Duration { return m.rtt[i][j] }

// CheckComplete returns an error that names the first pair of sites without a measurement, or nil if there
// is none.
func (m *Matrix) CheckComplete() error {
	for i := range m.Sites {
		for j := range i {
			if m.rtt[i][j] == Unknown {
				return fmt.Errorf("wan: no round trip between %s and %s in either direction", m.Sites[j].Name, m.Sites[i].Name)
			}
		}
	}
	return nil
}

// Index returns the index of the named site in Sites, or an error that suggests similar names.
func (m *Matrix) Index(name string) (int, error) {
	i, err := m.find(name)
	if err != nil {
		return 0, fmt.Errorf("wan: %w", err)
	}
	return i, nil
}

// Find returns the named site, or an error that suggests similar names.
func (m *Matrix) Find(name string) (Site, error) {
	i, err := m.find(name)
	if err != nil {
		return Site{}, fmt.Errorf("wan: %w", err)
	}
	return m.Sites[i], nil
}

// Subset returns the matrix of the named sites, in their order. An unknown name
// or one given twice is an error.
func (m *Matrix) Subset(names ...string) (*Matrix, error) {
	var chosen []int
	for _, name := range names {
		i, err := m.find(name)
		if err != nil {
			return nil, fmt.Errorf("wan: subset: %w", err)
		}
		if slices.Contains(chosen, i) {
			return nil, fmt.Errorf("wan: subset: site %s is named twice", m.Sites[i].Name)
		}
		chosen = append(chosen, i)
	}
	sub := &Matrix{}
	for _, i := range chosen {
		row := make([]time.Duration, 0, len(chosen))
		for _, j := range chosen {
			row = append(row, m.rtt[i][j])
		}
		sub.Sites = append(sub.Sites, m.Sites[i])
		sub.rtt = append(sub.rtt, row)
	}
	return sub, nil
}

// ClosestThree returns the three sites with the lowest total round-trip time among them, which makes them
// good locations for three masters. They are in matrix order, and ties go to the first such set. If m has
// fewer than three sites, it returns all.
func (m *Matrix) ClosestThree() []string {
	best := []int{0, 1, 2}
	if len(m.Sites) <= len(best) {
		return m.names(best[:len(m.Sites)])
	}
	minTotal := time.Duration(-1)
	for i := range m.Sites {
		for j := i + 1; j < len(m.Sites); j++ {
			for k := j + 1; k < len(m.Sites); k++ {
				sum := m.meanRTT(i, j) + m.meanRTT(j, k) + m.meanRTT(i, k)
				if minTotal < 0 || sum < minTotal {
					minTotal, best = sum, []int{i, j, k}
				}
			}
		}
	}
	return m.names(best)
}

// Spread returns n sites for branches, far from each other and from the region formed by
// [Matrix.ClosestThree]. It uses farthest-point selection by round-trip time, starting from the region's
// first site. The region's sites are used only when no others remain, its first site last. Ties go to the
// earlier site in m. If n exceeds the number of sites, it returns all.
func (m *Matrix) Spread(n int) []string {
	var region []int
	for _, name := range m.ClosestThree() {
		i, _ := m.find(name)
		region = append(region, i)
	}
	var chosen []int
	for len(chosen) < min(n, len(m.Sites)) {
		next := m.farthest(append(region[:1:1], chosen...), append(region, chosen...))
		if next < 0 {
			next = m.farthest(append(region[:1:1], chosen...), append(region[:1:1], chosen...))
		}
		if next < 0 {
			next = region[0]
		}
		chosen = append(chosen, next)
	}
	return m.names(chosen)
}

// farthest returns the site not in skip that is farthest from its nearest site in from, or -1 if all are
// skipped.
func (m *Matrix) farthest(from, skip []int) int {
	best, maxDistance := -1, time.Duration(-1)
	for i := range m.Sites {
		if slices.Contains(skip, i) {
			continue
		}
		distance := m.meanRTT(i, from[0])
		for _, j := range from[1:] {
			distance = min(distance, m.meanRTT(i, j))
		}
		if distance > maxDistance {
			best, maxDistance = i, distance
		}
	}
	return best
}

// meanRTT returns the mean of the round-trip times in both directions.
func (m *Matrix) meanRTT(i, j int) time.Duration { return m.rtt[i][j]/2 + m.rtt[j][i]/2 }

func (m *Matrix) names(indexes []int) []string {
	names := make([]string, 0, len(indexes))
	for _, i := range indexes {
		names = append(names, m.Sites[i].Name)
	}
	return names
}

func (m *Matrix) find(name string) (int, error) {
	if i := m.lookUp(name); i >= 0 {
		return i, nil
	}
	return 0, fmt.Errorf("no site %q; similar names: %s", name, strings.Join(m.similarNames(fold(name)), ", "))
}

// lookUp returns the index of the site called name, or -1.
func (m *Matrix) lookUp(name string) int {
	folded := fold(name)
	if i, ok := m.index[folded]; ok {
		return i
	}
	return slices.IndexFunc(m.Sites, func(s Site) bool { return fold(s.Name) == folded || fold(s.City) == folded })
}

// similarNames returns up to three site names that resemble the folded name, most similar first.
func (m *Matrix) similarNames(folded string) []string {
	names := m.names(indexes(len(m.Sites)))
	slices.SortStableFunc(names, func(a, b string) int {
		return atlas.EditDistance(fold(a), folded) - atlas.EditDistance(fold(b), folded)
	})
	return names[:min(3, len(names))]
}

func indexes(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}
