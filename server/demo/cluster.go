package demo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/simnet"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo/mailserver"
	"github.com/tradepost-crm/tradepost/server/demo/sample"
)

// headOfficeSite is the site of the masters.
const headOfficeSite = "head-office"

// A Cluster is a set of masters and replicas that run in this process.
type Cluster struct {
	opts             Options
	env              config.Env // shared by all nodes
	net              *simnet.Network
	satellites       *satellites
	dir              string
	removeDirOnClose bool           // Close removes dir
	running          sync.WaitGroup // tracks each node's Run goroutine
	failed           chan error     // capacity 1: the error of the first node that stopped unexpectedly

	signInKeys map[sample.User]string // secrets of the sign-in links; nil without Options.SignInLinks
	mail       *mailserver.Server     // nil without Options.Mail

	mu           sync.Mutex // guards the fields below
	members      []*Member  // masters first, in the order they joined
	removedCount int        // number of members that rollouts have removed
}

// New creates the data directories of a new cluster, starts the nodes and waits until every branch has its
// records. The nodes run until Close; ctx applies only to New. The dial and listen functions of env are
// replaced with those of the simulated WAN. If New fails, it stops all nodes and removes the temporary
// directory.
func New(ctx context.Context, o Options, env config.Env) (*Cluster, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	m, err := o.matrix()
	if err != nil {
		return nil, err
	}
	nodeLayout, err := o.layout(m)
	if err != nil {
		return nil, err
	}
	c := &Cluster{
		opts: o, env: env, failed: make(chan error, 1),
		net: simnet.New(simnet.Config{Matrix: m, Seed: o.Seed, Bandwidth: o.Bandwidth, Loss: o.Loss}),
	}
	c.satellites = &satellites{net: c.net, seed: o.Seed, stops: map[string]func(){}}
	if o.SignInLinks {
		if c.signInKeys, err = newSignInKeys(c.random()); err != nil {
			return nil, errors.Join(err, c.Close())
		}
	}
	if o.Mail {
		if c.mail, err = mailserver.Start(supportAddress, salesAddress); err != nil {
			return nil, errors.Join(fmt.Errorf("start mail server: %w", err), c.Close())
		}
	}
	if err := c.bootstrap(ctx, nodeLayout); err != nil {
		return nil, errors.Join(fmt.Errorf("start dev cluster: %w", err), c.Close())
	}
	return c, nil
}

// prepareDir creates the parent of the nodes' data directories.
func (c *Cluster) prepareDir() (err error) {
	c.dir = c.opts.Dir
	if c.dir == "" {
		c.removeDirOnClose = !c.opts.KeepTempDir
		c.dir, err = os.MkdirTemp("", tempDirPrefix)
		return err
	}
	return os.MkdirAll(c.dir, 0o700)
}

// Close stops every node and waits for its goroutines. It removes a temporary directory unless
// Options.KeepTempDir is set.
func (c *Cluster) Close() error {
	members := c.Members()
	errs := make([]error, len(members))
	var stopping sync.WaitGroup
	for i, m := range members {
		stopping.Go(func() { errs[i] = m.Stop() })
	}
	stopping.Wait()
	c.running.Wait()
	if c.mail != nil {
		c.mail.Close()
	}
	errs = append(errs, c.satellites.clear(), c.net.Close())
	if c.removeDirOnClose {
		errs = append(errs, os.RemoveAll(c.dir))
	}
	return errors.Join(errs...)
}

// Run blocks until ctx is done or a node stops unexpectedly. It returns that node's error, or nil if ctx
// is done.
func (c *Cluster) Run(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case err := <-c.failed:
		return err
	}
}

// fail makes Run return err, unless a failure is already recorded.
func (c *Cluster) fail(err error) {
	select {
	case c.failed <- err:
	default:
	}
}

// Network returns the simulated WAN.
func (c *Cluster) Network() *simnet.Network { return c.net }

// Members returns all nodes, including stopped ones, masters first.
func (c *Cluster) Members() []*Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.members)
}

// Masters returns all masters, including stopped ones.
func (c *Cluster) Masters() []*Member { return c.withRole(auth.RoleMaster) }

// Branches returns all replicas, including stopped ones.
func (c *Cluster) Branches() []*Member { return c.withRole(auth.RoleReplica) }

func (c *Cluster) withRole(role auth.Role) []*Member {
	return slices.DeleteFunc(c.Members(), func(m *Member) bool { return m.Role != role })
}

// Member returns the node with the given name. Masters are named "m1", "m2" and so on; a branch is named
// after its site.
func (c *Cluster) Member(name string) (*Member, error) {
	for _, m := range c.Members() {
		if m.Name == name {
			return m, nil
		}
	}
	return nil, &crm.Error{Code: crm.CodeNotFound, Op: "find node", Item: name, Message: "no such node in this cluster"}
}

// addMember registers a node without starting it.
func (c *Cluster) addMember(name string, role auth.Role, site string, location wan.Site) *Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := &Member{Name: name, Role: role, Site: site, Location: location, c: c}
	m.host = c.net.Host(location.Name, name)
	m.settings = c.memberSettings(m, len(c.members)+c.removedCount)
	c.members = append(c.members, m)
	return m
}

// memberSettings returns the settings of m, the n-th node of the cluster, counting from 0.
func (c *Cluster) memberSettings(m *Member, n int) config.Settings {
	s := config.Default()
	s.EgressAllow = []string{"127.0.0.1"} // so that a developer can try webhooks with a local receiver
	s.Dir, s.City = filepath.Join(c.dir, m.Name), m.Location.City
	s.Listen = config.Addresses{HTTP: m.Name + wanHTTPPort}
	s.WAN.Every = c.opts.ProbeInterval
	s.BehindProxy = c.opts.Virtual // no TLS is needed: all clients are in this process
	if !c.opts.Virtual {
		s.Listen.Gossip = m.Name + ":7946"
		s.Listen.HTTP = "127.0.0.1:0"
		if c.opts.HTTPPort > 0 {
			s.Listen.HTTP = fmt.Sprintf("127.0.0.1:%d", c.opts.HTTPPort+n)
		}
	}
	s.Listen.Sync, s.Listen.Raft = m.Name+wanSyncPort, m.Name+":7401"
	if c.opts.SignInLinks {
		s.SignIn.IdleTimeout = s.SignIn.MaxAge // demo users have no password to sign in again with
	}
	if c.opts.HTTPSOnly && m.Role == auth.RoleMaster {
		s.URL, s.BehindProxy = "https://"+m.Name+wanHTTPPort, false
	}
	if c.opts.Configure != nil {
		c.opts.Configure(&s)
	}
	return s
}

// wanSyncPort is the sync port of masters and relays on the simulated WAN.
const wanSyncPort = ":7400"

// wanHTTPPort is the port of every node's HTTP API on the simulated WAN.
const wanHTTPPort = ":8400"

// Failure returns the error of the first node that stopped unexpectedly, or nil.
func (c *Cluster) Failure() error {
	select {
	case err := <-c.failed:
		c.fail(err)
		return err
	default:
		return nil
	}
}
