package wan

import (
	_ "embed"
	"encoding/csv"
	"fmt"
	"strconv"
	"strings"
)

//go:embed world_sites.csv
var worldSites string

//go:embed world_rtt_ms.csv
var worldRTT string

// World returns 24 cities on all inhabited continents, with the round-trip times measured between them in
// July 2020. See NOTICE for the source. The matrix is symmetric.
func World() *Matrix {
	m, err := ParseMatrix(strings.NewReader(worldRTT), "world_rtt_ms.csv")
	if err == nil {
		err = m.addSiteDetails(worldSites)
	}
	if err != nil {
		panic(err) // the tables are embedded in the binary
	}
	return m
}

// addSiteDetails adds site details from a CSV table with the columns name,city,country,lat,lon.
func (m *Matrix) addSiteDetails(table string) error {
	r := csv.NewReader(strings.NewReader(table))
	r.Comment = '#'
	rows, err := r.ReadAll()
	if err != nil {
		return err
	}
	for _, row := range rows[1:] {
		i, err := m.find(row[0])
		if err != nil {
			return err
		}
		lat, err := strconv.ParseFloat(row[3], 64)
		if err != nil {
			return fmt.Errorf("latitude of %s: %w", row[0], err)
		}
		lon, err := strconv.ParseFloat(row[4], 64)
		if err != nil {
			return fmt.Errorf("longitude of %s: %w", row[0], err)
		}
		m.Sites[i] = Site{Name: row[0], City: row[1], Country: row[2], Lat: lat, Lon: lon}
	}
	return nil
}
