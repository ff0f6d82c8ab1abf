package atlas

import (
	"compress/gzip"
	_ "embed"
	"encoding/csv"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"github.com/tradepost-crm/tradepost/crm"
)

// cityTable has the columns name, country, region, population, latitude and longitude.
//
//go:embed cities.csv.gz
var cityTable string

//go:embed aliases.txt
var aliasTable string

// A City is a place with at least 15,000 inhabitants. Cities are comparable.
type City struct {
	Name       string
	Country    string // ISO 3166 alpha-2
	Region     string // GeoNames code of the state or province, such as OR or 08; may be empty
	Population int
	Lat, Lon   float64 // degrees
}

// kilometers returns the great-circle distance between two cities, by the haversine formula.
func kilometers(a, b City) float64 {
	const radians, earthRadius = math.Pi / 180, 6371
	lat, lon := math.Sin((a.Lat-b.Lat)*radians/2), math.Sin((a.Lon-b.Lon)*radians/2)
	return 2 * earthRadius * math.Asin(math.Sqrt(min(1, lat*lat+math.Cos(a.Lat*radians)*math.Cos(b.Lat*radians)*lon*lon)))
}

// citiesByKey returns the cities under the key of each of their names, the largest first.
var citiesByKey = sync.OnceValue(func() map[string][]City {
	aliases := readAliases()
	umlauts := strings.NewReplacer("ä", "ae", "ö", "oe", "ü", "ue", "ø", "oe", "å", "aa")
	rows := readTable(cityTable)
	index := make(map[string][]City, len(rows))
	for _, row := range rows {
		c := parseCity(row)
		for _, name := range append([]string{c.Name, umlauts.Replace(c.Name)}, aliases[[2]string{c.Country, c.Name}]...) {
			if k := key(name); !slices.Contains(index[k], c) {
				index[k] = append(index[k], c)
			}
		}
	}
	for _, cities := range index {
		slices.SortStableFunc(cities, func(a, b City) int { return b.Population - a.Population })
	}
	return index
})

// readAliases returns the other names of cities, by country and name.
func readAliases() map[[2]string][]string {
	aliases := map[[2]string][]string{}
	for line := range strings.Lines(aliasTable) {
		if fields := strings.Split(strings.TrimSpace(line), "|"); len(fields) > 2 {
			aliases[[2]string{fields[0], fields[1]}] = fields[2:]
		}
	}
	return aliases
}

// key normalizes a name, so that "St. Louis", "saint-louis" and "SaintLouis" are equal.
func key(name string) string {
	words := strings.FieldsFunc(crm.FoldText(name), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	if len(words) > 1 && (words[0] == "st" || words[0] == "sankt") {
		words[0] = "saint"
	}
	return strings.Join(words, "")
}

func readTable(compressed string) [][]string {
	r := csv.NewReader(must(gzip.NewReader(strings.NewReader(compressed))))
	r.FieldsPerRecord = -1
	return must(r.ReadAll())
}

// cityColumns is the number of columns that describe a city.
const cityColumns = 6

func parseCity(row []string) City {
	return City{row[0], row[1], row[2], must(strconv.Atoi(row[3])), must(strconv.ParseFloat(row[4], 64)), must(strconv.ParseFloat(row[5], 64))}
}

// must panics on an error in a table, which is part of the binary.
func must[T any](v T, err error) T {
	if err != nil {
		panic("atlas: " + err.Error())
	}
	return v
}
