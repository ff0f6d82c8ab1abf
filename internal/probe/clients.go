package probe

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// beaconWindow is how many round trips of the browsers at a location are summed up.
const beaconWindow = 200

func durations(millis []float64) (out []time.Duration, err error) {
	if len(millis) > wan.Echoes || slices.ContainsFunc(millis, func(ms float64) bool { return !(ms > 0 && ms <= 60_000) }) {
		return nil, &crm.Error{Code: crm.CodeInvalid, Item: "rtt_ms", Message: fmt.Sprintf("want at most %d round trips in milliseconds, above 0 and up to 60000", wan.Echoes)}
	}
	for _, ms := range millis {
		out = append(out, time.Duration(ms*float64(time.Millisecond)))
	}
	return out, nil
}

// Beacon takes up to [Echoes] round trips, in milliseconds, that a browser has measured to this node. Its location is
// that of the site which it names, if the cluster has that, else that of its IP address, else this node's. Who it was
// is not kept.
func (p *Prober) Beacon(ctx context.Context, site, address string, millis []float64) error {
	rtts, err := durations(millis)
	if err != nil || len(rtts) == 0 {
		return err
	}
	dir, err := p.directory(ctx)
	if err != nil {
		return err
	}
	from := cmp.Or(dir.Sites[site], p.demand.locate("", address), dir.Nodes[p.cfg.Node].Location)
	p.observe(from, wan.Browser, rtts)
	p.change(func(s *state) {
		window := append(p.beacons[from], rtts...)
		p.beacons[from] = window[max(0, len(window)-beaconWindow):]
		on, now := line{from, p.cfg.Node, wan.Browser}, p.cfg.Now()
		before := s.find(on)
		first := before == nil || before.Probed.Before(now.Truncate(time.Hour))
		if l := s.note(on, len(p.beacons[from]), p.beacons[from], now); first { // of the hour: browsers must not push probes out of the history
			s.remember(p.cfg.Node, *l)
		}
	})
	return nil
}

// Record takes what an admin has measured from a location to nodes, all or nothing. The error is of code invalid for
// what cannot have been measured, and not_found at a replica.
func (p *Prober) Record(ctx context.Context, from string, trains []wan.Train) error {
	const op = "record round trips"
	dir, err := p.atMaster(ctx, op)
	if err != nil {
		return err
	}
	if !wan.ValidLocation(from) {
		return &crm.Error{Code: crm.CodeInvalid, Op: op, Item: "from", Message: fmt.Sprintf("want the name of a site or city, of at most %d bytes", wan.MaxLocation)}
	}
	rtts := map[uint32][]time.Duration{}
	for _, t := range trains {
		if _, ok := dir.Nodes[t.Node]; !ok {
			return &crm.Error{Code: crm.CodeInvalid, Op: op, Item: "node", Message: fmt.Sprintf("there is no node %d; `tradepost node list` shows them", t.Node)}
		}
		if rtts[t.Node], err = durations(t.Millis); err != nil {
			return err
		}
	}
	p.change(func(s *state) {
		for _, node := range slices.Sorted(maps.Keys(rtts)) {
			s.remember(p.cfg.Node, *s.note(line{from, node, wan.HTTP}, wan.Echoes, rtts[node], p.cfg.Now()))
		}
	})
	return p.publish(ctx)
}
