package probe

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// maxBrowserRTTs is how many recent browser RTT samples are summarized per location.
const maxBrowserRTTs = 200

func parseRTTs(millis []float64) (out []time.Duration, err error) {
	if len(millis) > wan.EchoesPerProbe || slices.ContainsFunc(millis, func(ms float64) bool { return !(ms > 0 && ms <= 60_000) }) {
		message := fmt.Sprintf("must have at most %d round-trip times, each greater than 0 and at most 60000 ms",
			wan.EchoesPerProbe)
		return nil, &crm.Error{Code: crm.CodeInvalid, Item: "rtt_ms", Message: message}
	}
	for _, ms := range millis {
		out = append(out, time.Duration(ms*float64(time.Millisecond)))
	}
	return out, nil
}

// RecordBrowserRTTs records up to [wan.EchoesPerProbe] round-trip times, in milliseconds, that a browser measured
// to this node. The browser's location is taken from the named site if it exists, otherwise from its IP
// address, otherwise from this node. The user's identity is not stored.
func (p *Prober) RecordBrowserRTTs(ctx context.Context, site, address string, millis []float64) error {
	rtts, err := parseRTTs(millis)
	if err != nil || len(rtts) == 0 {
		return err
	}
	dir, err := p.reloadDirectory(ctx)
	if err != nil {
		return err
	}
	from := cmp.Or(dir.Sites[site], p.demand.locate("", address), dir.Nodes[p.cfg.Node].Location)
	p.observeRTTs(from, wan.Browser, rtts)
	p.updateState(func(s *state) {
		window := append(p.browserRTTs[from], rtts...)
		p.browserRTTs[from] = window[max(0, len(window)-maxBrowserRTTs):]
		key, now := linkKey{from, p.cfg.Node, wan.Browser}, p.cfg.Now()
		previous := s.findLink(key)
		firstThisHour := previous == nil || previous.Probed.Before(now.Truncate(time.Hour))
		l := s.recordProbe(key, len(p.browserRTTs[from]), p.browserRTTs[from], now)
		if firstThisHour { // once per hour, so that browser samples do not evict probes from the history
			s.addHistory(p.cfg.Node, *l)
		}
	})
	return nil
}

// RecordAdminRTTs atomically stores round-trip times that an admin measured from a location to some nodes.
// The error has code invalid for impossible measurements, and not_found on a replica.
func (p *Prober) RecordAdminRTTs(ctx context.Context, from string, measurements []wan.Train) error {
	const op = "record round trips"
	dir, err := p.requireMaster(ctx, op)
	if err != nil {
		return err
	}
	if !wan.ValidLocation(from) {
		message := fmt.Sprintf("must be a site or city name of at most %d bytes", wan.MaxLocationLength)
		return &crm.Error{Code: crm.CodeInvalid, Op: op, Item: "from", Message: message}
	}
	rtts := map[uint32][]time.Duration{}
	for _, t := range measurements {
		if _, ok := dir.Nodes[t.Node]; !ok {
			message := fmt.Sprintf("node %d not found; run `tradepost node list` to list the nodes", t.Node)
			return &crm.Error{Code: crm.CodeInvalid, Op: op, Item: "node", Message: message}
		}
		if rtts[t.Node], err = parseRTTs(t.Millis); err != nil {
			return err
		}
	}
	p.updateState(func(s *state) {
		for _, node := range slices.Sorted(maps.Keys(rtts)) {
			s.addHistory(p.cfg.Node, *s.recordProbe(linkKey{from, node, wan.HTTP}, wan.EchoesPerProbe, rtts[node], p.cfg.Now()))
		}
	})
	return p.publish(ctx)
}
