package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
)

// Cut disconnects the named node's city from all other cities.
func (c *Cluster) Cut(name string) error {
	m, err := c.Member(name)
	if err != nil {
		return err
	}
	return c.net.Isolate(m.Location.Name)
}

// Satellite connects the named node's city by a link of 64 kbit/s each way, with a round trip of 700 ms and a reset of
// all connections every 20 to 40 s.
func (c *Cluster) Satellite(name string) error {
	m, err := c.Member(name)
	if err != nil {
		return err
	}
	return errors.Join(c.satellites.set(m.Location.Name, true), c.net.HealSite(m.Location.Name))
}

// Heal restores all links of the named node's city. An empty name restores every link of the WAN.
func (c *Cluster) Heal(name string) error {
	if name == "" {
		c.net.HealAll()
		return c.satellites.clear()
	}
	m, err := c.Member(name)
	if err != nil {
		return err
	}
	return errors.Join(c.satellites.set(m.Location.Name, false), c.net.HealSite(m.Location.Name))
}

// ApplyFaultBetween applies a fault of [simnet.Network] to the link between the cities of two nodes.
func (c *Cluster) ApplyFaultBetween(a, b string, fault func(a, b string) error) error {
	from, err := c.Member(a)
	if err != nil {
		return err
	}
	to, err := c.Member(b)
	if err != nil {
		return err
	}
	return fault(from.Location.Name, to.Location.Name)
}

// wanControls returns the hooks through which the HTTP API controls the simulated WAN.
func (c *Cluster) wanControls() *config.WAN {
	return &config.WAN{
		Links:     func(context.Context) ([]api.SimulatedLink, error) { return c.links(), nil },
		Cut:       func(_ context.Context, site string) error { return c.Cut(site) },
		Satellite: func(_ context.Context, site string) error { return c.Satellite(site) },
		Heal:      func(_ context.Context, site string) error { return c.Heal(site) },
	}
}

func (c *Cluster) links() []api.SimulatedLink {
	var out []api.SimulatedLink
	for _, l := range c.net.Links() {
		out = append(out, api.SimulatedLink{A: l.A, B: l.B, RTTMillis: millis(l.RTT), Cut: l.CutAB || l.CutBA, Bytes: l.BytesAB + l.BytesBA,
			Satellite: c.satellites.has(l.A) || c.satellites.has(l.B)})
	}
	return out
}

func millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// currentLeader returns the leader, or nil if there is none. Unlike Leader, it does not wait.
func (c *Cluster) currentLeader() *Member {
	for _, m := range c.Masters() {
		if n, err := m.Node(); err == nil && n.Master().Status().IsLeader {
			return m
		}
	}
	return nil
}

// Leader waits until there is a leader and returns it.
func (c *Cluster) Leader(ctx context.Context) (leader *Member, err error) {
	err = c.await(ctx, "a leader", func() error {
		if leader = c.currentLeader(); leader == nil {
			return errNoLeader
		}
		return nil
	})
	return leader, err
}

// KillLeader crashes the current leader and returns it.
func (c *Cluster) KillLeader(ctx context.Context) (*Member, error) {
	m, err := c.Leader(ctx)
	if err != nil {
		return nil, err
	}
	return m, m.Crash()
}

func (c *Cluster) now() time.Time {
	if c.env.Now == nil {
		return time.Now()
	}
	return c.env.Now()
}

func (c *Cluster) random() io.Reader {
	if c.env.Rand == nil {
		return rand.Reader
	}
	return c.env.Rand
}

// pollInterval is how often await checks its condition.
const pollInterval = 20 * time.Millisecond

// await polls until check returns nil or a node fails. If ctx ends first, it returns a timeout error that
// includes description and the last error from check.
func (c *Cluster) await(ctx context.Context, description string, check func() error) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		err := check()
		if err == nil {
			return nil
		}
		select {
		case <-tick.C:
		case failure := <-c.failed:
			c.fail(failure)
			return failure
		case <-ctx.Done():
			return &crm.Error{Code: crm.CodeTimeout, Op: "wait for " + description, Message: fmt.Sprintf("%v (%v)", err, context.Cause(ctx)), Err: err}
		}
	}
}
