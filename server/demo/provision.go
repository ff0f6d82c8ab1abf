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
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/topology"
	"github.com/tradepost-crm/tradepost/store"
)

// provisionTimeout limits one pass of Provision, including any joins.
const provisionTimeout = time.Minute

// Provision performs the operator's part of rollouts until ctx is done. It starts the nodes that a plan
// adds, sets the URL of every node, and stops the nodes that a plan has removed. It reports its actions
// and errors to w.
func (c *Cluster) Provision(ctx context.Context, w io.Writer) {
	lastError := ""
	repeatUntilDone(ctx, time.Second, func() {
		passCtx, cancel := context.WithTimeout(ctx, provisionTimeout)
		defer cancel()
		if err := c.provisionOnce(passCtx, w); err != nil && ctx.Err() == nil && err.Error() != lastError {
			lastError = err.Error()
			fmt.Fprintln(w, lastError)
		}
	})
}

// repeatUntilDone calls do immediately, and again after each pause until ctx is done.
func repeatUntilDone(ctx context.Context, pause time.Duration, do func()) {
	for ctx.Err() == nil {
		do()
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// readAtLeader waits for a leader and calls fn with its data.
func (c *Cluster) readAtLeader(ctx context.Context, fn func(*store.Reader) error) error {
	leader, err := c.Leader(ctx)
	if err != nil {
		return err
	}
	api, err := leader.API()
	if err == nil {
		_, err = api.Read(ctx, crm.Consistency{Level: crm.Leader}, fn)
	}
	return err
}

// Rollout returns the progress of the most recently applied plan.
func (c *Cluster) Rollout(ctx context.Context) (s *rollout.State, err error) {
	err = c.readAtLeader(ctx, func(r *store.Reader) (err error) {
		s, err = rollout.Read(r)
		return err
	})
	return s, err
}

func (c *Cluster) provisionOnce(ctx context.Context, w io.Writer) error {
	s, err := c.Rollout(ctx)
	if err != nil {
		return nil // probably an election; the next pass retries
	}
	errs := []error{c.publishURLs(ctx), c.stopRemovedNodes(s, w)}
	for _, pending := range s.PendingNodes() {
		if err := c.startPendingNode(ctx, pending, w); err != nil {
			errs = append(errs, fmt.Errorf("start a node at %s: %w", pending.Name, err))
		}
	}
	return errors.Join(errs...)
}

func (c *Cluster) startPendingNode(ctx context.Context, pending api.PendingNode, w io.Writer) error {
	location, err := c.net.Matrix().Find(pending.City)
	if err != nil {
		return err
	}
	name, role := siteName(pending.Name), rollout.JoinRole(pending).AssignedRole()
	if other, err := c.Member(name); err == nil && other.Role != role { // a master that replaces a branch, or the reverse
		name += "-" + string(role)
	}
	m, err := c.Member(name)
	if err != nil {
		m = c.addMember(name, role, pending.Site, location)
		m.setNonvoter(pending.Master)
	}
	if err := c.enroll(ctx, m); err != nil {
		return err
	}
	fmt.Fprintf(w, "%s joined as a %s at %s (token file: %s)\n", m.Name, rollout.JoinRole(pending), m.URL(), m.tokenFile())
	return nil
}

// stopRemovedNodes stops the nodes that were removed from the cluster and deletes their data, so that
// their sites can get new nodes.
func (c *Cluster) stopRemovedNodes(s *rollout.State, w io.Writer) error {
	if s.Plan == nil {
		return nil
	}
	nodes := s.Cluster("", 0).Nodes
	for _, m := range c.Members() {
		n, err := m.Node()
		if err != nil || slices.ContainsFunc(nodes, func(other planfile.Node) bool { return other.Node == n.Identity().Node }) {
			continue
		}
		if err := errors.Join(m.Stop(), os.RemoveAll(m.Dir())); err != nil {
			return err
		}
		c.mu.Lock()
		c.members = slices.DeleteFunc(c.members, func(other *Member) bool { return other == m })
		c.removedCount++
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
		return "http://" + m.Name + ".localhost" + wanHTTPPort
	}
	return "http://" + n.HTTPAddr()
}

// publishURLs stores the URLs that were unknown when the nodes joined. It does nothing while a rollout is adding
// nodes, because those must not serve clients yet.
func (c *Cluster) publishURLs(ctx context.Context) error {
	urls := map[crm.NodeID]string{}
	for _, m := range c.Members() {
		if n, err := m.Node(); err == nil {
			urls[n.Identity().Node] = m.URL()
		}
	}
	var ops []crm.Op
	err := c.readAtLeader(ctx, func(r *store.Reader) error {
		if s, err := rollout.Read(r); err != nil || s.State.Active() && s.Plan.Steps[s.Done].Action == topology.Add {
			return err
		}
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			if n := discovery.NodeOf(rec); urls[n.Node] != "" && n.URL != urls[n.Node] {
				ops = append(ops, n.SetURLOp(r.Version(rec), urls[n.Node]))
			}
		}
		return nil
	})
	if err != nil || len(ops) == 0 {
		return err
	}
	return c.commitOps(ctx, "node.set", ops...)
}
