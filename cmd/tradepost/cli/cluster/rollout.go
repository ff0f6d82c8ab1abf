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
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

const (
	// rolloutPoll is the interval between requests for a rollout's progress.
	rolloutPoll = time.Second
	// rolloutTimeout is how long those requests may keep failing. It is longer than a master restart or a
	// leader election takes.
	rolloutSilence = 2 * time.Minute
	// leavingTimeout replaces rolloutTimeout when the rollout removes the node that is being polled.
	leavingSilence = 10 * time.Second
	// bundleTTL is how long the join string in a bundle is valid.
	bundleLife = 24 * time.Hour
)

// followRollout writes the install bundles of the latest rollout and prints its progress until it ends.
func followRollout(ctx context.Context, c *cli.Env, cl *client.Client, flags rolloutFlags) error {
	p, err := cl.Placement(ctx, crm.Demand{})
	if err != nil {
		return err
	}
	if p.Plan == nil {
		return cli.Usage("PLAN", "no plan has been applied; create one with `tradepost plan FILE --save PLAN`")
	}
	if err := writeSiteBundles(ctx, c, cl, p, flags.bundles); err != nil {
		c.Note("Rollout %d is waiting for its new nodes. Run `tradepost apply --bundles DIR` to write their bundles.", p.Serial)
		return err
	}
	if p.Leaves {
		c.Note("The plan removes the node at %s. To see the final steps, follow the rollout on another master.", cl.BaseURL)
	}
	for told := (api.Progress{Serial: p.Serial}); ; {
		if p.Serial != told.Serial || p.State == api.RolloutAborted {
			return &crm.Error{Code: crm.CodeGuard, Item: fmt.Sprintf("rollout %d", told.Serial), Message: "the rollout was aborted or superseded; see `tradepost plan history`"}
		}
		tellSteps(c, told, p)
		if told = p.Progress; flags.detach || !p.State.Active() {
			return printProgress(c, told)
		}
		patience := rolloutSilence
		if p.Leaves {
			patience = leavingSilence
		}
		if p, err = nextPlacement(ctx, c, cl, patience); err != nil {
			c.Note("The rollout continues in the background. To follow it again, run `tradepost apply` against any master.")
			return err
		}
	}
}

func tellSteps(c *cli.Env, told api.Progress, p api.Placement) {
	for i := told.Done; i < p.Done; i++ {
		c.Note("%3d/%d done    %s", i+1, p.Steps, p.Plan.Steps[i])
	}
	if p.State.Active() && p.Reason != "" && (p.Reason != told.Reason || p.Done != told.Done) {
		c.Note("%3d/%d %-7s %s: %s", p.Done+1, p.Steps, p.State, p.Plan.Steps[p.Done], p.Reason)
	}
}

// nextPlacement polls for the rollout's state. It reads at leader consistency, so that a partitioned
// master is not mistaken for a slow rollout.
func nextPlacement(ctx context.Context, c *cli.Env, cl *client.Client, patience time.Duration) (p api.Placement, err error) {
	for since, first := c.Now(), true; ; first = false {
		select {
		case <-ctx.Done():
			return p, ctx.Err()
		case <-time.After(rolloutPoll):
		}
		p, err = cl.Placement(ctx, crm.Demand{Level: crm.Leader})
		if exit := cli.ExitCode(err); exit != cli.ExitUnavailable && exit != cli.ExitDeadline || ctx.Err() != nil || c.Now().Sub(since) > patience {
			return p, err
		}
		if first {
			c.Note("%s is unreachable or has no leader; retrying for %s", cl.BaseURL, patience)
		}
	}
}

func writeSiteBundles(ctx context.Context, c *cli.Env, cl *client.Client, p api.Placement, dir string) error {
	for _, v := range p.Vacancies {
		name := filepath.Join(dir, fmt.Sprintf("rollout-%d-%s.tar.gz", p.Serial, filepath.Base(wan.Key(v.Name))))
		if p.Simulated {
			c.Note("%s: tradepost dev will start the node.", v.Name)
		} else if _, err := c.ReadFile(name); err == nil {
			c.Note("%s: bundle %s already exists. Delete it to generate a new join string.", v.Name, name)
		} else if err := writeSiteBundle(ctx, c, cl, v, name); err != nil {
			return err
		}
	}
	return nil
}

func writeSiteBundle(ctx context.Context, c *cli.Env, cl *client.Client, v api.Vacancy, name string) error {
	f, err := c.Create(name)
	if err != nil {
		return cli.Failed("write", name, err)
	}
	token, err := cl.CreateToken(ctx, v.Site, string(rollout.RoleOf(v).Joined()), bundleLife)
	if err == nil {
		err = rollout.Bundle{Vacancy: v, JoinString: token.Token, Made: c.Now()}.Write(f)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, c.Remove(name))
	}
	c.Note("%s: extract %s on the new machine and run %s/install.sh or container.sh. The bundle contains a secret join string that is valid for 24 hours.", v.Name, name, v.Site)
	return nil
}
