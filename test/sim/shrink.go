package sim

import (
	"regexp"
	"slices"
	"time"
)

// A ShrinkBudget limits the work that Shrink does.
type ShrinkBudget struct {
	Plays int
	Time  time.Duration
}

// DefaultShrinkBudget is the default budget for shrinking one failure.
var DefaultShrinkBudget = ShrinkBudget{Plays: 150, Time: 3 * time.Minute}

var invariantName = regexp.MustCompile(`I\d\d, |panic: `)

// failureKind classifies a failure by the violated invariant, so that two failures can be compared.
func failureKind(err error) string {
	if err == nil {
		return ""
	}
	if name := invariantName.FindString(err.Error()); name != "" {
		return name
	}
	return "other"
}

// Shrink searches for a shorter script that violates the same invariant. It drops halves of the steps,
// then quarters, and so on down to single steps, until the budget is used up (Zeller's ddmin, IEEE TSE
// 28(2), 2002). Dropping a step changes later random draws, so the result may not be minimal. play returns
// a script's failure, or nil.
func Shrink(s *Script, failure error, budget ShrinkBudget, play func(*Script) error) (*Script, error) {
	want, deadline := failureKind(failure), time.Now().Add(budget.Time)
	best := *s
	for size := max(1, len(s.Steps)/2); budget.Plays > 0; {
		improved := false
		for at := 0; at < len(best.Steps) && budget.Plays > 0 && time.Now().Before(deadline); {
			candidate := best
			candidate.Steps = slices.Delete(slices.Clone(best.Steps), at, min(at+size, len(best.Steps)))
			budget.Plays--
			if err := play(&candidate); failureKind(err) == want {
				best, failure, improved = candidate, err, true
			} else {
				at += size
			}
		}
		if size == 1 && !improved || !time.Now().Before(deadline) {
			break
		}
		size = max(1, size/2)
	}
	return &best, failure
}
