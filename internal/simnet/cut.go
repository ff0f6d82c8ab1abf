package simnet

import (
	"fmt"
	"time"
)

// Cut blocks traffic in both directions between two sites. Stream data that is in flight or written later
// is delivered after a heal, unless its connection stalls for Config.StallTimeout. Datagrams are lost.
// Like the related methods, Cut returns an error if a site is unknown or both sites are the same.
func (n *Network) Cut(a, b string) error { return n.setPairCut(a, b, true, true) }

// CutOneWay cuts only the direction from one site to another. The other site can still send, but receives
// no acknowledgments.
func (n *Network) CutOneWay(from, to string) error { return n.setPairCut(from, to, true, false) }

// Heal restores both directions between two sites.
func (n *Network) Heal(a, b string) error { return n.setPairCut(a, b, false, true) }

// Isolate cuts a site off from all others. Hosts within the site can still communicate.
func (n *Network) Isolate(site string) error { return n.setSiteCut(site, true) }

// HealSite restores all links of a site, however they were cut.
func (n *Network) HealSite(site string) error { return n.setSiteCut(site, false) }

// HealAll restores every link.
func (n *Network) HealAll() {
	n.mu.Lock()
	defer n.mu.Unlock()
	var links []*link
	for _, row := range n.links {
		links = append(links, row...)
	}
	n.setLinksCut(links, false)
}

func (n *Network) setPairCut(a, b string, cut, bothWays bool) error {
	i, j, err := n.siteIndexes(a, b)
	if err != nil {
		return err
	}
	if i == j {
		return fmt.Errorf("simnet: %s and %s are the same site", a, b)
	}
	links := []*link{n.links[i][j]}
	if bothWays {
		links = append(links, n.links[j][i])
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.setLinksCut(links, cut)
	return nil
}

func (n *Network) setSiteCut(site string, cut bool) error {
	i, err := n.cfg.Matrix.Index(site)
	if err != nil {
		return fmt.Errorf("simnet: %w", err)
	}
	var links []*link
	for j := range n.links {
		if j != i {
			links = append(links, n.links[i][j], n.links[j][i])
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.setLinksCut(links, cut)
	return nil
}

// setLinksCut cuts or heals the given links, and updates the traffic on those that change state.
func (n *Network) setLinksCut(links []*link, cut bool) {
	now := time.Now()
	changed := map[*link]bool{}
	for _, l := range links {
		if l.cut != cut {
			changed[l] = true
			l.setCut(cut, now)
		}
	}
	for _, c := range n.sortedCircuits() {
		c.updateLinks(changed, cut, now)
	}
	for _, h := range n.hosts {
		for _, p := range h.packetConns {
			p.dropInFlight(changed, now)
		}
		h.cond.wake()
	}
}

func (n *Network) siteIndexes(a, b string) (int, int, error) {
	i, err := n.cfg.Matrix.Index(a)
	if err != nil {
		return 0, 0, fmt.Errorf("simnet: %w", err)
	}
	j, err := n.cfg.Matrix.Index(b)
	if err != nil {
		return 0, 0, fmt.Errorf("simnet: %w", err)
	}
	return i, j, nil
}

// A Link is the state of both directions between two sites.
type Link struct {
	A, B             string
	RTT              time.Duration // round-trip time
	BytesAB, BytesBA int64         // stream and datagram payload bytes carried in each direction
	CutAB, CutBA     bool
}

// Links returns the links between sites that have hosts, in matrix order.
func (n *Network) Links() []Link {
	n.mu.Lock()
	defer n.mu.Unlock()
	hasHosts := make([]bool, len(n.links))
	for _, h := range n.hosts {
		hasHosts[h.siteIndex] = true
	}
	var links []Link
	for i := range n.links {
		for j := i + 1; j < len(n.links); j++ {
			if hasHosts[i] && hasHosts[j] {
				links = append(links, newLink(n.links[i][j], n.links[j][i]))
			}
		}
	}
	return links
}

func newLink(ab, ba *link) Link {
	return Link{
		A: ab.from, B: ab.to,
		RTT:     ab.delay + ba.delay,
		BytesAB: ab.bytes, BytesBA: ba.bytes,
		CutAB: ab.cut, CutBA: ba.cut,
	}
}

// Bytes returns the stream and datagram payload carried so far from one site to another, which may be the
// same site. It panics if a site is unknown.
func (n *Network) Bytes(from, to string) int64 {
	i, j, err := n.siteIndexes(from, to)
	if err != nil {
		panic(err.Error())
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.links[i][j].bytes
}
