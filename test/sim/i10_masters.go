package sim

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// mastersEqual checks I10: masters that have applied the log up to the same index have the same state
// hash, and their result for every entry matches the model's.
func mastersEqual(h *History) error {
	type logPosition struct{ timeline, index uint64 }
	first := map[logPosition]StateHash{}
	for _, m := range h.StateHashes {
		pos := logPosition{m.Timeline, m.Index}
		f, ok := first[pos]
		if !ok {
			first[pos] = m
			continue
		}
		if f.Sum != m.Sum {
			return fmt.Errorf("after entry %d master %d has %x and master %d has %x", m.Index, f.Master, f.Sum[:4], m.Master, m.Sum[:4])
		}
	}
	return checkEach(h, h.ApplyResults, ApplyResult.checkAgainstModel)
}

func mastersEqualLast(h *History) error {
	if err := checkLast(h.ApplyResults, ApplyResult.checkAgainstModel); err != nil {
		return err
	}
	return checkLast(h.StateHashes, func(m StateHash) error {
		for _, f := range h.StateHashes {
			if f.Timeline == m.Timeline && f.Index == m.Index && f.Sum != m.Sum {
				return fmt.Errorf("after entry %d master %d has %x and master %d has %x", m.Index, f.Master, f.Sum[:4], m.Master, m.Sum[:4])
			}
		}
		return nil
	})
}

func (a ApplyResult) checkAgainstModel() error {
	same := func(x, y PushResult) bool {
		return x.Duplicate == y.Duplicate && x.Gap == y.Gap && x.Fork == y.Fork && x.Fenced == y.Fenced && sameOutcome(x, y)
	}
	if a.GotCode != a.WantCode || !slices.EqualFunc(a.Got, a.Want, same) {
		return fmt.Errorf("entry %d: master %d returned %v%s and the model %v%s", a.Index, a.Master, a.Got, a.GotCode, a.Want, a.WantCode)
	}
	return nil
}

// sameOutcome compares outcomes. It ignores the revision of an accepted duplicate, which the masters do
// not store.
func sameOutcome(x, y PushResult) bool {
	a, b := x.Outcome, y.Outcome
	if x.Duplicate && a.Kind == crm.Accepted {
		a.Rev, b.Rev = 0, 0
	}
	return a == b
}
