package businesshours

import (
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"
)

// A Zone lists a time zone's UTC offsets in chronological order. Each applies until the next one, and the
// last applies indefinitely.
type Zone []Transition

// A Transition is a change of the UTC offset. The first one in a Zone has a zero At.
type Transition struct {
	At     time.Time // in whole minutes
	Offset time.Duration
}

// maxTransitions limits the size of a Zone. It is enough for a century of daylight saving time changes.
const maxTransitions = 200

// ZoneOf returns the transitions of l between from and to. It depends on the system's time zone database,
// so store the result in a record and never call it during a decision.
func ZoneOf(l *time.Location, from, to time.Time) Zone {
	offset := func(t time.Time) time.Duration {
		_, seconds := t.In(l).Zone()
		return time.Duration(seconds) * time.Second
	}
	at := from.UTC().Truncate(time.Minute)
	z := Zone{{Offset: offset(at)}}
	for next := at.Add(day); next.Before(to) && len(z) < maxTransitions; at, next = next, next.Add(day) {
		prevOffset := z[len(z)-1].Offset
		if offset(next) == prevOffset {
			continue
		}
		minutes := sort.Search(int(day/time.Minute), func(m int) bool { return offset(at.Add(time.Duration(m)*time.Minute)) != prevOffset })
		z = append(z, Transition{at.Add(time.Duration(minutes) * time.Minute), offset(next)})
	}
	return z
}

const (
	transitionLayout = "2006-01-02T15:04Z"
	offsetLayout     = "-07:00"
)

// String returns the format that ParseZone accepts: "+01:00 2026-03-29T01:00Z+02:00 …".
func (z Zone) String() string {
	var parts []string
	for i, tr := range z {
		s := time.Unix(0, 0).In(time.FixedZone("", int(tr.Offset/time.Second))).Format(offsetLayout)
		if i > 0 {
			s = tr.At.UTC().Format(transitionLayout) + s
		}
		parts = append(parts, s)
	}
	return strings.Join(parts, " ")
}

// ParseZone parses the output of String. An empty string means UTC.
func ParseZone(s string) (Zone, error) {
	z := Zone{{}}
	parts := strings.Fields(s)
	if len(parts) > maxTransitions {
		return nil, fmt.Errorf("%d time zone transitions; the maximum is %d", len(parts), maxTransitions)
	}
	for i, p := range parts {
		var tr Transition
		if i > 0 {
			at, err := time.Parse(transitionLayout, p[:max(0, len(p)-len(offsetLayout))])
			if err != nil || !at.After(z[len(z)-1].At) {
				return nil, fmt.Errorf("invalid transition %q: it must be later than the previous one and have the format 2026-03-29T01:00Z+02:00", p)
			}
			tr.At, p = at, p[len(p)-len(offsetLayout):]
		}
		t, err := time.Parse(offsetLayout, p)
		if err != nil {
			return nil, fmt.Errorf("invalid UTC offset %q: use the format +02:00", p)
		}
		_, seconds := t.Zone()
		if tr.Offset = time.Duration(seconds) * time.Second; i == 0 {
			z[0] = tr
		} else {
			z = append(z, tr)
		}
	}
	return z, nil
}

// indexAt returns the index of the transition in effect at t.
func (z Zone) indexAt(t time.Time) int {
	i, found := slices.BinarySearchFunc(z[1:], t, func(tr Transition, t time.Time) int { return tr.At.Compare(t) })
	if found {
		return i + 1
	}
	return i
}

// wallClock returns the wall-clock time at t, represented as a UTC time.
func (z Zone) wallClock(t time.Time) time.Time { return t.UTC().Add(z[z.indexAt(t)].Offset) }

// Date returns the date at t, as midnight in UTC.
func (z Zone) Date(t time.Time) time.Time { return z.wallClock(t).Truncate(day) }

// AddDays returns the same wall-clock time as t, the given number of days later.
func (z Zone) AddDays(t time.Time, days int) time.Time {
	return z.firstInstant(z.wallClock(t).AddDate(0, 0, days))
}

// firstInstant returns the earliest instant at which the wall clock reads wall or later. A time skipped in
// spring maps to the transition, and a time repeated in autumn maps to its first occurrence.
func (z Zone) firstInstant(wall time.Time) time.Time {
	const maxOffsetDiff = 26 * time.Hour // largest difference between two time zones
	for i := z.indexAt(wall.Add(-maxOffsetDiff)); ; i++ {
		t := wall.Add(-z[i].Offset)
		if i > 0 && t.Before(z[i].At) {
			t = z[i].At
		}
		if i+1 == len(z) || t.Before(z[i+1].At) {
			return t
		}
	}
}
