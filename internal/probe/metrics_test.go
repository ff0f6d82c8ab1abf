package probe

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

func TestGauge_TheWorstNodeOfALocationCounts(t *testing.T) {
	inFleet(t, func(t *testing.T, f fleet) {
		p := f[lagos]
		p.known.Directory = Directory{Nodes: map[uint32]Peer{0: {Location: "Paris"}, 1: {Location: "Paris"}, 2: {Location: "Paris"}}}
		for want, losses := range map[float64][]float64{0.3: {0.3, 0.1, 0}, 0.2: {1, 0.2, 1}, 1: {1, 1, 1}} {
			p.known.Links = nil
			for i, loss := range losses {
				at := p.cfg.Now().Add(time.Duration(i-3) * time.Second)
				l := wan.Link{ToNode: uint32(i), Source: wan.TCP, Probed: at, Measured: at}
				l.Samples, l.Loss = 1, loss
				p.known.Links = append(p.known.Links, l)
			}
			p.gauge()
			loss, age := testutil.ToFloat64(p.metrics.loss), testutil.ToFloat64(p.metrics.age)
			if loss != want || age != 3 {
				t.Errorf("of %v: loss %v and age %v, want %v and 3", losses, loss, age, want)
			}
		}
	})
}
