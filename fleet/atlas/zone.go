package atlas

import (
	_ "embed"
	"math"
	"strconv"
)

// zoneTable has the columns country, latitude, longitude and time zone. A country with one zone has one row.
//
//go:embed zones.csv.gz
var zoneTable string

// TimeZone returns the IANA name of the city's time zone, or "" if it is unknown. It reads a table on each call.
func (c City) TimeZone() (zone string) {
	nearest := math.Inf(1)
	for _, row := range readTable(zoneTable) {
		if row[0] != c.Country {
			continue
		}
		place := City{Lat: must(strconv.ParseFloat(row[1], 64)), Lon: must(strconv.ParseFloat(row[2], 64))}
		if km := kilometers(c, place); km < nearest {
			nearest, zone = km, row[3]
		}
	}
	return zone
}
