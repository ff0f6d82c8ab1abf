//go:build ignore

// Gen converts the TopoJSON file that its argument names to land.json.gz; see landRings for the format.
package main

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"log"
	"math"
	"os"
	"slices"
)

// minStep is the shortest distance between two points of an outline, in hundredths of a degree.
const minStep = 12

func main() {
	var topology struct {
		Transform struct{ Scale, Translate [2]float64 }
		Arcs      [][][2]float64
		Objects   struct {
			Land struct{ Geometries []struct{ Arcs [][][]int } }
		}
	}
	b, err := os.ReadFile(os.Args[1])
	check(err)
	check(json.Unmarshal(b, &topology))
	for _, arc := range topology.Arcs {
		var sum [2]float64
		for i, delta := range arc {
			for axis := range sum {
				sum[axis] += delta[axis]
				arc[i][axis] = sum[axis]*topology.Transform.Scale[axis] + topology.Transform.Translate[axis]
			}
		}
	}
	var rings [][]int
	for _, arcs := range slices.Concat(topology.Objects.Land.Geometries[0].Arcs...) {
		var points [][2]float64
		for _, i := range arcs {
			arc := slices.Clone(topology.Arcs[max(i, ^i)])
			if i < 0 {
				slices.Reverse(arc)
			}
			points = append(points, arc...)
		}
		if ring := encode(points); len(ring) >= 6 && points[0][1] > -60 {
			rings = append(rings, ring)
		}
	}
	var out bytes.Buffer
	z, err := gzip.NewWriterLevel(&out, gzip.BestCompression)
	check(err)
	check(json.NewEncoder(z).Encode(rings))
	check(z.Close())
	check(os.WriteFile("land.json.gz", out.Bytes(), 0o644))
}

func encode(points [][2]float64) (ring []int) {
	var x, y float64
	for i, p := range points {
		// The remainder continues an outline across the antimeridian.
		dx, dy := math.Remainder(math.Round(100*p[0])-x, 36000), math.Round(100*p[1])-y
		if i == 0 || math.Hypot(dx, dy) >= minStep {
			ring, x, y = append(ring, int(dx), int(dy)), x+dx, y+dy
		}
	}
	return ring
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
