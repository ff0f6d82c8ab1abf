package sim

import (
	"errors"
	"fmt"
	"math"
	"strings"
)

// A Tally counts the cases that the invariants examined in one history. A case is whatever an invariant makes a
// statement about, such as an edit, a read or a fact.
type Tally struct {
	Checked  map[string]int // by invariant, including the exempted cases
	Exempted map[*Exemption]int

	invariant string // the one that is being checked
}

func newTally() *Tally { return &Tally{Checked: map[string]int{}, Exempted: map[*Exemption]int{}} }

// countCase counts one case of the current invariant. Only Violations counts: the incremental checks examine
// the same cases earlier.
func (h *History) countCase() {
	if t := h.Tally; t != nil {
		t.Checked[t.invariant]++
	}
}

// unless returns the violation, which may be nil, unless there is an exemption. It then counts the exemption.
func (h *History) unless(x *Exemption, violation error) error {
	if x == nil || violation == nil {
		return violation
	}
	h.countExempted(x)
	return nil
}

func (h *History) countExempted(x *Exemption) {
	if h.Tally != nil {
		h.Tally.Exempted[x]++
	}
}

// when returns x if the condition holds, and otherwise nil.
func (x *Exemption) when(condition bool) *Exemption {
	if condition {
		return x
	}
	return nil
}

// Tallies holds one Tally for each seed of a sweep.
type Tallies []*Tally

// sum returns how many cases x exempted, and how many its invariant checked.
func (ts Tallies) sum(x *Exemption) (exempted, checked int) {
	for _, t := range ts {
		exempted += t.Exempted[x]
		checked += t.Checked[x.Invariant]
	}
	return exempted, checked
}

// capTolerance is the number of standard errors by which a share may exceed its cap.
const capTolerance = 3

// CheckCaps returns an error for each exemption whose share is above its cap by more than chance explains.
//
// One rare fault can exempt many cases, so only the seeds are independent samples. The test statistic is the
// self-normalized sum of their excesses (Efron, "Student's t-test under symmetry conditions", 1969). It is at most
// the square root of the number of seeds above the cap, so fewer than ten such seeds never fail a sweep.
func (ts Tallies) CheckCaps() error {
	var errs []error
	for _, x := range Exemptions {
		var sum, squares float64
		for _, t := range ts {
			excess := float64(t.Exempted[x]) - x.Cap/100*float64(t.Checked[x.Invariant])
			sum, squares = sum+excess, squares+excess*excess
		}
		if sum > capTolerance*math.Sqrt(squares) {
			exempted, checked := ts.sum(x)
			errs = append(errs, fmt.Errorf("%s exempts %d of %d cases of %s, above its cap of %g%%: "+
				"find the change that made it more frequent", x.Name, exempted, checked, x.Invariant, x.Cap))
		}
	}
	return errors.Join(errs...)
}

// String lists the checked and exempted cases of each invariant, and the share of each exemption.
func (ts Tallies) String() string {
	var b strings.Builder
	for _, i := range Invariants {
		var details strings.Builder
		checked, total := 0, 0
		for _, t := range ts {
			checked += t.Checked[i.Name]
		}
		for _, x := range Exemptions {
			if x.Invariant == i.Name {
				n, _ := ts.sum(x)
				total += n
				share := 100 * float64(n) / float64(max(checked, 1))
				fmt.Fprintf(&details, "    %-28s %6d %8.3f%%  cap %g%%\n", x.Name, n, share, x.Cap)
			}
		}
		fmt.Fprintf(&b, "%s: %d checked, %d exempted\n%s", i.Name, checked, total, &details)
	}
	return b.String()
}
