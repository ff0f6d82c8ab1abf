package anomaly

import (
	"slices"
)

// What is known of an actor's past.
const (
	keptHours  = 28 * 24
	enough     = 40 // hours in which he has seen something, before anything is unusual
	farOut     = 8  // deviations from the median, each of them like one standard deviation
	notable    = 4  // no less than a quarter of the quota is unusual
	maxNets    = 32
	deviations = 1.4826 // of a normal distribution, in its median absolute deviations
)

// A past is an hour of the clock, and how many records were shown in it.
type past struct {
	hour int64 // since 1970
	n    int
}

// unusual returns how many records an hour are more than an actor with that past ever needs by far,
// judged by the median and the median absolute deviation, which a few wild hours do not move. It is 0
// if too little is known.
func unusual(hours []past, quota int) int {
	if len(hours) < enough {
		return 0
	}
	counts := make([]int, len(hours))
	for i, h := range hours {
		counts[i] = h.n
	}
	middle := median(counts)
	for i := range counts {
		counts[i] = max(counts[i]-middle, middle-counts[i])
	}
	spread := max(deviations*float64(median(counts)), float64(middle)/8, 10)
	return max(middle+int(farOut*spread), quota/notable)
}

func median(n []int) int {
	slices.Sort(n)
	return n[len(n)/2]
}

// strange reports whether the actor has never worked at that time of the day, give or take an hour.
func strange(hours []past, hour int64) bool {
	return len(hours) >= enough && !slices.ContainsFunc(hours, func(h past) bool {
		apart := (h.hour - hour) % 24
		return apart == 0 || apart == -1 || apart == -23
	})
}
