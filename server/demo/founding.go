package demo

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server"
)

// KeyAccounts is the territory that all branches hold. Each branch also holds its own territory, whose
// code is the name of its site.
const KeyAccounts = "key-accounts"

// actor is the author of the edits that set up the cluster.
const actor = "dev"

// bootstrap creates the masters, the sites and the sample data. It starts the branches last, so that they
// receive all records in their initial sync.
func (c *Cluster) found(ctx context.Context, p plan) error {
	if err := c.prepareDir(); err != nil {
		return err
	}
	if err := c.foundMasters(ctx, p.masters); err != nil {
		return err
	}
	if err := c.foundSites(ctx, p.branches); err != nil {
		return err
	}
	if err := c.seed(ctx, p.branches); err != nil {
		return fmt.Errorf("load sample data: %w", err)
	}
	// The leader promotes the other masters one step a second, which overlaps with loading the data.
	if err := c.await(ctx, "the masters to become voters", func() error { return c.voting(ctx, len(p.masters)) }); err != nil {
		return err
	}
	if err := c.foundBranches(ctx, p.branches); err != nil {
		return err
	}
	return c.Settle(ctx)
}

func (c *Cluster) foundMasters(ctx context.Context, places []wan.Site) error {
	for i, place := range places {
		m := c.add(fmt.Sprintf("m%d", i+1), auth.RoleMaster, headOffice, place)
		if i > 0 {
			if err := c.admit(ctx, m); err != nil {
				return err
			}
			continue
		}
		if _, err := server.Init(ctx, server.InitOptions{Settings: m.settings, Site: headOffice}, m.env(m.host)); err != nil {
			return err
		}
		if err := c.launch(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

// checkVoters returns an error unless exactly want masters are voters.
func (c *Cluster) voting(ctx context.Context, want int) error {
	leader := c.leader()
	if leader == nil {
		return errNoLeader
	}
	n, err := leader.Node()
	if err != nil {
		return err
	}
	peers, err := n.Master().ListPeers(ctx)
	voters := len(slices.DeleteFunc(peers, func(p master.Peer) bool { return p.Suffrage != "voter" }))
	if err == nil && voters != want {
		err = fmt.Errorf("%d of %d masters are voters", voters, want)
	}
	return err
}

// enroll creates m's data directory with a join token from the leader, and starts the node.
func (c *Cluster) admit(ctx context.Context, m *Member) error {
	leader, err := c.Leader(ctx)
	if err != nil {
		return err
	}
	n, err := leader.Node()
	if err != nil {
		return err
	}
	token, err := n.Master().CreateToken(ctx, actor, m.Site, m.Role, time.Hour)
	if err != nil {
		return err
	}
	text, err := token.Encode()
	if err != nil {
		return err
	}
	role := m.Role
	if m.Follows() {
		role = auth.RoleRelay
	}
	if _, err := server.Join(ctx, m.settings, role, text, m.env(m.host)); err != nil {
		return err
	}
	return m.Start()
}

// join enrolls m and waits until it is ready.
func (c *Cluster) join(ctx context.Context, m *Member) error {
	if err := c.admit(ctx, m); err != nil {
		return err
	}
	return c.launch(ctx, m)
}

// launch starts m if it is not running, and waits until it is ready.
func (c *Cluster) launch(ctx context.Context, m *Member) error {
	if err := m.Start(); err != nil {
		return err
	}
	return c.await(ctx, m.Name+" to be ready", func() error {
		api, err := m.API()
		if err != nil {
			return err
		}
		return api.Ready()
	})
}

// createSites creates the KeyAccounts territory, and a site and a territory for each branch.
func (c *Cluster) foundSites(ctx context.Context, places []wan.Site) error {
	if err := c.AddTerritory(ctx, KeyAccounts, "Key accounts"); err != nil {
		return err
	}
	for _, at := range places {
		name := siteName(at.City)
		if err := c.AddTerritory(ctx, name, at.City); err != nil {
			return err
		}
		if err := c.AddSite(ctx, name, at, name, KeyAccounts); err != nil {
			return err
		}
	}
	return nil
}

// AddTerritory creates a territory.
func (c *Cluster) AddTerritory(ctx context.Context, code, name string) error {
	return c.decide(ctx, "territory.add", crm.Op{Kind: crm.OpCreate, Entity: crm.EntityTerritory, Record: c.newID(), Cells: []crm.Input{
		{Field: crm.TerritoryCode, Value: crm.TextValue(code)}, {Field: crm.TerritoryName, Value: crm.TextValue(name)},
	}})
}

// AddSite creates a site that holds the given territories. The first is its home territory.
func (c *Cluster) AddSite(ctx context.Context, name string, at wan.Site, territories ...string) error {
	cells := []crm.Input{{Field: crm.SiteName, Value: crm.TextValue(name)}, {Field: crm.SiteCity, Value: crm.TextValue(at.City)}}
	if len(territories) > 0 {
		cells = append(cells, crm.Input{Field: crm.SiteTerritories, Value: crm.ChoicesValue(territories...)},
			crm.Input{Field: crm.SiteHome, Value: crm.TextValue(territories[0])})
	}
	if at.Country != "" {
		cells = append(cells, crm.Input{Field: crm.SiteCountry, Value: crm.TextValue(at.Country)})
	}
	return c.decide(ctx, "site.add", crm.Op{Kind: crm.OpCreate, Entity: crm.EntitySite, Record: c.newID(), Cells: cells})
}

func (c *Cluster) newID() crm.RecordID { return crm.NewRecordID(c.now(), c.random()) }

// commitOps commits ops as one edit at the leader. It returns once the edit is accepted and readable
// there.
func (c *Cluster) decide(ctx context.Context, intent string, ops ...crm.Op) error {
	return c.commit(ctx, crm.Request{Actor: actor, Intent: intent, Ops: ops})
}

// commit commits req at the leader. Any outcome other than accepted is an error.
func (c *Cluster) commit(ctx context.Context, req crm.Request) error {
	leader, err := c.Leader(ctx)
	if err != nil {
		return err
	}
	api, err := leader.API()
	if err != nil {
		return err
	}
	receipt, err := api.Commit(ctx, req)
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", req.Intent, err)
	case receipt.Outcome.Kind != crm.Accepted:
		return &crm.Error{Code: receipt.Outcome.Code, Op: req.Intent, Message: receipt.Outcome.Message}
	}
	return nil
}

func (c *Cluster) foundBranches(ctx context.Context, places []wan.Site) error {
	var members []*Member
	for _, at := range places {
		members = append(members, c.add(siteName(at.City), auth.RoleReplica, siteName(at.City), at))
	}
	errs := make([]error, len(members))
	var wg sync.WaitGroup
	slots := make(chan struct{}, max(runtime.GOMAXPROCS(0), 4)) // a small join mostly waits for the WAN
	for i, m := range members {
		wg.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			errs[i] = c.join(ctx, m)
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// AddNonVoter joins a non-voting master at place, and waits until it is ready.
func (c *Cluster) AddFollower(ctx context.Context, place wan.Site) (*Member, error) {
	m := c.add(fmt.Sprintf("m%d", len(c.Masters())+1), auth.RoleMaster, headOffice, place)
	m.setFollows(true)
	return m, c.join(ctx, m)
}

// AddBranch joins a replica for a site created with AddSite, and waits until it is ready. If relay is set,
// the replica also serves other replicas. It tries the nodes named in via before the masters.
func (c *Cluster) AddBranch(ctx context.Context, name string, place wan.Site, relay bool, via ...string) error {
	m := c.add(name, auth.RoleReplica, name, place)
	m.settings.Relay = relay
	for _, name := range via {
		m.settings.Masters = append(m.settings.Masters, name+wanSync)
	}
	return c.join(ctx, m)
}
