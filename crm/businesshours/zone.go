package businesshours

import (
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"
)

// A Zone is how far clocks on the wall are ahead of UTC, and when that changes: each
// change counts until the next one, the last one for good.
type Zone []Change

// A Change of the clocks. The first one of a Zone has no At.
type Change struct {
	At     time.Time // in whole minutes
	Offset time.Duration
}

// maxChanges is how many changes a Zone has at most: a century of summers.
const maxChanges = 200

// ZoneOf returns what the location does from one moment to another. It asks what the
// machine knows of time zones, so its result belongs into a record, not into a decision.
func ZoneOf(l *time.Location, from, to time.Time) Zone {
	offset := func(t time.Time) time.Duration {
		_, seconds := t.In(l).Zone()
		return time.Duration(seconds) * time.Second
	}
	at := from.UTC().Truncate(time.Minute)
	z := Zone{{Offset: offset(at)}}
	for next := at.Add(day); next.Before(to) && len(z) < maxChanges; at, next = next, next.Add(day) {
		was := z[len(z)-1].Offset
		if offset(next) == was {
			continue
		}
		minutes := sort.Search(int(day/time.Minute), func(m int) bool { return offset(at.Add(time.Duration(m)*time.Minute)) != was })
		z = append(z, Change{at.Add(time.Duration(minutes) * time.Minute), offset(next)})
	}
	return z
}

const (
	changeLayout = "2006-01-02T15:04Z"
	offsetLayout = "-07:00"
)

// String returns the text that ParseZone reads: "+01:00 2026-03-29T01:00Z+02:00 …".
func (z Zone) String() string {
	var parts []string
	for i, c := range z {
		s := time.Unix(0, 0).In(time.FixedZone("", int(c.Offset/time.Second))).Format(offsetLayout)
		if i > 0 {
			s = c.At.UTC().Format(changeLayout) + s
		}
		parts = append(parts, s)
	}
	return strings.Join(parts, " ")
}

// ParseZone reads what String writes. An empty text is UTC.
func ParseZone(s string) (Zone, error) {
	z := Zone{{}}
	parts := strings.Fields(s)
	if len(parts) > maxChanges {
		return nil, fmt.Errorf("%d changes of the clocks; at most %d are kept", len(parts), maxChanges)
	}
	for i, p := range parts {
		var c Change
		if i > 0 {
			at, err := time.Parse(changeLayout, p[:max(0, len(p)-len(offsetLayout))])
			if err != nil || !at.After(z[len(z)-1].At) {
				return nil, fmt.Errorf("%q is no change of the clocks after the one before, such as 2026-03-29T01:00Z+02:00", p)
			}
			c.At, p = at, p[len(p)-len(offsetLayout):]
		}
		t, err := time.Parse(offsetLayout, p)
		if err != nil {
			return nil, fmt.Errorf("%q is no offset from UTC such as +02:00", p)
		}
		_, seconds := t.Zone()
		if c.Offset = time.Duration(seconds) * time.Second; i == 0 {
			z[0] = c
		} else {
			z = append(z, c)
		}
	}
	return z, nil
}

// change returns which change counts at t.
func (z Zone) change(t time.Time) int {
	i, found := slices.BinarySearchFunc(z[1:], t, func(c Change, t time.Time) int { return c.At.Compare(t) })
	if found {
		return i + 1
	}
	return i
}

// wall returns what the clocks show at t, as a time in UTC.
func (z Zone) wall(t time.Time) time.Time { return t.UTC().Add(z[z.change(t)].Offset) }

// Later returns the moment some days after t at which the clocks show the same time.
func (z Zone) Later(t time.Time, days int) time.Time { return z.first(z.wall(t).AddDate(0, 0, days)) }

// first returns the first moment at which the clocks show wall or later: an hour that
// is left out in spring begins when it is left out, one that comes twice in autumn begins
// the first time.
func (z Zone) first(wall time.Time) time.Time {
	const most = 26 * time.Hour // between clocks on Earth
	for i := z.change(wall.Add(-most)); ; i++ {
		t := wall.Add(-z[i].Offset)
		if i > 0 && t.Before(z[i].At) {
			t = z[i].At
		}
		if i+1 == len(z) || t.Before(z[i+1].At) {
			return t
		}
	}
}
