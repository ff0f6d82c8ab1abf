package crm

import (
	"sort"
	"time"
)

// A UTCOffset is the offset of a local time, in minutes east of UTC. Decisions use it instead of a time
// zone, because nodes may have different time zone databases.
type UTCOffset int16

// maxUTCOffset bounds a UTCOffset in both directions.
const maxUTCOffset = 24 * 60

// UTCOffsetOf returns the offset of t's location at t.
func UTCOffsetOf(t time.Time) UTCOffset {
	_, seconds := t.Zone()
	return UTCOffset(seconds / 60)
}

// Date returns the local date at the instant t.
func (o UTCOffset) Date(t time.Time) Value {
	return DateValue(t.UTC().Add(time.Duration(o) * time.Minute))
}

// StartOfDay returns the first instant of a Date in zone. Unlike [time.Date], it is also right where a
// clock change skips or repeats midnight, as in Santiago and Havana. A date that the zone skipped starts
// together with the next one.
func StartOfDay(date Value, zone *time.Location) time.Time {
	const day = 24 * 60 * 60
	midnight := date.Int() * day
	offset := func(unix int64) int64 {
		_, seconds := time.Unix(unix, 0).In(zone).Zone()
		return int64(seconds)
	}
	// No zone changes its offset twice within two days.
	before, after := offset(midnight-day), offset(midnight+day)
	start := midnight - before
	if before != after {
		change := midnight - day + int64(sort.Search(2*day, func(i int) bool { return offset(midnight-day+int64(i)) != before }))
		if start >= change {
			start = max(change, midnight-after)
		}
	}
	return time.Unix(start, 0).In(zone)
}
