package crashloop

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// Work is a suspect after maxStalls crashes with no progress between them, or after maxCrashes in any case.
	maxStalls  = 2
	maxCrashes = 20
	// quietPeriod is how long after a crash or a suspension work must still be running for its crashes to be forgotten.
	quietPeriod = time.Hour
	// A suspension doubles each time, up to 128 hours.
	firstSuspension = time.Hour
	// A trial doubles with each crash, so that it eventually covers work that takes long to crash.
	firstTrial   = 30 * time.Second
	maxDoublings = 7
	// A whole group is suspended if maxSuspended of its members have failed a trial within groupPeriod.
	maxSuspended = 3
	groupPeriod  = 24 * time.Hour
	// maxHistory is the number of crashed runs that are kept.
	maxHistory = 300
)

// A run is one execution of some work. Times are in Unix milliseconds.
type run struct {
	key, version, group uint64
	active              int64 // when it started or last made progress
	crashed             int64 // when the node restarted; 0 while it runs
	advanced            bool  // the work has made progress since its previous crash
	onTrial             bool
}

const (
	runFormat = "%x %x %x %x %x %t %t\n"
	runBytes  = 97 // the longest encoding
)

func (r run) String() string {
	return fmt.Sprintf(runFormat, r.key, r.version, r.group, r.active, r.crashed, r.advanced, r.onTrial)
}

// A history lists crashed runs, oldest first.
type history []run

// parseHistory skips lines that are blank or that a power cut has damaged.
func parseHistory(text string) (h history) {
	for line := range strings.Lines(text) {
		var r run
		if _, err := fmt.Sscanf(line, runFormat, &r.key, &r.version, &r.group, &r.active, &r.crashed, &r.advanced, &r.onTrial); err == nil {
			h = append(h, r)
		}
	}
	return h
}

func (h history) String() string {
	var text strings.Builder
	for _, r := range h {
		text.WriteString(r.String())
	}
	return text.String()
}

// union returns the latest runs of both histories. It is commutative and idempotent, so the masters converge.
func union(a, b history) history {
	h := slices.Concat(a, b)
	slices.SortFunc(h, func(x, y run) int {
		return cmp.Or(cmp.Compare(x.crashed, y.crashed), strings.Compare(x.String(), y.String()))
	})
	h = slices.Compact(h)
	return h[max(0, len(h)-maxHistory):]
}

// A series summarizes the crashes of some work since its last quiet period.
type series struct {
	last                          run
	crashes, stalls, failedTrials int
}

func (h history) series(key uint64, now int64) (s series) {
	for _, r := range h {
		if r.key != key {
			continue
		}
		if s.endedBefore(r.active) {
			s = series{}
		}
		if r.advanced {
			s.stalls = 0
		}
		if r.onTrial {
			s.failedTrials++
		}
		s.last, s.crashes, s.stalls = r, s.crashes+1, s.stalls+1
	}
	if s.endedBefore(now) {
		return series{}
	}
	return s
}

// groupSeries returns the latest failed trials in a group, or an empty series if they do not suspend it.
func (h history) groupSeries(group uint64, now int64) series {
	s, members := series{failedTrials: 1}, map[uint64]bool{}
	for _, r := range h {
		if r.group == group && r.onTrial && now-r.crashed < groupPeriod.Milliseconds() {
			s.last, s.crashes, members[r.key] = r, s.crashes+1, true
		}
	}
	if len(members) < maxSuspended {
		return series{}
	}
	return s
}

func (s series) suspends(now time.Time) bool { return s.last.onTrial && now.Before(s.suspendedUntil()) }

func (s series) endedBefore(t int64) bool {
	return time.UnixMilli(t).After(s.suspendedUntil().Add(quietPeriod))
}

// suspendedUntil returns the time of the last crash, plus the suspension if it was during a trial.
func (s series) suspendedUntil() time.Time {
	crashed := time.UnixMilli(s.last.crashed).UTC()
	if !s.last.onTrial {
		return crashed
	}
	return crashed.Add(firstSuspension << min(s.failedTrials-1, maxDoublings))
}

// trial returns how long the work must be the only suspect that starts, or 0 if it is no suspect.
func (s series) trial(advanced bool) time.Duration {
	excess := s.crashes - maxCrashes
	if !advanced {
		excess = max(excess, s.stalls-maxStalls)
	}
	if excess < 0 {
		return 0
	}
	return firstTrial << min(excess, maxDoublings)
}
