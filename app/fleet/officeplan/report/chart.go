package report

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/tradepost-crm/tradepost/app/fleet/officeplan"
)

// A chart holds the shapes of the frontier: the mean round-trip time by hosting cost.
type chart struct {
	Width, Height            float64
	Left, Right, Top, Bottom float64 // of the plot area
	XTicks, YTicks           []label
	Curve, Markers           []marker
	Labels                   []label
}

func drawChart(p *officeplan.Plan) chart {
	c := chart{Width: 420, Height: 310, Left: 50, Right: 400, Top: 18, Bottom: 266}
	var maxCost, maxMillis float64
	for _, f := range p.Frontier {
		maxCost, maxMillis = max(maxCost, f.Hosting), max(maxMillis, f.MeanMillis)
	}
	costs, millis := ticks(maxCost), ticks(maxMillis)
	at := func(cost, ms float64) point {
		return point{c.Left + (c.Right-c.Left)*cost/slices.Max(costs), c.Bottom - (c.Bottom-c.Top)*ms/slices.Max(millis)}
	}
	for _, cost := range costs {
		c.XTicks = append(c.XTicks, label{at(cost, 0), officeplan.FormatAmount(cost)})
	}
	for _, ms := range millis {
		c.YTicks = append(c.YTicks, label{at(0, ms), officeplan.FormatAmount(ms)})
	}
	labels := labeler{bounds: box{point{(c.Left + c.Width) / 2, c.Bottom / 2}, c.Width - c.Left, c.Bottom}}
	for _, f := range p.Frontier {
		m := marker{at(f.Hosting, f.MeanMillis), 3.5, "point", strconv.Itoa(len(f.Nodes))}
		if len(f.Nodes) == len(p.Nodes) {
			m.Radius, m.Class = 6.5, "chosen"
		}
		c.Markers = append(c.Markers, m)
		labels.reserve(m.point, m.Radius)
	}
	// The chosen point gets its label first, and is drawn last.
	bySize := slices.SortedStableFunc(slices.Values(c.Markers), func(a, b marker) int { return cmp.Compare(b.Radius, a.Radius) })
	for _, m := range bySize {
		labels.place(m.Title, m.point, m.Radius-2, []point{{0.7, -1.2}, {0, -1.3}, {-1, 1.2}}) // the curve falls to the right
	}
	c.Curve, c.Markers = c.Markers, append(bySize[1:], bySize[0])
	c.Labels = labels.labels
	return c
}

// ticks returns up to seven round, whole numbers from 0 to at least limit.
func ticks(limit float64) []float64 {
	step := math.Pow(10, math.Floor(math.Log10(max(1, limit/6))))
	for _, factor := range []float64{1, 2, 5, 10} {
		if 6*step*factor >= limit {
			step *= factor
			break
		}
	}
	out := []float64{0, step}
	for last := step; last < limit; last += step {
		out = append(out, last+step)
	}
	return out
}
