package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/rollout"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

const (
	// rolloutPollInterval is the interval between requests for a rollout's progress.
	rolloutPollInterval = time.Second
	// rolloutRetryTimeout is how long requests for a rollout's progress may keep failing. It is longer than a
	// master restart or a leader election takes.
	rolloutRetryTimeout = 2 * time.Minute
	// selfRemovalTimeout replaces rolloutRetryTimeout when the rollout removes the node that is being polled.
	selfRemovalTimeout = 10 * time.Second
	// bundleTTL is how long the join token in a bundle is valid.
	bundleTTL = 24 * time.Hour
)

// followRollout writes the install bundles of the latest rollout and prints its progress until it ends.
func followRollout(ctx context.Context, c *cli.Env, cl *client.Client, flags rolloutFlags) error {
	p, err := cl.Placement().Status(ctx, crm.Consistency{})
	if err != nil {
		return err
	}
	if p.Plan == nil {
		return cli.UsageError("PLAN", "no plan has been applied; create one with `tradepost plan FILE --save PLAN`")
	}
	if err := writeSiteBundles(ctx, c, cl, p, flags.bundleDir); err != nil {
		c.Note("Rollout %d is waiting for its new nodes. Run `tradepost apply --bundles DIR` to write their bundles.", p.Serial)
		return err
	}
	if p.RemovesSelf {
		c.Note("The plan removes the node at %s. To see the final steps, follow the rollout on another master.", cl.BaseURL)
	}
	for reported := (api.RolloutProgress{Serial: p.Serial}); ; {
		if p.Serial != reported.Serial || p.State == api.RolloutAborted {
			const message = "the rollout was aborted or superseded; see `tradepost plan history`"
			return &crm.Error{Code: crm.CodeGuard, Item: fmt.Sprintf("rollout %d", reported.Serial), Message: message}
		}
		printStepProgress(c, reported, p)
		if reported = p.RolloutProgress; flags.detach || !p.State.Active() {
			return printRolloutProgress(c, reported)
		}
		timeout := rolloutRetryTimeout
		if p.RemovesSelf {
			timeout = selfRemovalTimeout
		}
		if p, err = pollPlacement(ctx, c, cl, timeout); err != nil {
			c.Note("The rollout continues in the background. To follow it again, run `tradepost apply` against any master.")
			return err
		}
	}
}

func printStepProgress(c *cli.Env, reported api.RolloutProgress, p api.Placement) {
	for i := reported.Done; i < p.Done; i++ {
		c.Note("%3d/%d done    %s", i+1, p.Steps, p.Plan.Steps[i])
	}
	if p.State.Active() && p.Reason != "" && (p.Reason != reported.Reason || p.Done != reported.Done) {
		c.Note("%3d/%d %-7s %s: %s", p.Done+1, p.Steps, p.State, p.Plan.Steps[p.Done], p.Reason)
	}
}

// pollPlacement waits one poll interval and returns the rollout's state, retrying for up to timeout while
// the node is unavailable. It reads at leader consistency, so that a partitioned master is not mistaken
// for a slow rollout.
func pollPlacement(ctx context.Context, c *cli.Env, cl *client.Client, timeout time.Duration) (p api.Placement, err error) {
	for since, first := c.Now(), true; ; first = false {
		select {
		case <-ctx.Done():
			return p, ctx.Err()
		case <-time.After(rolloutPollInterval):
		}
		p, err = cl.Placement().Status(ctx, crm.Consistency{Level: crm.Leader})
		if exit := cli.ExitCode(err); exit != cli.ExitUnavailable && exit != cli.ExitDeadline || ctx.Err() != nil || c.Now().Sub(since) > timeout {
			return p, err
		}
		if first {
			c.Note("%s is unreachable or has no leader; retrying for %s", cl.BaseURL, timeout)
		}
	}
}

func writeSiteBundles(ctx context.Context, c *cli.Env, cl *client.Client, p api.Placement, dir string) error {
	for _, node := range p.PendingNodes {
		name := filepath.Join(dir, fmt.Sprintf("rollout-%d-%s.tar.gz", p.Serial, filepath.Base(wan.Key(node.Name))))
		if p.Simulated {
			c.Note("%s: tradepost dev will start the node.", node.Name)
		} else if _, err := c.ReadFile(name); err == nil {
			c.Note("%s: bundle %s already exists. Delete it to generate a new join token.", node.Name, name)
		} else if err := writeSiteBundle(ctx, c, cl, node, name); err != nil {
			return err
		}
	}
	return nil
}

func writeSiteBundle(ctx context.Context, c *cli.Env, cl *client.Client, node api.PendingNode, name string) error {
	f, err := c.Create(name)
	if err != nil {
		return cli.LocalError("write", name, err)
	}
	token, err := cl.Nodes().Add(ctx, api.NewNode{Site: node.Site, Role: string(rollout.JoinRole(node)), TTL: new(api.Duration(bundleTTL))})
	if err == nil {
		err = rollout.Bundle{PendingNode: node, JoinString: token.Token, CreatedAt: c.Now()}.Write(f)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, c.Remove(name))
	}
	c.Note("%s: extract %s on the new machine and run %s/install.sh or container.sh. "+
		"The bundle contains a secret join token that is valid for 24 hours.",
		node.Name, name, node.Site)
	return nil
}
