// Package funnel counts how far deals got in a pipeline, and how long they stayed in each stage.
//
// A deal reaches every stage up to the furthest one that it was ever in, so skipping a stage or moving back never makes
// a later stage larger than an earlier one. Only the current stage decides whether a deal is won or lost.
package funnel

import (
	"math"
	"slices"
)

// A Position is the index of an open stage in its pipeline, or one of the constants.
type Position int

// The positions outside the open stages.
const (
	Foreign Position = -1 - iota // a stage that the pipeline does not have
	Won
	Lost
)

// A Deal is an opportunity with its stage history. Times are in seconds.
type Deal struct {
	Created float64
	Stage   Position
	Stays   []Stay // in any order
}

// A Stay is a visit to a stage that has ended.
type Stay struct {
	Stage         Position
	End, Duration float64
	Untimed       bool // Duration is missing, as it can be in an imported history
}

// A Stage holds the counts of an open stage. Reached is Advanced + Open + Lost.
type Stage struct {
	Reached    int
	Advanced   int       // got further
	Open, Lost int       // got no further
	Skipped    int       // got further without ever being in the stage
	Durations  []float64 // sorted: the total time in the stage of each deal that has left it
}

// Median returns the median of Durations, which must not be empty.
func (s Stage) Median() float64 {
	n := len(s.Durations)
	return (s.Durations[(n-1)/2] + s.Durations[n/2]) / 2
}

// A Funnel is the result of [Count].
type Funnel struct {
	Stages    []Stage
	Won, Lost int // including those without history
	Foreign   int // deals that are counted nowhere else

	// NoHistory counts the closed deals that were never in an open stage, such as imported ones. Stages leaves them out:
	// it is unknown where the lost ones ended, and the won ones alone would inflate every conversion rate.
	NoHistory int
}

// Count builds the funnel of a pipeline with the given number of open stages.
func Count(stages int, deals []Deal) Funnel {
	f := Funnel{Stages: make([]Stage, stages)}
	for _, d := range deals {
		switch d.Stage {
		case Foreign:
			f.Foreign++
			continue
		case Won:
			f.Won++
		case Lost:
			f.Lost++
		}
		f.add(d)
	}
	for _, s := range f.Stages {
		slices.Sort(s.Durations)
	}
	return f
}

func (f *Funnel) add(d Deal) {
	furthest := d.Stage
	for _, stay := range d.Stays {
		furthest = max(furthest, stay.Stage)
	}
	switch {
	case furthest < 0:
		f.NoHistory++
		return
	case d.Stage == Won:
		furthest = Position(len(f.Stages) - 1)
		f.Stages[furthest].Advanced++
	case d.Stage == Lost:
		f.Stages[furthest].Lost++
	default:
		f.Stages[furthest].Open++
	}
	for p := range furthest + 1 {
		s := &f.Stages[p]
		s.Reached++
		if p < furthest {
			s.Advanced++
		}
		if p == d.Stage {
			continue
		}
		if total, visited, known := d.timeIn(p); !visited {
			s.Skipped++
		} else if known {
			s.Durations = append(s.Durations, total)
		}
	}
}

// importDelay is how long after its creation the history of a deal must begin for the deal to count as imported.
const importDelay = 3600

// timeIn adds up the stays in a stage. The time is unknown for the stage that a deal was imported in, because that stay
// is measured only from the import.
func (d Deal) timeIn(p Position) (total float64, visited, known bool) {
	firstEnd := math.Inf(1)
	for _, s := range d.Stays {
		firstEnd = min(firstEnd, s.End)
	}
	known = true
	for _, s := range d.Stays {
		if s.Stage == p {
			total, visited = total+s.Duration, true
			known = known && !s.Untimed && (s.End > firstEnd || s.End-s.Duration < d.Created+importDelay)
		}
	}
	return total, visited, known
}
