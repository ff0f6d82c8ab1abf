package wan

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/atlas"
)

// worldCities lists the name and the city of each site of [World].
var worldCities = [][2]string{
	{"Amsterdam", "Amsterdam"}, {"London", "London"}, {"Frankfurt", "Frankfurt"}, {"Paris", "Paris"}, {"Madrid", "Madrid"}, {"Warsaw", "Warsaw"},
	{"Istanbul", "Istanbul"}, {"Moscow", "Moscow"}, {"Dubai", "Dubai"}, {"Pune", "Pune"}, {"Singapore", "Singapore"}, {"HongKong", "Hong Kong"},
	{"Tokyo", "Tokyo"}, {"Sydney", "Sydney"}, {"Johannesburg", "Johannesburg"}, {"Lagos", "Lagos"}, {"Nairobi", "Nairobi"}, {"SaoPaulo", "São Paulo"},
	{"BuenosAires", "Buenos Aires"}, {"Mexico", "Mexico City"}, {"LosAngeles", "Los Angeles"},
	{"Chicago", "Chicago"}, {"NewYork", "New York"}, {"Toronto", "Toronto"},
}

// World returns the sample WAN for simulations: 24 cities on all inhabited continents, between which all
// round-trip times were measured.
func World() *Matrix {
	measured := atlas.Measured()
	var places []Place
	for _, site := range worldCities {
		places = append(places, Place{site[0], measured[slices.IndexFunc(measured, func(c atlas.City) bool { return c.Name == site[1] })]})
	}
	return FromAtlas(places)
}

// A Place is a named location in a city.
type Place struct {
	Name string
	City atlas.City
}

// FromAtlas returns the symmetric matrix of the round-trip times that [atlas.RTT] gives, with a site for
// each place, in order. Cells that were not measured have the source [Estimated]. Within a city the time is
// 0.3 ms.
func FromAtlas(places []Place) *Matrix {
	m := &Matrix{index: map[string]int{}}
	for i, p := range places {
		m.index[fold(p.Name)] = i
		m.Sites = append(m.Sites, Site{Name: p.Name, City: p.City.Name, Country: p.City.Country, Lat: p.City.Lat, Lon: p.City.Lon})
		m.rtt = append(m.rtt, slices.Repeat([]time.Duration{defaultLocalRTT}, len(places)))
		m.origins = append(m.origins, make([]origin, len(places)))
		for j, other := range places[:i] {
			if p.City == other.City {
				continue
			}
			ms, estimated := atlas.RTT(p.City, other.City)
			m.rtt[i][j], m.rtt[j][i] = durationFromMillis(ms), durationFromMillis(ms)
			if estimated {
				m.origins[i][j].source, m.origins[j][i].source = Estimated, Estimated
			}
		}
	}
	return m
}
