package report

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app/fleet/officeplan"
)

//go:embed land.json.gz
var landFile []byte

// landRings returns the outlines of the land. Each is a list of steps east and north, in hundredths of a
// degree, from 0° 0°. Longitudes continue beyond 180°.
func landRings() (rings [][]int) {
	z, err := gzip.NewReader(bytes.NewReader(landFile))
	if err == nil {
		err = json.NewDecoder(z).Decode(&rings)
	}
	if err != nil {
		panic(err) // the file is part of the binary
	}
	return rings
}

const mapWidth, mapHeight = 1040, 400

// A worldMap holds the shapes of the map.
type worldMap struct {
	Width, Height int
	Land          string // SVG path
	Routes        []route
	Markers       []marker
	Labels        []label
}

// A route connects an office to the node that serves it.
type route struct{ From, To point }

type marker struct {
	point
	Radius float64
	Class  string
	Title  string
}

func drawMap(p *officeplan.Plan) worldMap {
	view := fitView(p.Offices)
	m := worldMap{Width: mapWidth, Height: mapHeight, Land: view.land()}
	labels := labeler{bounds: box{point{mapWidth / 2, mapHeight / 2}, mapWidth, mapHeight}}
	// Large offices come first, so that they get the best places for labels.
	offices := slices.SortedStableFunc(slices.Values(p.Offices), func(a, b officeplan.Office) int { return b.People - a.People })
	positions := map[string]point{}
	for _, o := range offices {
		positions[o.Name] = view.place(o)
		class := "master"
		if roles, _ := p.NodesIn(o.Name); roles == "" {
			class = "office"
		} else if roles == string(officeplan.Replica) {
			class = "replica"
		}
		radius := 3 + 5*math.Sqrt(float64(o.People)/float64(offices[0].People))
		m.Markers = append(m.Markers, marker{positions[o.Name], radius, class, o.Name})
		labels.reserve(positions[o.Name], radius)
	}
	for i, o := range offices {
		at, node := positions[o.Name], positions[o.ServedBy]
		away := math.Copysign(1, at.X-node.X) // the side that the route does not cross
		labels.place(o.Name, at, m.Markers[i].Radius, []point{{away, 0}, {-away, 0}, {0, -1}, {0, 1}, {away, -0.7}, {-away, -0.7}, {away, 0.7}, {-away, 0.7}})
		if o.ServedBy != o.Name && !o.Cloud {
			m.Routes = append(m.Routes, route{at, node})
		}
	}
	layers := []string{"office", "replica", "master"} // from the bottom, so that no office hides a node
	slices.SortStableFunc(m.Markers, func(a, b marker) int { return slices.Index(layers, a.Class) - slices.Index(layers, b.Class) })
	m.Labels = labels.labels
	return m
}

// A view is an equirectangular projection of part of the world.
type view struct {
	lon, lat       float64 // the center, in degrees
	xScale, yScale float64 // pixels per degree
}

// fitView returns the view that shows all offices, with room for their labels.
func fitView(offices []officeplan.Office) view {
	var lats, lons, pacificLons []float64
	for _, o := range offices {
		lats, lons, pacificLons = append(lats, o.Lat), append(lons, o.Lon), append(pacificLons, math.Mod(o.Lon+360, 360))
	}
	span := func(v []float64) float64 { return slices.Max(v) - slices.Min(v) }
	middle := func(v []float64) float64 { return (slices.Max(v) + slices.Min(v)) / 2 }
	if span(pacificLons) < span(lons)-60 {
		lons = pacificLons
	}
	const maxScale = 36 // the outlines are too coarse for more
	v := view{lon: middle(lons), lat: middle(lats)}
	aspect := math.Cos(v.lat * math.Pi / 180)
	v.yScale = min(maxScale, (mapHeight-70)/span(lats), (mapWidth-160)/(span(lons)*aspect))
	v.xScale = v.yScale * aspect
	return v
}

func (v view) project(lon, lat float64) point {
	return point{mapWidth/2 + (lon-v.lon)*v.xScale, mapHeight/2 - (lat-v.lat)*v.yScale}
}

func (v view) place(o officeplan.Office) point {
	return v.project(v.lon+math.Remainder(o.Lon-v.lon, 360), o.Lat)
}

// land returns the visible outlines as an SVG path.
func (v view) land() string {
	var path strings.Builder
	for _, ring := range landRings() {
		for _, turn := range []float64{-360, 0, 360} {
			path.WriteString(v.outline(ring, turn))
		}
	}
	return path.String()
}

// outline returns the path of a ring that is moved east by turn degrees, or "" if it is out of view. To keep
// the page small, it skips tiny steps and moves points that are out of view to just beyond the edge.
func (v view) outline(ring []int, turn float64) string {
	const margin, minStep = 4, 1.5
	var path strings.Builder
	var last point
	lon, lat, points, visible := turn, 0.0, 0, false
	for step := range slices.Chunk(ring, 2) {
		lon, lat = lon+float64(step[0])/100, lat+float64(step[1])/100
		exact := v.project(lon, lat)
		p := point{min(max(exact.X, -margin), mapWidth+margin), min(max(exact.Y, -margin), mapHeight+margin)}
		if points == 0 || math.Hypot(p.X-last.X, p.Y-last.Y) >= minStep {
			fmt.Fprintf(&path, " %.1f %.1f", p.X, p.Y)
			last, points, visible = p, points+1, visible || p == exact
		}
	}
	if points < 3 || !visible && points < 100 { // a long outline out of view may surround the view
		return ""
	}
	return "M" + path.String() + "Z"
}
