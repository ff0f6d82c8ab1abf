package probe

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// Links returns the latest probe result of each known link, sorted by endpoints.
func (p *Prober) Links() []wan.Link {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state.links(p.cfg.Node)
}

func (s *state) links(self uint32) (out []wan.Link) {
	for _, r := range append(slices.Collect(maps.Values(s.Reports)), report{Node: self, Links: s.Links}) {
		for _, l := range r.Links {
			if l = s.withLocations(r.Node, l); l.From != "" && l.To != "" {
				out = append(out, l)
			}
		}
	}
	slices.SortFunc(out, func(a, b wan.Link) int {
		return cmp.Or(
			cmp.Compare(a.From, b.From), cmp.Compare(a.FromNode, b.FromNode),
			cmp.Compare(a.To, b.To), cmp.Compare(a.ToNode, b.ToNode),
			cmp.Compare(a.Source, b.Source),
		)
	})
	return out
}

// History returns the probe results between two sites or locations, in both directions, oldest first. ""
// matches any location.
func (p *Prober) History(a, b string, since time.Time) (out []wan.Link) {
	resolver := p.resolver()
	matches := func(filter, end string) bool { return filter == "" || resolver.Locate(filter) == resolver.Locate(end) }
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.state.History {
		if !l.Probed.Before(since) && (matches(a, l.From) && matches(b, l.To) || matches(a, l.To) && matches(b, l.From)) {
			out = append(out, l)
		}
	}
	slices.SortStableFunc(out, func(a, b wan.Link) int { return a.Probed.Compare(b.Probed) })
	return out
}

func (d Directory) locations() (out []string) {
	for _, node := range slices.Sorted(maps.Keys(d.Nodes)) {
		out = append(out, d.Nodes[node].Location)
	}
	return out
}

func (p *Prober) resolver() *wan.Resolver {
	p.mu.Lock()
	defer p.mu.Unlock()
	return wan.NewResolver(p.state.Directory.locations(), p.state.Directory.Sites)
}

// Table returns the median round-trip times measured in the last week, and imported or estimated values
// for other pairs.
func (p *Prober) Table() wan.Table {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.table()
}

// Matrix returns the matrix of [Prober.Table]. It is cached for a minute or until the data changes, and
// reads neither the store nor the network.
func (p *Prober) Matrix() *wan.Matrix {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := p.cfg.Now(); p.matrix == nil || now.Sub(p.matrixAt) > time.Minute {
		p.matrix, p.matrixAt = p.table().Matrix(), now
	}
	return p.matrix
}

// table implements Table. p.mu must be held.
func (p *Prober) table() wan.Table {
	dir, now := p.state.Directory, p.cfg.Now().UTC()
	cells := slices.Concat(p.state.Import.cells, p.estimates(dir, now))
	browserLocations := map[string]bool{} // limit browser locations: any replica can add them, and the matrix grows quadratically
	for _, l := range p.state.links(p.cfg.Node) {
		if l.Source == wan.Browser && l.From != l.To && !browserLocations[l.From] {
			if len(browserLocations) == maxLocations {
				continue
			}
			browserLocations[l.From] = true
		}
		if l.Samples > 0 && now.Sub(l.Measured) <= retention {
			cells = append(cells, wan.Cell{From: l.From, To: l.To, Millis: l.P50, Source: l.Source, At: l.Measured})
		}
	}
	return wan.Assemble(dir.locations(), dir.Sites, cells)
}

func (p *Prober) estimates(dir Directory, now time.Time) (out []wan.Cell) {
	if p.cfg.Gossip == nil {
		return nil
	}
	nodes := slices.Sorted(maps.Keys(dir.Nodes))
	for i, a := range nodes {
		for _, b := range nodes[:i] {
			if d, ok := p.cfg.Gossip.EstimateRTT(a, b); ok {
				from, to := dir.Nodes[a].Location, dir.Nodes[b].Location
				millis := float64(d.Microseconds()) / 1000
				out = append(out, wan.Cell{From: from, To: to, Millis: millis, Source: wan.Estimated, At: now})
			}
		}
	}
	return out
}
