package anomaly

import (
	"slices"
)

// Parameters of an actor's baseline.
const (
	historyHours        = 28 * 24
	minActiveHours      = 40 // active hours needed before there is a baseline
	outlierDeviations   = 8  // distance of the threshold above the median, in estimated standard deviations
	minThresholdDivisor = 20 // the threshold is at least the quota divided by this
	unfamiliarDivisor   = 10 // at a new time or from a new network, the threshold is at most the quota divided by this
	maxKnownNetworks    = 32
	madScale            = 1.4826 // converts a median absolute deviation to the standard deviation of a normal distribution
)

// An hourCount is the number of records viewed in one clock hour.
type hourCount struct {
	hour int64 // hours since the Unix epoch
	n    int
}

// anomalyThreshold returns the hourly record count above which an actor with this history is anomalous, or
// 0 if the history is too short. It uses the median and the median absolute deviation, which are robust to
// a few outliers.
func anomalyThreshold(hours []hourCount, quota int) int {
	if len(hours) < minActiveHours {
		return 0
	}
	counts := make([]int, len(hours))
	for i, h := range hours {
		counts[i] = h.n
	}
	medianCount := median(counts)
	for i := range counts {
		counts[i] = max(counts[i]-medianCount, medianCount-counts[i])
	}
	spread := max(madScale*float64(median(counts)), float64(medianCount)/8, 10)
	return max(medianCount+int(outlierDeviations*spread), quota/minThresholdDivisor)
}

func median(n []int) int {
	slices.Sort(n)
	return n[len(n)/2]
}

// isUnusualHour reports whether the history shows no activity at this hour of the day or an adjacent hour.
// It returns false if the history is too short.
func isUnusualHour(hours []hourCount, hour int64) bool {
	return len(hours) >= minActiveHours && !slices.ContainsFunc(hours, func(h hourCount) bool {
		hourDiff := (h.hour - hour) % 24
		return hourDiff == 0 || hourDiff == -1 || hourDiff == -23
	})
}
