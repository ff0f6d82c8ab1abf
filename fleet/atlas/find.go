package atlas

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Dominance is how many times larger than all its namesakes a city must be for its name alone to mean it.
const Dominance = 5

// maxSuggestions limits the cities that an error lists.
const maxSuggestions = 4

// Find returns the city that name means. Case, accents and punctuation are ignored, and common local names
// are known. The name may be followed by region or country codes, as in "Portland (ME)" or "Paris, TX, US".
// country is an ISO 3166 alpha-2 code, or "" for any country.
//
// If several cities match, Find returns the one that is [Dominance] times larger than the others, and
// namesakes lists those others, the largest first. The error for an ambiguous or unknown name suggests cities.
func Find(name, country string) (c City, namesakes []City, err error) {
	matches := inCountry(Named(name), country)
	if isDecided(matches) {
		return matches[0], matches[1:], nil
	}
	if len(matches) > 0 {
		return City{}, nil, fmt.Errorf("city %q is ambiguous: write %s", name, suggest(matches))
	}
	problem := fmt.Sprintf("unknown city %q", name)
	if country != "" {
		problem += " in " + country
	}
	base, _ := splitCodes(name)
	if similar := append(Named(base), similarTo(base, country)...); len(similar) > 0 {
		return City{}, nil, fmt.Errorf("%s: did you mean %s? If not, use the nearest city of 15,000 people or more", problem, suggest(similar))
	}
	return City{}, nil, fmt.Errorf("%s: use its English name, or the nearest city of 15,000 people or more", problem)
}

// Locate is like [Find] for a stored name, but only prefers country. It returns the zero City instead of an error.
func Locate(name, country string) City {
	all := Named(name)
	for _, matches := range [][]City{inCountry(all, country), all} {
		if isDecided(matches) {
			return matches[0]
		}
	}
	return City{}
}

// Explain says in a sentence which city [Find] took for name. It returns "" if there were no namesakes and
// name is the city's own.
func Explain(name string, c City, namesakes []City) string {
	switch base, _ := splitCodes(name); {
	case len(namesakes) > 0:
		return fmt.Sprintf("%q is taken to be %s, %s, by far the largest city of that name. The next is %q.", name, c.Name, c.Country, namesakes[0].Label())
	case c != City{} && key(base) != key(c.Name) && key(name) != key(c.Name):
		return fmt.Sprintf("%q is %s, %s.", name, c.Name, c.Country)
	}
	return ""
}

// Named returns all cities that name can mean, the largest first. See [Find] for the forms of a name.
func Named(name string) []City {
	if cities := citiesByKey()[key(name)]; len(cities) > 0 {
		return slices.Clone(cities)
	}
	base, codes := splitCodes(name)
	return slices.DeleteFunc(slices.Clone(citiesByKey()[key(base)]), func(c City) bool {
		return slices.ContainsFunc(codes, func(code string) bool { return code != key(c.Country) && code != key(c.Region) })
	})
}

// Label returns the shortest name by which [Find] finds c, such as "Lisbon" or "Valencia (ES)".
func (c City) Label() string {
	for _, label := range []string{c.Name, c.Name + " (" + c.Country + ")", c.Name + " (" + c.Region + ")"} {
		if matches := Named(label); isDecided(matches) && matches[0] == c {
			return label
		}
	}
	return c.Name + " (" + c.Region + ") (" + c.Country + ")"
}

func isDecided(matches []City) bool {
	return len(matches) == 1 || len(matches) > 1 && matches[0].Population >= Dominance*matches[1].Population
}

// splitCodes splits "Paris, TX (US)" into "Paris" and the keys of the codes.
func splitCodes(name string) (base string, codes []string) {
	i := strings.IndexAny(name, ",(")
	if i < 0 {
		return name, nil
	}
	for _, code := range strings.FieldsFunc(name[i:], func(r rune) bool { return r == ',' || r == '(' }) {
		if code = key(code); code != "" {
			codes = append(codes, code)
		}
	}
	return name[:i], codes
}

func inCountry(cities []City, country string) []City {
	return slices.DeleteFunc(slices.Clone(cities), func(c City) bool { return country != "" && c.Country != country })
}

// similarTo returns the cities with another name that starts with name or is a few typing errors away from
// it, the closest and then the largest first.
func similarTo(name, country string) (out []City) {
	wanted := key(name)
	limit := min(2, len(wanted)/3)
	distances := map[City]int{}
	for k, cities := range citiesByKey() {
		d := limit + 1
		if len(wanted) > 3 && strings.HasPrefix(k, wanted) {
			d = 1
		} else if max(len(k)-len(wanted), len(wanted)-len(k)) <= limit {
			d = EditDistance(k, wanted)
		}
		if d > limit || k == wanted {
			continue
		}
		for _, c := range inCountry(cities, country) {
			if _, seen := distances[c]; !seen {
				out = append(out, c)
			}
			distances[c] = min(d, cmp.Or(distances[c], d))
		}
	}
	slices.SortFunc(out, func(a, b City) int {
		return cmp.Or(distances[a]-distances[b], b.Population-a.Population, cmp.Compare(a.Name, b.Name))
	})
	return out
}

func suggest(cities []City) string {
	var labels []string
	for _, c := range cities {
		label := fmt.Sprintf("%q", c.Label())
		if !strings.Contains(label, "("+c.Country+")") {
			label += " in " + c.Country
		}
		if !slices.Contains(labels, label) {
			labels = append(labels, label)
		}
		if len(labels) == maxSuggestions {
			break
		}
	}
	return strings.Join(labels, " or ")
}

// EditDistance returns the number of bytes to insert, delete, replace or swap with their neighbor to turn
// a into b: the optimal string alignment distance.
func EditDistance(a, b string) int {
	n := len(b) + 1
	rows := make([]int, 3*n)
	older, previous, row := rows[:n], rows[n:2*n], rows[2*n:]
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		older, previous, row = previous, row, older
		row[0] = i + 1
		for j := range len(b) {
			replace := previous[j]
			if a[i] != b[j] {
				replace++
			}
			row[j+1] = min(replace, row[j]+1, previous[j+1]+1)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], older[j-1]+1)
			}
		}
	}
	return row[len(b)]
}
