package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/simnet"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/store"
)

// startTimeout is how long a node may take to become ready.
const startTimeout = 2 * time.Minute

const headOffice = "head-office"

// A cluster runs masters and replicas in this process, each in its own directory. They are initialized and
// joined in the same way as standalone nodes.
type cluster struct {
	dir         string
	wan         *simnet.Network // the simulated WAN, or nil to use loopback TCP
	serveHTTP   bool            // the nodes serve the HTTP API on loopback TCP, and keep an audit log
	noRateLimit bool            // for one user who sends requests back to back
	members     []*member
}

// A member is a running node.
type member struct {
	*server.Node
	role     auth.Role
	settings config.Settings
	cancel   context.CancelFunc
	done     chan error
}

// env returns a node's environment on a host of the simulated WAN, or on this machine if h is nil.
func (c *cluster) env(h *simnet.Host) config.Env {
	env := config.Env{NoHTTP: !c.serveHTTP, Logger: slog.New(slog.DiscardHandler)}
	if h == nil {
		return env
	}
	env.Dial = h.Dial
	env.Listen = func(addr string) (net.Listener, error) {
		_, port, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, err
		}
		return h.Listen(port)
	}
	return env
}

// settings returns the settings for a new node, with its own directory and listen addresses.
func (c *cluster) settings(name string) (s config.Settings, err error) {
	s = config.Default()
	s.Dir = filepath.Join(c.dir, name)
	s.ReadQuota.Records = 1_000_000       // reads are still counted, but a benchmark pages through more than a person does
	s.EgressAllow = []string{"127.0.0.1"} // for mail servers
	s.Listen = config.Addresses{Sync: name + ":7400", Raft: name + ":7401", HTTP: "127.0.0.1:0"}
	if c.noRateLimit {
		s.RateLimit = 0
	}
	if c.wan != nil {
		return s, nil
	}
	for _, addr := range []*string{&s.Listen.Sync, &s.Listen.Raft} {
		if *addr, err = freeAddr(); err != nil {
			return s, err
		}
	}
	return s, nil
}

// join creates a node and starts it. The first node initializes the cluster.
func (c *cluster) join(ctx context.Context, name string, role auth.Role, site string, env config.Env) (*member, error) {
	s, err := c.settings(name)
	if err != nil {
		return nil, err
	}
	if len(c.members) == 0 {
		_, err = server.Init(ctx, server.InitOptions{Settings: s, Site: site}, env)
	} else {
		err = c.admit(ctx, s, role, site, env)
	}
	if err != nil {
		return nil, fmt.Errorf("create node %s: %w", name, err)
	}
	m := &member{role: role, settings: s}
	c.members = append(c.members, m)
	return m, m.start(env)
}

func (c *cluster) admit(ctx context.Context, s config.Settings, role auth.Role, site string, env config.Env) error {
	leader, err := c.leader(ctx)
	if err != nil {
		return err
	}
	token, err := leader.CreateToken(ctx, "bench", site, role, time.Hour)
	if err != nil {
		return err
	}
	text, err := token.Encode()
	if err != nil {
		return err
	}
	_, err = server.Join(ctx, s, text, env)
	return err
}

// start runs the node until stop is called.
func (m *member) start(env config.Env) (err error) {
	if m.Node, err = server.Open(m.settings, env); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	m.cancel, m.done = cancel, make(chan error, 1)
	go func() { m.done <- m.Run(ctx) }()
	return nil
}

func (m *member) stop() error {
	if m.Node == nil {
		return nil
	}
	m.cancel()
	err := errors.Join(<-m.done, m.Close())
	m.Node = nil
	return err
}

// awaitReady waits until the node can serve.
func (m *member) awaitReady(ctx context.Context) error {
	return poll(ctx, func() error {
		err := m.API().Ready()
		if r := m.Replica(); err != nil && r != nil {
			err = fmt.Errorf("%w; %s", err, r.Status().LastError)
		}
		return err
	})
}

// poll calls check every 2 ms until it succeeds or startTimeout expires.
func poll(ctx context.Context, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		err := check()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		case <-time.After(2 * time.Millisecond):
		}
	}
}

// leader waits for a leader and returns it.
func (c *cluster) leader(ctx context.Context) (leader *master.Master, err error) {
	err = poll(ctx, func() error {
		for _, m := range c.members {
			if m.Node != nil && m.role == auth.RoleMaster && m.Master().Leading() && m.Master().Ready() == nil {
				leader = m.Master()
				return nil
			}
		}
		return errors.New("no cluster leader")
	})
	return leader, err
}

// startMasters starts the cluster with n masters. Master i runs on host(i), or on this machine if that is
// nil.
func (c *cluster) startMasters(ctx context.Context, n int, host func(int) *simnet.Host) error {
	for i := range n {
		m, err := c.join(ctx, fmt.Sprintf("m%d", i+1), auth.RoleMaster, headOffice, c.env(host(i)))
		if err != nil {
			return err
		}
		if err := m.awaitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

func localHost(int) *simnet.Host { return nil }

// close stops the nodes in reverse order.
func (c *cluster) close() error {
	var errs []error
	for _, m := range slices.Backward(c.members) {
		errs = append(errs, m.stop())
	}
	if c.wan != nil {
		errs = append(errs, c.wan.Close())
	}
	return errors.Join(errs...)
}

// commitOnLeader commits a request on the leader. Any outcome other than accepted is an error.
func (c *cluster) commitOnLeader(ctx context.Context, req crm.Request) (crm.Outcome, error) {
	leader, err := c.leader(ctx)
	if err != nil {
		return crm.Outcome{}, err
	}
	return commit(ctx, leader, req)
}

func commit(ctx context.Context, m *master.Master, req crm.Request) (crm.Outcome, error) {
	receipt, err := m.Commit(ctx, req)
	if err != nil {
		return crm.Outcome{}, err
	}
	if o := *receipt.Outcome; o.Kind != crm.Accepted {
		return o, fmt.Errorf("%s was not accepted: %s %s", req.Intent, o.Kind, o.Message)
	}
	return *receipt.Outcome, nil
}

// createSite creates a site that is granted all territories.
func (c *cluster) createSite(ctx context.Context, name string) error {
	var codes []string
	for n := range regions {
		codes = append(codes, territoryCode(n))
	}
	cells := []crm.Input{
		{Field: crm.SiteName, Value: crm.TextValue(name)},
		{Field: crm.SiteTerritories, Value: crm.ChoicesValue(codes...)},
		{Field: crm.SiteHome, Value: crm.TextValue(codes[0])},
	}
	op := crm.Op{Kind: crm.OpCreate, Entity: crm.EntitySite, Record: recordID(crm.EntitySite, len(name)), Cells: cells}
	o, err := c.commitOnLeader(ctx, crm.Request{Actor: "bench", Intent: "site.add", Ops: []crm.Op{op}})
	if err != nil {
		return err
	}
	leader, err := c.leader(ctx)
	if err != nil {
		return err
	}
	// Wait until the site is visible to reads, because creating a join token looks it up.
	_, err = leader.Read(ctx, crm.Consistency{Level: crm.Session, Session: crm.SessionToken{Rev: o.Rev}}, func(*store.Reader) error { return nil })
	return err
}

// siteManager is the user that createManager creates.
const siteManager = "manager@example.com"

// createManager creates the branch's site, and a user there with the built-in manager role. Unlike the edits of other
// actors, which have full access, this user's depend on the records that their permissions are computed from.
func (c *cluster) createManager(ctx context.Context) error {
	if err := c.createSite(ctx, siteName); err != nil {
		return err
	}
	user := builtinEntities()[slices.IndexFunc(builtinEntities(), func(e *crm.Entity) bool { return e.ID == catalog.User })]
	op := crm.Op{Kind: crm.OpCreate, Entity: user.ID, Record: crm.RecordID{}.Derive(siteManager)}
	for _, v := range []fieldValue{
		{"email", crm.EmailValue(siteManager)}, text("name", "Manager"), text("site", siteName), {"roles", crm.ChoicesValue("manager")},
	} {
		op.Cells = append(op.Cells, crm.Input{Field: user.Field(v.field).ID, Value: v.Value})
	}
	slices.SortFunc(op.Cells, func(a, b crm.Input) int { return int(a.Field) - int(b.Field) })
	_, err := c.commitOnLeader(ctx, crm.Request{Actor: "bench", Intent: "user.add", Ops: []crm.Op{op}})
	return err
}

// createTerritories creates one territory per region.
func (c *cluster) createTerritories(ctx context.Context) error {
	for n := range regions {
		cells := []crm.Input{
			{Field: crm.TerritoryCode, Value: crm.TextValue(territoryCode(n))},
			{Field: crm.TerritoryName, Value: crm.TextValue(regions[n])},
		}
		op := crm.Op{Kind: crm.OpCreate, Entity: crm.EntityTerritory, Record: recordID(crm.EntityTerritory, n+1), Cells: cells}
		_, err := c.commitOnLeader(ctx, crm.Request{Actor: "bench", Intent: "territory.add", Ops: []crm.Op{op}})
		if err != nil {
			return err
		}
	}
	return nil
}

// bootstrapBranch is like startBranch for a site with many records, which can take longer than startTimeout.
func (c *cluster) bootstrapBranch(ctx context.Context, records int) (*member, error) {
	m, err := c.join(ctx, siteName, auth.RoleReplica, siteName, c.env(nil))
	if err != nil {
		return nil, err
	}
	limited, cancel := context.WithTimeout(ctx, startTimeout+time.Duration(records)*time.Millisecond)
	defer cancel()
	if err := awaitStatus(limited, m.Replica(), func(replica.Status) bool { return m.API().Ready() == nil }); err != nil {
		return nil, fmt.Errorf("bootstrap: %w; %s", err, m.Replica().Status().LastError)
	}
	return m, nil
}

// startBranch joins a replica at the site and waits until it is ready.
func (c *cluster) startBranch(ctx context.Context, site string, h *simnet.Host) (*replica.Replica, error) {
	m, err := c.join(ctx, site, auth.RoleReplica, site, c.env(h))
	if err != nil {
		return nil, err
	}
	return m.Replica(), m.awaitReady(ctx)
}
