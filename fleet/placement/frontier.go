package placement

import (
	"context"
	"time"
)

// Frontier returns the best plan for each number of sites, from the smallest feasible number up to
// maxSites. This shows the cost and benefit of each additional site. undecided lists the numbers for which
// the search timed out with neither a plan nor a proof of infeasibility. If that leaves no plan at all,
// the error is [ErrUndecided].
func Frontier(ctx context.Context, p *Problem, maxSites int) (plans []*Plan, undecided []int, err error) {
	if err := p.check(); err != nil {
		return nil, nil, err
	}
	pinned, last := 0, min(maxSites, len(p.Sites))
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
		stepCtx, cancel := WithTimeShare(ctx, last-n+1)
		if plan := q.findBestPlan(stepCtx); plan != nil {
			plans = append(plans, plan)
		} else if stepCtx.Err() != nil {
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
	return nil, nil, newError("count", "no plan has %d sites or fewer", maxSites)
}

// WithTimeShare returns a context with 1/n of the time remaining in ctx, so that one hard problem out of n
// cannot use all of it.
func WithTimeShare(ctx context.Context, n int) (context.Context, context.CancelFunc) {
	if end, ok := ctx.Deadline(); ok {
		return context.WithTimeout(ctx, time.Until(end)/time.Duration(n))
	}
	return context.WithCancel(ctx)
}
