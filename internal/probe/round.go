package probe

import (
	"context"
	"maps"
	"math"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// A budget says what a round may do.
type budget struct {
	tcp, udp int // peers that get a train of echoes
	samples  int // of throughput within the period, one a peer at most
	period   time.Duration
}

// scheduled is the budget of the rounds that nobody has asked for; docs/wan.md has it in bytes.
var scheduled = budget{tcp: 3, udp: 10, samples: 3, period: day}

// atOnce is how many trains are under way together: about 20 kB/s each way. More would queue on a narrow line.
const atOnce = 8

// Probe measures the lines to all nodes that this one can reach, their throughput too if asked, passes the results
// on, and returns them. A line that is down is a result, not an error.
func (p *Prober) Probe(ctx context.Context, throughput bool) ([]wan.Link, error) {
	all := budget{tcp: math.MaxInt, udp: math.MaxInt}
	if throughput {
		all.samples = math.MaxInt
	}
	if err := p.round(ctx, all); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(p.Links(), func(l wan.Link) bool { return l.FromNode != p.cfg.Node }), nil
}

func (p *Prober) round(ctx context.Context, b budget) error {
	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	dir, err := p.directory(ctx)
	if err != nil {
		return err
	}
	var trains errgroup.Group
	trains.SetLimit(atOnce)
	for _, on := range slices.Concat(p.due(dir, wan.TCP, b.tcp), p.due(dir, wan.UDP, b.udp)) {
		trains.Go(func() error { return p.measure(ctx, on, dir.Nodes[on.to]) })
	}
	if err := trains.Wait(); err != nil {
		return err
	}
	for _, l := range p.unsampled(b) { // one by one and after the echoes, because each fills the line
		p.sample(ctx, l, dir.Nodes[l.ToNode])
	}
	if err := p.publish(ctx); err != nil {
		p.cfg.Logger.Warn("measurements of the WAN were not saved", "error", err)
	}
	return ctx.Err()
}

// reaches reports whether this node can probe another. Plain branches have no sync port, and that of a relay is for
// replicas only: those lines are measured from the other end.
func (p *Prober) reaches(dir Directory, node uint32, by wan.Source) bool {
	switch peer := dir.Nodes[node]; {
	case node == p.cfg.Node:
		return false
	case by == wan.UDP:
		return p.cfg.Gossip != nil && p.cfg.Gossip.Knows(node)
	default:
		return peer.Sync != "" && (peer.Master || !dir.Nodes[p.cfg.Node].Master)
	}
}

// due returns at most n lines, those that were not probed for longest. Among equals each node begins behind itself,
// so that not all turn to the same peer.
func (p *Prober) due(dir Directory, by wan.Source, n int) (out []line) {
	nodes := slices.Sorted(maps.Keys(dir.Nodes))
	self, _ := slices.BinarySearch(nodes, p.cfg.Node)
	for _, node := range slices.Concat(nodes[self:], nodes[:self]) {
		if p.reaches(dir, node, by) {
			out = append(out, line{to: node, source: by})
		}
	}
	probed := map[line]time.Time{}
	for _, l := range p.own() {
		probed[lineOf(l)] = l.Probed
	}
	slices.SortStableFunc(out, func(a, b line) int { return probed[a].Compare(probed[b]) })
	return out[:min(n, len(out))]
}

func (p *Prober) own() []wan.Link {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.known.Links)
}

// measure probes a line. Its only error is that of ctx, of which the line is not guilty.
func (p *Prober) measure(ctx context.Context, on line, peer Peer) error {
	var rtts []time.Duration
	var err error
	if on.source == wan.UDP {
		rtts, err = pings(ctx, func() (time.Duration, error) { return p.cfg.Gossip.Ping(on.to) })
	} else {
		err = p.call(ctx, peer.Sync, func(c net.Conn) (err error) {
			rtts, err = echoes(ctx, c)
			return err
		})
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	p.observe(peer.Location, on.source, rtts)
	p.change(func(s *state) {
		l := s.note(on, wan.Echoes, rtts, p.cfg.Now())
		if len(rtts) == 0 && err != nil {
			l.Error = err.Error()[:min(maxError, len(err.Error()))]
		}
		s.remember(p.cfg.Node, *l)
	})
	return nil
}

// unsampled returns the links whose throughput is to be sampled now.
func (p *Prober) unsampled(b budget) (out []wan.Link) {
	for _, l := range p.own() {
		if p.cfg.Now().Sub(l.Sampled) < b.period {
			b.samples--
		} else if l.Source == wan.TCP && l.Loss == 0 {
			out = append(out, l)
		}
	}
	slices.SortStableFunc(out, func(a, b wan.Link) int { return a.Sampled.Compare(b.Sampled) })
	return out[:min(len(out), max(0, b.samples))]
}

// sample measures the throughput of a link. A failure counts against the budget too: the bytes may have been sent.
func (p *Prober) sample(ctx context.Context, link wan.Link, peer Peer) {
	var rate float64
	err := p.call(ctx, peer.Sync, func(c net.Conn) (err error) {
		rate, err = download(c, time.Duration(link.Min*float64(time.Millisecond)))
		return err
	})
	if err != nil {
		p.cfg.Logger.Debug("the throughput of a line was not sampled", "peer", link.ToNode, "error", err)
	}
	p.change(func(s *state) {
		if l := s.find(lineOf(link)); l != nil && ctx.Err() == nil {
			l.Throughput, l.Sampled = rate, p.cfg.Now().UTC()
		}
	})
}

// publish hands what is known to the uplinks and saves it. An uplink that is away gets it in a later round.
func (p *Prober) publish(ctx context.Context) error {
	var calls sync.WaitGroup
	for _, addr := range p.cfg.Uplinks(ctx) {
		calls.Go(func() {
			if err := p.exchange(ctx, addr, false); err != nil {
				p.cfg.Logger.Debug("measurements of the WAN were not passed on", "address", addr, "error", err)
			}
		})
	}
	calls.Wait()
	return p.save()
}
