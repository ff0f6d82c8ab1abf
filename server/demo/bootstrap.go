package demo

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server"
)

// KeyAccountsTerritory is the code of the territory that all branches hold. Each branch also holds its own
// territory, whose code is the name of its site.
const KeyAccountsTerritory = "key-accounts"

// setupActor is the author of the edits that set up the cluster.
const setupActor = "dev"

// bootstrap creates the masters, the sites and the sample data. It starts the branches last, so that they
// receive all records in their initial sync.
func (c *Cluster) bootstrap(ctx context.Context, nodeLayout layout) error {
	if err := c.prepareDir(); err != nil {
		return err
	}
	if err := c.startMasters(ctx, nodeLayout.masters); err != nil {
		return err
	}
	if err := c.createSites(ctx, nodeLayout.branches); err != nil {
		return err
	}
	if err := c.seed(ctx, nodeLayout.branches); err != nil {
		return fmt.Errorf("load sample data: %w", err)
	}
	group, groupCtx := errgroup.WithContext(ctx)
	group.Go(func() error { return c.setUpInsights(groupCtx) })
	group.Go(func() error { return c.finishSetup(groupCtx, len(nodeLayout.masters), nodeLayout.branches) })
	if err := group.Wait(); err != nil {
		return err
	}
	return c.Converge(ctx)
}

// finishSetup connects the mailboxes, waits for the voters and starts the branches.
func (c *Cluster) finishSetup(ctx context.Context, masters int, branches []wan.Site) error {
	if c.mail != nil {
		if err := c.withLeaderClient(ctx, c.setMailServer); err != nil {
			return fmt.Errorf("set the mail server: %w", err)
		}
	}
	if err := c.withMailboxes(ctx, c.connectMailboxes); err != nil {
		return fmt.Errorf("load sample email: %w", err)
	}
	// The leader promotes the other masters to voters in steps, one per second. Waiting only now lets that
	// overlap with loading the data.
	if err := c.await(ctx, "the masters to become voters", func() error { return c.checkVoters(ctx, masters) }); err != nil {
		return err
	}
	if err := c.startBranches(ctx, branches); err != nil {
		return err
	}
	return c.withMailboxes(ctx, c.awaitMailboxes)
}

func (c *Cluster) startMasters(ctx context.Context, locations []wan.Site) error {
	for i, location := range locations {
		m := c.addMember(fmt.Sprintf("m%d", i+1), auth.RoleMaster, headOfficeSite, location)
		if i > 0 {
			if err := c.enroll(ctx, m); err != nil {
				return err
			}
			continue
		}
		first := server.InitOptions{Settings: m.settings, Site: headOfficeSite, Country: m.Location.Country}
		if _, err := server.Init(ctx, first, m.env(m.host)); err != nil {
			return err
		}
		if err := c.startAndAwaitReady(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

// checkVoters returns an error unless exactly want masters are voters.
func (c *Cluster) checkVoters(ctx context.Context, want int) error {
	leader := c.currentLeader()
	if leader == nil {
		return errNoLeader
	}
	n, err := leader.Node()
	if err != nil {
		return err
	}
	peers, err := n.Master().ListPeers(ctx)
	voters := len(slices.DeleteFunc(peers, func(nodeLayout master.Peer) bool { return nodeLayout.Suffrage != "voter" }))
	if err == nil && voters != want {
		err = fmt.Errorf("%d of %d masters are voters", voters, want)
	}
	return err
}

// enroll creates m's data directory with a join token from the leader, and starts the node.
func (c *Cluster) enroll(ctx context.Context, m *Member) error {
	leader, err := c.Leader(ctx)
	if err != nil {
		return err
	}
	n, err := leader.Node()
	if err != nil {
		return err
	}
	role := m.Role
	if m.IsNonvoter() {
		role = auth.RoleNonvoter
	} else if m.settings.Relay {
		role = auth.RoleRelay
	}
	token, err := n.Master().CreateToken(ctx, setupActor, m.Site, role, time.Hour)
	if err != nil {
		return err
	}
	text, err := token.Encode()
	if err != nil {
		return err
	}
	env := m.env(m.host)
	env.NoHTTP = true // Start opens the web port
	if _, err := server.Join(ctx, m.settings, text, env); err != nil {
		return err
	}
	return m.Start()
}

// enrollAndAwaitReady joins m to the cluster, starts it and waits until it is ready.
func (c *Cluster) enrollAndAwaitReady(ctx context.Context, m *Member) error {
	if err := c.enroll(ctx, m); err != nil {
		return err
	}
	return c.startAndAwaitReady(ctx, m)
}

// startAndAwaitReady starts m if it is not running, and waits until it is ready.
func (c *Cluster) startAndAwaitReady(ctx context.Context, m *Member) error {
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

// createSites creates KeyAccountsTerritory, and a site and a territory for each branch.
func (c *Cluster) createSites(ctx context.Context, locations []wan.Site) error {
	if err := c.AddTerritory(ctx, KeyAccountsTerritory, "Key accounts"); err != nil {
		return err
	}
	for _, location := range locations {
		name := siteName(location.City)
		if err := c.AddTerritory(ctx, name, location.City); err != nil {
			return err
		}
		if err := c.AddSite(ctx, name, location, name, KeyAccountsTerritory); err != nil {
			return err
		}
	}
	return nil
}

// AddTerritory creates a territory.
func (c *Cluster) AddTerritory(ctx context.Context, code, name string) error {
	return c.commitOps(ctx, "territory.add", crm.Op{Kind: crm.OpCreate, Entity: crm.EntityTerritory, Record: c.newID(), Cells: []crm.Input{
		{Field: crm.TerritoryCode, Value: crm.TextValue(code)}, {Field: crm.TerritoryName, Value: crm.TextValue(name)},
	}})
}

// AddSite creates a site that holds the given territories. The first is its home territory.
func (c *Cluster) AddSite(ctx context.Context, name string, location wan.Site, territories ...string) error {
	cells := []crm.Input{{Field: crm.SiteName, Value: crm.TextValue(name)}, {Field: crm.SiteCity, Value: crm.TextValue(location.City)}}
	if len(territories) > 0 {
		cells = append(cells, crm.Input{Field: crm.SiteTerritories, Value: crm.ChoicesValue(territories...)},
			crm.Input{Field: crm.SiteHome, Value: crm.TextValue(territories[0])})
	}
	if location.Country != "" {
		cells = append(cells, crm.Input{Field: crm.SiteCountry, Value: crm.TextValue(location.Country)})
	}
	return c.commitOps(ctx, "site.add", crm.Op{Kind: crm.OpCreate, Entity: crm.EntitySite, Record: c.newID(), Cells: cells})
}

func (c *Cluster) newID() crm.RecordID { return crm.NewRecordID(c.now(), c.random()) }

// commitOps commits ops as one edit at the leader. It returns once the edit is accepted and readable
// there.
func (c *Cluster) commitOps(ctx context.Context, intent string, ops ...crm.Op) error {
	return c.commit(ctx, crm.Request{Actor: setupActor, Intent: intent, Ops: ops})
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

func (c *Cluster) startBranches(ctx context.Context, locations []wan.Site) error {
	var members []*Member
	for _, location := range locations {
		members = append(members, c.addMember(siteName(location.City), auth.RoleReplica, siteName(location.City), location))
	}
	errs := make([]error, len(members))
	var wg sync.WaitGroup
	slots := make(chan struct{}, max(runtime.GOMAXPROCS(0), 4)) // at least 4, because a join with little data mostly waits for the WAN
	for i, m := range members {
		wg.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			errs[i] = c.enrollAndAwaitReady(ctx, m)
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// AddNonvoter joins a non-voting master at location, and waits until it is ready.
func (c *Cluster) AddNonvoter(ctx context.Context, location wan.Site) (*Member, error) {
	m := c.addMember(fmt.Sprintf("m%d", len(c.Masters())+1), auth.RoleMaster, headOfficeSite, location)
	m.setNonvoter(true)
	return m, c.enrollAndAwaitReady(ctx, m)
}

// AddBranch joins a replica for a site created with AddSite, and waits until it is ready. If relay is set,
// the replica also serves other replicas. It tries the nodes named in via before the masters.
func (c *Cluster) AddBranch(ctx context.Context, name string, location wan.Site, relay bool, via ...string) error {
	m := c.addMember(name, auth.RoleReplica, name, location)
	m.settings.Relay = relay
	for _, name := range via {
		m.settings.Masters = append(m.settings.Masters, name+wanSyncPort)
	}
	return c.enrollAndAwaitReady(ctx, m)
}
