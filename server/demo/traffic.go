package demo

import (
	"context"
	"time"
)

// MeasureTraffic waits for d, and returns the bytes that the busiest branch exchanged with other nodes in that time,
// both ways, as its status reports them. All branches must be running, and d must be shorter than 30 days.
func (c *Cluster) MeasureTraffic(ctx context.Context, d time.Duration) (bytes int64, err error) {
	before, err := c.branchTraffic(ctx)
	if err != nil {
		return 0, err
	}
	select {
	case <-time.After(d):
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	after, err := c.branchTraffic(ctx)
	for name, total := range after {
		bytes = max(bytes, total-before[name])
	}
	return bytes, err
}

func (c *Cluster) branchTraffic(ctx context.Context) (map[string]int64, error) {
	totals := map[string]int64{}
	for _, m := range c.Branches() {
		n, err := m.Node()
		if err != nil {
			return nil, err
		}
		s, err := n.Status(ctx)
		if err != nil {
			return nil, err
		}
		for _, day := range s.Traffic {
			totals[m.Name] += day.Received + day.Sent
		}
	}
	return totals, nil
}
