package probe

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// Links returns the last probe of each line that this node knows of, sorted by its ends.
func (p *Prober) Links() []wan.Link {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.known.links(p.cfg.Node)
}

func (s *state) links(self uint32) (out []wan.Link) {
	for _, r := range append(slices.Collect(maps.Values(s.Reports)), report{Node: self, Links: s.Links}) {
		for _, l := range r.Links {
			if l = s.located(r.Node, l); l.From != "" && l.To != "" {
				out = append(out, l)
			}
		}
	}
	slices.SortFunc(out, func(a, b wan.Link) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.FromNode, b.FromNode), cmp.Compare(a.To, b.To), cmp.Compare(a.ToNode, b.ToNode), cmp.Compare(a.Source, b.Source))
	})
	return out
}

// History returns the probes between two sites or locations, in both directions, the oldest first. "" is any.
func (p *Prober) History(a, b string, since time.Time) (out []wan.Link) {
	names := p.gazetteer()
	is := func(wanted, end string) bool { return wanted == "" || names.Locate(wanted) == names.Locate(end) }
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.known.History {
		if !l.Probed.Before(since) && (is(a, l.From) && is(b, l.To) || is(a, l.To) && is(b, l.From)) {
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

func (p *Prober) gazetteer() *wan.Gazetteer {
	p.mu.Lock()
	defer p.mu.Unlock()
	return wan.NewGazetteer(p.known.Directory.locations(), p.known.Directory.Sites)
}

// Table returns the median round trips of the last week, and for other pairs what is imported or estimated.
func (p *Prober) Table() wan.Table {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.table()
}

// Matrix returns the matrix of [Prober.Table]. It is made anew only after a change or a minute, and reads neither the
// store nor the network.
func (p *Prober) Matrix() *wan.Matrix {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := p.cfg.Now(); p.matrix == nil || now.Sub(p.matrixAt) > time.Minute {
		p.matrix, p.matrixAt = p.table().Matrix(), now
	}
	return p.matrix
}

// table is Table while p.mu is held.
func (p *Prober) table() wan.Table {
	dir, now := p.known.Directory, p.cfg.Now().UTC()
	cells := slices.Concat(p.known.Import.cells, p.estimates(dir, now))
	claimed := map[string]bool{} // each branch may name locations of browsers, and a matrix grows with their square
	for _, l := range p.known.links(p.cfg.Node) {
		if l.Source == wan.Browser && l.From != l.To && !claimed[l.From] {
			if len(claimed) == maxLocations {
				continue
			}
			claimed[l.From] = true
		}
		if l.Samples > 0 && now.Sub(l.Measured) <= kept {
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
			if d, ok := p.cfg.Gossip.Estimate(a, b); ok {
				out = append(out, wan.Cell{From: dir.Nodes[a].Location, To: dir.Nodes[b].Location, Millis: float64(d.Microseconds()) / 1000, Source: wan.Estimated, At: now})
			}
		}
	}
	return out
}
