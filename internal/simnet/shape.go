package simnet

import (
	"cmp"
	"fmt"
	"math"
	"syscall"
	"time"
)

// A Shape replaces the speed of a site's links. A zero field means the network's own value.
type Shape struct {
	Bandwidth int64         // bytes/s in each direction, shared by all of the site's links
	RTT       time.Duration // round trip to every other site
	// ConnBytes resets each connection once it has delivered this many bytes in both directions together.
	ConnBytes int64
}

// SetShape sets the speed of the links between a site and all others, for data that is sent from now on. A link
// between two shaped sites has the lower bandwidth and the longer round trip. It returns an error if the site is
// unknown.
func (n *Network) SetShape(site string, s Shape) error {
	i, err := n.cfg.Matrix.Index(site)
	if err != nil {
		return fmt.Errorf("simnet: %w", err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.shapes[i] = s
	for j := range n.links {
		if j != i {
			n.applyShapes(i, j)
			n.applyShapes(j, i)
		}
	}
	return nil
}

func (n *Network) applyShapes(from, to int) {
	l, a, b := n.links[from][to], n.shapes[from], n.shapes[to]
	l.delay = cmp.Or(max(a.RTT, b.RTT), n.cfg.Matrix.At(from, to)) / 2
	l.bandwidth = cmp.Or(min(a.Bandwidth, b.Bandwidth), a.Bandwidth, b.Bandwidth, n.cfg.Bandwidth)
	l.shared = nil
	for other := range n.links {
		if a.Bandwidth > 0 && other != from {
			l.shared = append(l.shared, n.links[from][other])
		}
		if b.Bandwidth > 0 && other != to {
			l.shared = append(l.shared, n.links[other][to])
		}
	}
}

// ResetSite resets both ends of every connection between a site and other sites, as a modem does when it
// reconnects. Data in flight is lost, and the links' queues are emptied. It returns an error if the site is unknown.
func (n *Network) ResetSite(site string) error {
	i, err := n.cfg.Matrix.Index(site)
	if err != nil {
		return fmt.Errorf("simnet: %w", err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.circuits {
		if (c.ends[0].host.siteIndex == i) != (c.ends[1].host.siteIndex == i) {
			c.resetEnds()
		}
	}
	now := time.Now()
	for j := range n.links {
		n.links[i][j].dropQueue(now)
		n.links[j][i].dropQueue(now)
	}
	return nil
}

func (c *circuit) resetEnds() {
	for _, e := range c.ends {
		if e.err == nil {
			e.terminate(syscall.ECONNRESET)
		}
	}
}

// bytesLeft returns how much more the circuit delivers; see Shape.ConnBytes.
func (c *circuit) bytesLeft() int64 {
	from, to := c.ends[0].host.siteIndex, c.ends[1].host.siteIndex
	a, b := c.net.shapes[from].ConnBytes, c.net.shapes[to].ConnBytes
	if from == to || a+b == 0 {
		return math.MaxInt64
	}
	return max(0, cmp.Or(min(a, b), a, b)-c.delivered)
}
