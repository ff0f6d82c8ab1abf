package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/server/config"
)

// Run implements `tradepost dev`. It starts a cluster, writes the node addresses and suggested commands to
// w, and runs until ctx is done, which is not an error. With Options.Story it runs [Story] instead and
// then returns. w must be safe for concurrent use.
func Run(ctx context.Context, o Options, env config.Env, w io.Writer) (err error) {
	o = o.withDefaults()
	fmt.Fprintf(w, "Starting %d masters and %d branches with %d accounts …\n", o.Masters, o.Sites, o.Accounts)
	start := time.Now()
	if o.Progress == nil && o.Accounts >= 1000 {
		o.Progress = func(n int) {
			if n%(o.Accounts/5) == 0 {
				fmt.Fprintf(w, "  %d accounts loaded after %s\n", n, formatDuration(time.Since(start)))
			}
		}
	}
	c, err := New(ctx, o, env)
	if err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	fmt.Fprintf(w, "Ready after %s. Data directory: %s\n\n", formatDuration(time.Since(start)), c.dir)
	term := console{c, w}
	if !o.Story {
		return term.serve(ctx)
	}
	if err := term.writeNodeTable(ctx); err != nil {
		return err
	}
	fmt.Fprintln(w)
	return Story(ctx, c, w)
}

// A console presents a cluster to the user of `tradepost dev`.
type console struct {
	*Cluster
	out io.Writer
}

// clientPause is how long a simulated client waits before it creates the next account.
const clientPause = 500 * time.Millisecond

// serve runs the simulated clients and provisions nodes for rollouts until ctx is done or a node fails.
func (c console) serve(ctx context.Context) (err error) {
	load, err := c.NewLoad(ctx, c.opts.Clients)
	if err != nil {
		return err
	}
	// NewLoad waits for an idle cluster, so a script must not learn the addresses before it returns.
	if err := c.writeNodeTable(ctx); err != nil {
		return err
	}
	var registered contextRegistration
	if c.opts.ContextsFile != "" {
		if registered, err = registerContexts(c.opts.ContextsFile, c.nodeContexts(), c.Branches()[0].Name); err != nil {
			// The demo works without contexts: the banner then shows the variables to set.
			fmt.Fprintf(c.out, "\nCannot add the nodes as CLI contexts: %v\n", errors.Join(err, registered.remove()))
			registered = contextRegistration{}
		}
		defer func() { err = errors.Join(err, registered.remove()) }()
	}
	c.writeBanner(registered)
	ctx, cancel := context.WithCancel(ctx)
	var workers sync.WaitGroup
	defer workers.Wait()
	defer cancel()
	workers.Go(func() { c.Provision(ctx, c.out) })
	if len(c.opts.Clients) > 0 {
		workers.Go(func() { load.Run(ctx, clientPause) })
		workers.Go(func() { load.ReportAfterRollouts(ctx, c.out) })
	}
	return c.Run(ctx)
}

// writeNodeTable writes a table with one row per node.
func (c console) writeNodeTable(ctx context.Context) error {
	leader, err := c.Leader(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintf(c.out, "%-16s %-8s %-16s %10s  %-28s %s\n", "NODE", "ROLE", "CITY", "RTT", "ADDRESS", "TOKEN FILE")
	for _, m := range c.Members() {
		n, err := m.Node()
		if err != nil {
			return err
		}
		rtt := c.net.Matrix().RTT(m.Location.Name, leader.Location.Name)
		fmt.Fprintf(c.out, "%-16s %-8s %-16s %10s  %-28s %s\n",
			m.Name, m.Role, m.Location.City, formatDuration(rtt), "http://"+n.HTTPAddr(), m.tokenFile())
	}
	fmt.Fprintf(c.out, "RTT is the round-trip time to the leader, %s.\n", leader.Name)
	return nil
}

func (m *Member) tokenFile() string { return filepath.Join(m.Dir(), "admin.token") }
