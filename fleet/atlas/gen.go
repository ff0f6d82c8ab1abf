//go:build ignore

// Gen writes the tables. Its argument is a directory with the files cities/cities15000.csv, cities/cities15000.txt,
// wan-wondernetwork/servers.csv and wan-wondernetwork/ping_grouped.csv, which NOTICE describes.
package main

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/csv"
	"fmt"
	"log"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// shortNames replaces official names with the usual ones.
var shortNames = map[string]string{"New York City": "New York", "Frankfurt am Main": "Frankfurt", "Washington, D.C.": "Washington"}

// serverCities names the city of each server whose title is not a name in the city table.
var serverCities = map[string]string{
	"Antwerp": "Antwerpen", "Bangalore": "Bengaluru", "Bruges": "Brugge", "Fez": "Fès", "Geneva": "Genève", "Gothenburg": "Göteborg",
	"Karaganda": "Karagandy", "Kiev": "Kyiv", "Malaysia": "Kuala Lumpur", "Mexico": "Mexico City", "Newcastle": "Newcastle upon Tyne",
	"Nuremberg": "Nürnberg", "Quebec City": "Québec", "St Louis": "St. Louis", "St Petersburg": "Saint Petersburg",
}

const (
	maxServerOffset   = 100 // km between a server's listed position and its city
	kmPerMilli        = 100 // distance that light in fiber covers, there and back
	maxImpossibleRTTs = 5   // a server with more round trips faster than light is not where it claims to be
)

type city struct {
	name, country, region string
	population            int
	lat, lon              float64
}

func (c city) row() []string {
	return []string{c.name, c.country, c.region, strconv.Itoa(c.population), fmt.Sprintf("%.2f", c.lat), fmt.Sprintf("%.2f", c.lon)}
}

type server struct {
	id string
	city
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: go run gen.go DIR")
	}
	cities := readCities()
	var rows [][]string
	for _, c := range cities {
		rows = append(rows, c.row())
	}
	write("cities.csv.gz", rows)
	write("rtt.csv.gz", rttRows(readServers(cities)))
	write("zones.csv.gz", zoneRows())
}

// newerZones corrects the source, which is from 2015. A key is a country, a region or city in one, or an old name.
var newerZones = map[string]string{
	"CN": "Asia/Shanghai", "CL.10": "America/Punta_Arenas", "MX.Ciudad Juarez": "America/Ciudad_Juarez",
	"RU.03": "Asia/Barnaul", "RU.04": "Asia/Barnaul", "RU.07": "Europe/Astrakhan",
	"RU.67": "Europe/Saratov", "RU.75": "Asia/Tomsk", "RU.81": "Europe/Ulyanovsk",
	"Europe/Kiev": "Europe/Kyiv", "Asia/Rangoon": "Asia/Yangon",
}

// zoneRows returns the position and time zone of every city, or of one city if its country has only one zone.
func zoneRows() (rows [][]string) {
	text, err := os.ReadFile(filepath.Join(os.Args[1], "cities/cities15000.txt"))
	check(err)
	byCountry := map[string][][]string{}
	for line := range strings.Lines(string(text)) {
		r := strings.Split(line, "\t")
		name, country, region, zone := r[2], r[8], r[10], r[17]
		zone = cmp.Or(newerZones[country], newerZones[country+"."+region], newerZones[country+"."+name], newerZones[zone], zone)
		row := []string{country, fmt.Sprintf("%.2f", number(r[4])), fmt.Sprintf("%.2f", number(r[5])), zone}
		byCountry[country] = append(byCountry[country], row)
	}
	for _, country := range slices.Sorted(maps.Keys(byCountry)) {
		cities := byCountry[country]
		if !slices.ContainsFunc(cities, func(row []string) bool { return row[3] != cities[0][3] }) {
			cities = cities[:1]
		}
		rows = append(rows, cities...)
	}
	return rows
}

// readCities returns the cities, sorted. Of those with the same name, country and region, it keeps the
// largest, because no query can tell them apart.
func readCities() (out []city) {
	for _, r := range read("cities/cities15000.csv") {
		name, _, _ := strings.Cut(cmp.Or(shortNames[r[1]], r[1]), ",")
		out = append(out, city{name, r[3], r[4], int(number(r[6])), number(r[7]), number(r[8])})
	}
	spelling := strings.NewReplacer("saint", "st", ".", "", " ", "", "-", "")
	order := func(a, b city) int {
		nameA, nameB := spelling.Replace(crm.FoldText(a.name)), spelling.Replace(crm.FoldText(b.name))
		return cmp.Or(cmp.Compare(a.country, b.country), cmp.Compare(a.region, b.region), cmp.Compare(nameA, nameB))
	}
	slices.SortStableFunc(out, func(a, b city) int { return cmp.Or(order(a, b), b.population-a.population) })
	return slices.CompactFunc(out, func(a, b city) bool { return order(a, b) == 0 })
}

// readServers returns the servers whose name and position agree on a city.
func readServers(cities []city) (out []server) {
	byName := map[string][]city{}
	for _, c := range cities {
		byName[crm.FoldText(c.name)] = append(byName[crm.FoldText(c.name)], c)
	}
	for _, r := range read("wan-wondernetwork/servers.csv") {
		position, named := city{lat: number(r[8]), lon: number(r[9])}, byName[crm.FoldText(cmp.Or(serverCities[r[2]], r[2]))]
		if i := slices.IndexFunc(named, func(c city) bool { return km(c, position) < maxServerOffset }); i >= 0 {
			out = append(out, server{r[0], named[i]})
		} else {
			log.Printf("skipped %s: no such city at its position", r[2])
		}
	}
	return out
}

// rttRows returns a row for each server: its city, then the round trips to the servers of all earlier rows.
func rttRows(servers []server) (rows [][]string) {
	pings := map[[2]string][]float64{}
	for _, r := range read("wan-wondernetwork/ping_grouped.csv") {
		pair := [2]string{min(r[0], r[1]), max(r[0], r[1])}
		pings[pair] = append(pings[pair], number(r[3]))
	}
	rtt := func(a, b server) float64 { // NaN if not measured
		p, sum := pings[[2]string{min(a.id, b.id), max(a.id, b.id)}], 0.0
		for _, ms := range p {
			sum += ms
		}
		return sum / float64(len(p))
	}
	var kept []server
	for _, a := range servers {
		impossible := 0
		for _, b := range servers {
			if rtt(a, b) < km(a.city, b.city)/kmPerMilli {
				impossible++
			}
		}
		if impossible > maxImpossibleRTTs {
			log.Printf("skipped %s: %d round trips are faster than light", a.name, impossible)
			continue
		}
		row := a.row()
		for _, b := range kept {
			cell := ""
			if ms := rtt(a, b); ms >= km(a.city, b.city)/kmPerMilli {
				cell = fmt.Sprintf("%.4f", ms)
			}
			row = append(row, cell)
		}
		kept, rows = append(kept, a), append(rows, row)
	}
	return rows
}

func km(a, b city) float64 {
	const rad = math.Pi / 180
	lat, lon := math.Sin((a.lat-b.lat)*rad/2), math.Sin((a.lon-b.lon)*rad/2)
	return 2 * 6371 * math.Asin(math.Sqrt(lat*lat+math.Cos(a.lat*rad)*math.Cos(b.lat*rad)*lon*lon))
}

// read returns the rows of a source file, without its header.
func read(name string) [][]string {
	b, err := os.ReadFile(filepath.Join(os.Args[1], name))
	check(err)
	rows, err := csv.NewReader(bytes.NewReader(b)).ReadAll()
	check(err)
	return rows[1:]
}

func write(name string, rows [][]string) {
	var b bytes.Buffer
	z, err := gzip.NewWriterLevel(&b, gzip.BestCompression)
	check(err)
	check(csv.NewWriter(z).WriteAll(rows))
	check(z.Close())
	check(os.WriteFile(name, b.Bytes(), 0o644))
	log.Printf("%s: %d rows, %d bytes", name, len(rows), b.Len())
}

func number(s string) float64 {
	v, err := strconv.ParseFloat(s, 64)
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
