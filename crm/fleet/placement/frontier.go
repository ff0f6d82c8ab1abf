package placement

import (
	"context"
	"time"
)

// Frontier returns the best plan for each number of sites, from the fewest that serve all to most: what each further
// site costs, and what it gains. Undecided are the numbers for which time ran out with neither a plan nor a proof that
// there is none. If that leaves no plan at all, the error is [ErrUndecided].
func Frontier(ctx context.Context, p *Problem, most int) (plans []*Plan, undecided []int, err error) {
	if err := p.check(); err != nil {
		return nil, nil, err
	}
	pinned, last := 0, min(most, len(p.Sites))
	for _, s := range p.Sites {
		pinned += min(1, len(s.Must))
	}
	for n := max(1, pinned); n <= last; n++ {
		if ctx.Err() != nil {
			undecided = append(undecided, n)
			continue
		}
		q := *p
		q.Count = n
		part, cancel := Portion(ctx, last-n+1)
		if plan := q.best(part); plan != nil {
			plans = append(plans, plan)
		} else if part.Err() != nil {
			undecided = append(undecided, n)
		}
		cancel()
	}
	switch {
	case len(plans) > 0:
		return plans, undecided, nil
	case len(undecided) > 0:
		return nil, undecided, ErrUndecided
	}
	if _, err := Solve(ctx, p); err != nil {
		return nil, nil, err
	}
	return nil, nil, wrong("count", "no plan has %d sites or fewer", most)
}

// Portion returns a context with the n-th part of the time that ctx has left, so that one hard problem of n does not
// take the time of all.
func Portion(ctx context.Context, n int) (context.Context, context.CancelFunc) {
	if end, ok := ctx.Deadline(); ok {
		return context.WithTimeout(ctx, time.Until(end)/time.Duration(n))
	}
	return context.WithCancel(ctx)
}
