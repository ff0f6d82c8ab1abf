package server

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/lostdata"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/store"
)

// The auth.ALPNOffer protocol: the client sends an offerHeader. The server responds with one byte, offerWanted or
// offerStored. After offerWanted, the client sends the encoded copies, and the server responds with offerStored.

type offerHeader struct {
	Sum      [sha256.Size]byte // of the encoded copies
	Size     uint32            // in bytes
	Timeline uint64            // the client's, or 0 if it has more copies, so that the offer cannot finish its recovery
}

const (
	offerStored byte = iota
	offerWanted
)

const (
	// offerInterval is how often a replica checks its copies. While they stay the same, the time between its offers
	// doubles up to maxOfferInterval.
	maxOfferInterval = 7 * time.Minute
	offerInterval    = 15 * time.Second
	// offerLifetime is how long a master keeps an offer that is not repeated.
	offerLifetime = 15 * time.Minute
)

// An offerSender offers a replica's saved copies to the masters; see package lostdata.
type offerSender struct{ node *Node }

// Run repeats the offer until ctx ends, because the masters keep it only in memory.
func (o offerSender) Run(ctx context.Context) error {
	tick := time.NewTicker(offerInterval)
	defer tick.Stop()
	var offered []lostdata.Copy
	var offeredAt time.Time
	var offeredTo keySource
	var interval time.Duration
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		timeline := o.node.replica.Status().Timeline // first, so that it is not newer than the copies
		copies, err := o.node.replica.Copies()
		if err != nil {
			o.node.log().Warn("failed to read the copies of lost records; will retry", "error", err)
			continue
		}
		upstream, now := o.node.keySync.source(), o.node.env.Now()
		if len(copies)+len(offered) == 0 || upstream == (keySource{}) { // an empty offer withdraws the last one
			continue
		}
		if upstream != offeredTo || !reflect.DeepEqual(copies, offered) {
			interval = 0
		}
		if now.Sub(offeredAt).Abs() < interval {
			continue
		}
		offered, offeredAt, offeredTo = copies, now, upstream
		interval = min(max(2*interval, offerInterval), maxOfferInterval)
		fitting := lostdata.FitOffer(copies)
		if len(fitting) < len(copies) {
			timeline = 0
		}
		if err := o.send(ctx, timeline, fitting); err != nil {
			o.node.log().Debug("failed to offer the copies of lost records", "error", err)
		}
	}
}

// send offers the copies to every master. It does not use relays, which have the same copies themselves.
func (o offerSender) send(ctx context.Context, timeline uint64, copies []lostdata.Copy) error {
	n := o.node
	body, err := lostdata.Encode(copies)
	if err != nil {
		return err
	}
	header := offerHeader{sha256.Sum256(body), uint32(len(body)), timeline}
	config := auth.ClientTLS(n.cert, n.ca, n.env.Now, auth.ExpectMaster, auth.ALPNOffer)
	addrs := n.otherMasterAddrs(ctx)
	errs := make([]error, len(addrs))
	var wg sync.WaitGroup
	for i, addr := range addrs {
		wg.Go(func() {
			errs[i] = peer.Exchange(ctx, n.env.Dial, addr, config, func(c *peer.Stream) error {
				response := make([]byte, 1)
				if err := binary.Write(c, binary.BigEndian, header); err != nil {
					return err
				}
				if _, err := io.ReadFull(c, response); err != nil || response[0] != offerWanted {
					return err
				}
				if _, err := c.Write(body); err != nil {
					return err
				}
				_, err := io.ReadFull(c, response)
				return err
			})
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// An offerStore holds the last offer of each replica at a master. Offers are unverified and may contain erased
// data, so they are never written to disk.
type offerStore struct {
	now func() time.Time

	mu     sync.Mutex
	offers map[crm.NodeID]offer
}

type offer struct {
	sum        [sha256.Size]byte
	copies     []lostdata.Copy
	receivedAt time.Time
}

// serveOffer receives an offer from an authenticated member of the cluster, and finishes its recovery if nothing is left.
func (n *Node) serveOffer(ctx context.Context, c io.ReadWriter, from crm.NodeID) error {
	var header offerHeader
	if err := binary.Read(c, binary.BigEndian, &header); err != nil {
		return err
	}
	if err := n.offers.receive(c, from, header); err != nil {
		return err
	}
	if n.master != nil {
		if err := n.dataRecovery().FinishIfComplete(ctx, n.app, from, header.Timeline); err != nil {
			n.log().Debug("failed to check an offer of lost records; the branch will repeat it", "error", err)
		}
	}
	_, err := c.Write([]byte{offerStored})
	return err
}

// receive asks for the copies unless it has them, and renews the offer.
func (s *offerStore) receive(c io.ReadWriter, from crm.NodeID, header offerHeader) error {
	last := s.current()[from]
	if last.sum != header.Sum {
		if _, err := c.Write([]byte{offerWanted}); err != nil {
			return err
		}
		body, err := io.ReadAll(io.LimitReader(c, min(int64(header.Size), lostdata.MaxOffer)))
		if err != nil {
			return err
		}
		if last.copies, err = lostdata.Decode(body, lostdata.MaxOffer); err != nil {
			return fmt.Errorf("read the offer: %w", err)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.offers[from] = offer{header.Sum, last.copies, s.now()}
	return nil
}

// current drops the expired offers and returns the others.
func (s *offerStore) current() map[crm.NodeID]offer {
	s.mu.Lock()
	defer s.mu.Unlock()
	for node, o := range s.offers {
		if s.now().Sub(o.receivedAt) > offerLifetime {
			delete(s.offers, node)
		}
	}
	return maps.Clone(s.offers)
}

func (s *offerStore) copies() map[crm.NodeID][]lostdata.Copy {
	out := map[crm.NodeID][]lostdata.Copy{}
	for node, o := range s.current() {
		out[node] = o.copies
	}
	return out
}

// masterRecoveryProblem returns the problem of a master whose branches offer lost data or have not reported it, or nil.
func (n *Node) masterRecoveryProblem() (problem *api.NodeProblem) {
	_, _ = n.master.Read(context.Background(), app.Local, func(r *store.Reader) error { // a failed database is a problem of its own
		recovery := n.dataRecovery()
		offering, unreported, err := recovery.Pending(r)
		unknown, unknownErr := recovery.Unknown(r)
		problem = health.RecoveryPending(offering, unreported, unknown)
		return errors.Join(err, unknownErr)
	})
	return problem
}

// awaitsRecovery reports whether a replica has copies, and the masters have not finished their recovery.
func (n *Node) awaitsRecovery() bool {
	if !n.replica.HasCopies() {
		return false
	}
	finished := false
	_, _ = n.replica.Read(context.Background(), app.Local, func(r *store.Reader) (err error) { // as above
		finished, err = records.IsRecoveryFinished(r, n.id.Node)
		return err
	})
	return !finished
}
