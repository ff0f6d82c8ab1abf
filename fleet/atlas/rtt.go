package atlas

import (
	"cmp"
	_ "embed"
	"math"
	"slices"
	"strconv"
	"sync"
)

// rttTable has a row for each measured city: the columns of cityTable, then the milliseconds to the cities
// of all earlier rows, which are empty if unknown.
//
//go:embed rtt.csv.gz
var rttTable string

// measurements holds the measured round-trip times.
type measurements struct {
	cities []City
	millis map[[2]int]float64 // by the indexes of two cities, the larger first
}

var measured = sync.OnceValue(func() measurements {
	m := measurements{millis: map[[2]int]float64{}}
	for i, row := range readTable(rttTable) {
		m.cities = append(m.cities, parseCity(row))
		for j, cell := range row[cityColumns:] {
			if cell != "" {
				m.millis[[2]int{i, j}] = must(strconv.ParseFloat(cell, 64))
			}
		}
	}
	return m
})

func (m measurements) between(i, j int) (ms float64, ok bool) {
	ms, ok = m.millis[[2]int{max(i, j), min(i, j)}]
	return ms, ok
}

// Measured returns the cities between which round-trip times were measured.
func Measured() []City { return slices.Clone(measured().cities) }

// RTT returns the round-trip time in milliseconds between two different cities, the same in both
// directions. It was measured between data centers in July 2020, or else it is estimated from the distance,
// with the error that [EstimateError] gives.
func RTT(a, b City) (ms float64, estimated bool) {
	m := measured()
	if ms, ok := m.between(slices.Index(m.cities, a), slices.Index(m.cities, b)); ok {
		return ms, false
	}
	return fitted().estimate(a, b), true
}

// An Accuracy summarizes the absolute errors of estimates, compared with measurements.
type Accuracy struct {
	Pairs         int     `json:"pairs"`
	MedianPercent float64 `json:"median_percent"`
	P90Percent    float64 `json:"p90_percent"`
	MedianMillis  float64 `json:"median_ms"`
}

// EstimateError is the estimator's error in five-fold cross-validation: a fifth of the measured cities is
// left out of the fit, and the pairs among those cities are estimated. TestEstimateError recomputes it.
var EstimateError = Accuracy{Pairs: 5310, MedianPercent: 10.8, P90Percent: 39.0, MedianMillis: 12.2}

// An estimator predicts a round-trip time as a linear function of distance, multiplied by a detour factor.
// The factor is the median ratio of measured to predicted time between the measured cities nearest to the
// two ends, because cables do not follow great circles: Europe reaches East Asia by way of Suez or America.
type estimator struct {
	measurements
	known            []int   // the cities whose measurements it may use
	intercept, slope float64 // ms, and ms per km
}

// neighbors is the number of measured cities that stand in for a city without measurements.
const neighbors = 3

var fitted = sync.OnceValue(func() estimator { return fit(measured(), func(int) bool { return true }) })

// fit fits the line to the pairs of the cities that use selects. It minimizes the squares of the relative
// errors, so that short links count as much as long ones.
func fit(m measurements, use func(city int) bool) estimator {
	e := estimator{measurements: m}
	var sw, sx, sy, sxx, sxy float64
	for i := range m.cities {
		if !use(i) {
			continue
		}
		for _, j := range e.known {
			if y, ok := m.between(i, j); ok {
				x, w := kilometers(m.cities[i], m.cities[j]), 1/(y*y)
				sw, sx, sy, sxx, sxy = sw+w, sx+w*x, sy+w*y, sxx+w*x*x, sxy+w*x*y
			}
		}
		e.known = append(e.known, i)
	}
	e.slope = (sw*sxy - sx*sy) / (sw*sxx - sx*sx)
	e.intercept = (sy - e.slope*sx) / sw
	return e
}

func (e estimator) line(a, b City) float64 { return e.intercept + e.slope*kilometers(a, b) }

func (e estimator) estimate(a, b City) float64 {
	var detours []float64
	km, nearB := kilometers(a, b), e.nearest(b)
	for _, i := range e.nearest(a) {
		for _, j := range nearB {
			if ms, ok := e.between(i, j); ok {
				// A detour says little about a link that is short compared with the distance to its stand-ins.
				relevance := km / max(1, km+kilometers(a, e.cities[i])+kilometers(b, e.cities[j]))
				detours = append(detours, math.Pow(ms/e.line(e.cities[i], e.cities[j]), relevance))
			}
		}
	}
	if len(detours) == 0 {
		return e.line(a, b)
	}
	return e.line(a, b) * quantile(detours, 0.5)
}

// nearest returns the known cities that stand in for c: c itself if it is one.
func (e estimator) nearest(c City) []int {
	km := make([]float64, len(e.cities))
	var out []int
	for _, i := range e.known {
		if e.cities[i] == c {
			return []int{i}
		}
		km[i] = kilometers(c, e.cities[i])
		at, _ := slices.BinarySearchFunc(out, km[i], func(j int, d float64) int { return cmp.Compare(km[j], d) })
		out = slices.Insert(out, at, i)
		out = out[:min(len(out), neighbors)]
	}
	return out
}

// quantile sorts values and returns the one at fraction q, or the mean of the two around it.
func quantile(values []float64, q float64) float64 {
	slices.Sort(values)
	at := q * float64(len(values)-1)
	return (values[int(at)] + values[int(math.Ceil(at))]) / 2
}
