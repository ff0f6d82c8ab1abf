package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/rollout"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
	"github.com/tradepost-crm/tradepost/store"
)

// provisionTimeout limits one pass of Provision, including any joins.
const growTime = time.Minute

// Provision performs the operator's part of rollouts until ctx is done. It starts the nodes that a plan
// adds, sets the URL of every node, and stops the nodes that a plan has removed. It reports its actions
// and errors to w.
func (c *Cluster) Grow(ctx context.Context, w io.Writer) {
	said := ""
	every(ctx, time.Second, func() {
		soon, cancel := context.WithTimeout(ctx, growTime)
		defer cancel()
		if err := c.grow(soon, w); err != nil && ctx.Err() == nil && err.Error() != said {
			said = err.Error()
			fmt.Fprintln(w, said)
		}
	})
}

// every calls do immediately, and again after each pause until ctx is done.
func every(ctx context.Context, pause time.Duration, do func()) {
	for ctx.Err() == nil {
		do()
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// read waits for a leader and calls fn with its data.
func (c *Cluster) read(ctx context.Context, fn func(*store.Reader) error) error {
	leader, err := c.Leader(ctx)
	if err != nil {
		return err
	}
	api, err := leader.API()
	if err == nil {
		_, err = api.Read(ctx, crm.Demand{Level: crm.Leader}, fn)
	}
	return err
}

// Rollout returns the progress of the most recently applied plan.
func (c *Cluster) Rollout(ctx context.Context) (s *rollout.State, err error) {
	err = c.read(ctx, func(r *store.Reader) (err error) {
		s, err = rollout.Read(r)
		return err
	})
	return s, err
}

func (c *Cluster) grow(ctx context.Context, w io.Writer) error {
	s, err := c.Rollout(ctx)
	if err != nil {
		return nil // probably an election; the next pass retries
	}
	errs := []error{c.publish(ctx), c.retire(s, w)}
	for _, v := range s.Vacancies() {
		if err := c.fill(ctx, v, w); err != nil {
			errs = append(errs, fmt.Errorf("start a node at %s: %w", v.Name, err))
		}
	}
	return errors.Join(errs...)
}

func (c *Cluster) fill(ctx context.Context, v api.Vacancy, w io.Writer) error {
	place, err := c.net.Matrix().Find(v.City)
	if err != nil {
		return err
	}
	m, err := c.Member(siteName(v.Name))
	if err != nil {
		m = c.add(siteName(v.Name), rollout.RoleOf(v).Joined(), v.Site, place)
		m.setFollows(v.Master)
	}
	if err := c.admit(ctx, m); err != nil {
		return err
	}
	fmt.Fprintf(w, "%s joined as a %s at %s (token file: %s)\n", m.Name, rollout.RoleOf(v), m.URL(), m.tokenFile())
	return nil
}

// retire stops the nodes that were removed from the cluster and deletes their data, so that their sites
// can get new nodes.
func (c *Cluster) retire(s *rollout.State, w io.Writer) error {
	if s.Plan == nil {
		return nil
	}
	nodes := s.Cluster("", 0).Nodes
	for _, m := range c.Members() {
		n, err := m.Node()
		if err != nil || slices.ContainsFunc(nodes, func(o planfile.Node) bool { return o.Node == n.Identity().Node }) {
			continue
		}
		if err := errors.Join(m.Stop(), os.RemoveAll(m.Dir())); err != nil {
			return err
		}
		c.mu.Lock()
		c.members = slices.DeleteFunc(c.members, func(o *Member) bool { return o == m })
		c.retired++
		c.mu.Unlock()
		fmt.Fprintf(w, "%s was removed from the cluster and stopped\n", m.Name)
	}
	return nil
}

// URL returns the node's base URL for clients, or "" while the node is down.
func (m *Member) URL() string {
	n, err := m.Node()
	switch {
	case err != nil:
		return ""
	case m.c.opts.Virtual:
		return "http://" + m.Name + ".localhost" + wanHTTP
	}
	return "http://" + n.HTTPAddr()
}

// publishURLs stores each node's URL in its node record. It does nothing while a rollout is adding nodes,
// because those must not serve clients yet.
func (c *Cluster) publish(ctx context.Context) error {
	urls := map[crm.NodeID]string{}
	for _, m := range c.Members() {
		if n, err := m.Node(); err == nil {
			urls[n.Identity().Node] = m.URL()
		}
	}
	var ops []crm.Op
	err := c.read(ctx, func(r *store.Reader) error {
		if s, err := rollout.Read(r); err != nil || s.State.Active() && s.Plan.Steps[s.Done].Action == placement.Add {
			return err
		}
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			if n := discovery.NodeOf(rec); urls[n.Node] != "" && n.URL != urls[n.Node] {
				op, err := discovery.Change{URL: new(urls[n.Node])}.Op(rec.ID, r.Token(rec))
				if err != nil {
					return err
				}
				ops = append(ops, op)
			}
		}
		return nil
	})
	if err != nil || len(ops) == 0 {
		return err
	}
	return c.decide(ctx, "node.set", ops...)
}
