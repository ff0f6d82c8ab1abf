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
	// rolloutPoll is the time between two questions how far a rollout is.
	rolloutPoll = time.Second
	// rolloutSilence is for how long they may go unanswered: a master restarts, or another is elected, in less.
	rolloutSilence = 2 * time.Minute
	// leavingSilence is the same at a node that the rollout removes.
	leavingSilence = 10 * time.Second
	// bundleLife is how long the join string of a bundle is valid.
	bundleLife = 24 * time.Hour
)

// followRollout writes the bundles of the newest rollout, and tells of its steps until it ends.
func followRollout(ctx context.Context, c *cli.Env, cl *client.Client, flags rolloutFlags) error {
	p, err := cl.Placement(ctx, crm.Demand{})
	if err != nil {
		return err
	}
	if p.Plan == nil {
		return cli.Usage("PLAN", "none was applied yet; `tradepost plan FILE --save PLAN` makes one")
	}
	if err := writeSiteBundles(ctx, c, cl, p, flags.bundles); err != nil {
		c.Note("Rollout %d waits for its new nodes; `tradepost apply --bundles DIR` writes their bundles.", p.Serial)
		return err
	}
	if p.Leaves {
		c.Note("The plan removes the node at %s: to see the last steps, follow it at a master that stays.", cl.BaseURL)
	}
	for told := (api.Progress{Serial: p.Serial}); ; {
		if p.Serial != told.Serial || p.State == api.RolloutAborted {
			return &crm.Error{Code: crm.CodeGuard, Item: fmt.Sprintf("rollout %d", told.Serial), Message: "it was aborted, or another has followed it: see `tradepost placement history`"}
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
			c.Note("The rollout goes on without this terminal; `tradepost apply` at any master follows it again.")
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

// nextPlacement asks for what the leader has, so that a master that is cut off is not taken for a slow rollout.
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
			c.Note("%s does not answer, or knows no leader; asking again for %s", cl.BaseURL, patience)
		}
	}
}

func writeSiteBundles(ctx context.Context, c *cli.Env, cl *client.Client, p api.Placement, dir string) error {
	for _, v := range p.Vacancies {
		name := filepath.Join(dir, fmt.Sprintf("rollout-%d-%s.tar.gz", p.Serial, filepath.Base(wan.Key(v.Name))))
		if p.Simulated {
			c.Note("%s: tradepost dev starts the node.", v.Name)
		} else if _, err := c.ReadFile(name); err == nil {
			c.Note("%s: its bundle is %s; delete that for a new join string.", v.Name, name)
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
	c.Note("%s: unpack %s on its machine, and run %s/install.sh or container.sh. The join string in it is secret, and good for a day.", v.Name, name, v.Site)
	return nil
}
