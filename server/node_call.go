package server

import (
	"context"
	"io"

	"golang.org/x/sync/semaphore"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/peer"
)

// A masterCaller opens a replica's streams for [app.Forwarded] calls. They hold passwords, so they bypass relays.
type masterCaller struct {
	node *Node
	slot *semaphore.Weighted // a master ends the oldest stream of a node that opens several
}

func newMasterCaller(n *Node) masterCaller { return masterCaller{n, semaphore.NewWeighted(1)} }

// call implements app.Config.CallMaster.
func (m masterCaller) call(ctx context.Context, exchange func(io.ReadWriter) error) error {
	n := m.node
	upstream := n.upstreamAddr()
	if upstream == "" {
		return app.ErrNeedsHeadOffice
	}
	if err := m.slot.Acquire(ctx, 1); err != nil {
		return err
	}
	defer m.slot.Release(1)
	clientTLS := auth.ClientTLS(n.cert, n.ca, n.env.Now, auth.ExpectMaster, auth.ALPNCall)
	for _, addr := range append([]string{upstream}, n.otherMasterAddrs(ctx)...) {
		started := false
		err := peer.Exchange(ctx, n.env.Dial, addr, clientTLS, func(s *peer.Stream) error {
			started = true
			return exchange(s)
		})
		if started {
			return err
		}
		n.log().Debug("failed to forward a request", "address", addr, "error", err)
	}
	return app.ErrNeedsHeadOffice
}
