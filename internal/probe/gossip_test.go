package probe

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/gossip"
	"github.com/tradepost-crm/tradepost/internal/simnet"
)

func TestTable_TwoBranchesAreEstimatedUntilTheyAreMeasured(t *testing.T) {
	withFleet(t, func(t *testing.T, f fleet) {
		network := simnet.New(simnet.Config{Matrix: wan.Uniform(100*time.Millisecond, "Paris", "Sydney", "Lagos")})
		defer network.Close()
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		for _, node := range []uint32{paris, sydney, lagos} {
			host := network.Host(testDirectory.Nodes[node].Location, fmt.Sprint("n", node))
			packets, err := host.ListenPacket("2")
			must(t, err)
			lis, err := host.Listen("2")
			must(t, err)
			g, err := gossip.Open(gossip.Config{
				Meta:      gossip.Meta{Node: node, Role: "replica", Site: "site"},
				Key:       make([]byte, gossip.KeySize),
				Label:     "test",
				Logger:    f[node].cfg.Logger,
				Transport: gossip.NewPacketTransport(packets, lis, host.Dial, fmt.Sprintf("n%d:2", node)),
				Seeds:     func(context.Context) []string { return []string{"n1:2"} },
			})
			must(t, err)
			f[node].cfg.Gossip = g
			running.Go(func() { _ = g.Run(ctx) })
		}
		<-time.After(15 * time.Minute)
		for _, step := range []struct {
			prober uint32
			want   wan.Source
		}{{paris, wan.Estimated}, {lagos, wan.UDP}} {
			f.probe(t, step.prober)
			table, err := f[paris].Table().Subset("Sydney", "Lagos")
			must(t, err)
			if c := table.Cells; len(c) != 2 || c[0].Source != step.want || c[0].Millis < 70 || c[0].Millis > 130 {
				t.Errorf("after node %d has probed: %+v, want about 100 ms, %s", step.prober, c, step.want)
			}
		}
	})
}
