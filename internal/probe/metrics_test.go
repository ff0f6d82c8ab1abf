package probe

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/tradepost-crm/tradepost/fleet/wan"
)

func TestGauge_UsesWorstNodePerLocation(t *testing.T) {
	withFleet(t, func(t *testing.T, f fleet) {
		p := f[lagos]
		p.state.Directory = Directory{Nodes: map[uint32]Peer{0: {Location: "Paris"}, 1: {Location: "Paris"}, 2: {Location: "Paris"}}}
		for want, losses := range map[float64][]float64{0.3: {0.3, 0.1, 0}, 0.2: {1, 0.2, 1}, 1: {1, 1, 1}} {
			p.state.Links = nil
			for i, loss := range losses {
				at := p.cfg.Now().Add(time.Duration(i-3) * time.Second)
				l := wan.Link{ToNode: uint32(i), Source: wan.TCP, Probed: at, Measured: at}
				l.Samples, l.Loss = 1, loss
				p.state.Links = append(p.state.Links, l)
			}
			p.updateGauges()
			loss, age := testutil.ToFloat64(p.metrics.loss), testutil.ToFloat64(p.metrics.age)
			if loss != want || age != 3 {
				t.Errorf("losses %v: got loss %v and age %v, want %v and 3", losses, loss, age, want)
			}
		}
	})
}
