package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/rollout"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

const (
	// rolloutPollInterval is the interval between requests for a rollout's progress.
	rolloutPollInterval = time.Second
	// rolloutRetryTimeout is how long requests for a rollout's progress may keep failing. It is longer than a
	// master restart or a leader election takes.
	rolloutRetryTimeout = 2 * time.Minute
	// selfRemovalTimeout replaces rolloutRetryTimeout when the rollout removes the node that is being polled.
	selfRemovalTimeout = 10 * time.Second
)

// followRollout prints the join commands of the latest rollout, and then its progress until it ends.
func followRollout(ctx context.Context, c *cli.Env, cl *client.Client, flags rolloutFlags) error {
	p, err := cl.Placement().Status(ctx, crm.Consistency{})
	if err != nil {
		return err
	}
	if p.Plan == nil {
		return cli.UsageError("PLAN", "no plan has been applied; create one with `tradepost plan FILE --save PLAN`")
	}
	tokens, err := addPendingNodes(ctx, c, cl, p)
	if err != nil {
		c.Note("Rollout %d is waiting for its new nodes. Run `tradepost apply` for their join commands.", p.Serial)
		return err
	}
	if p.RemovesSelf {
		c.Note("The plan removes the node at %s. To see the final steps, follow the rollout on another master.", cl.BaseURL)
	}
	for reported := (api.RolloutProgress{Serial: p.Serial}); ; {
		if p.Serial != reported.Serial || p.State == api.RolloutAborted {
			const message = "the rollout was aborted or superseded; see `tradepost plan status`"
			return &crm.Error{Code: crm.CodeGuard, Item: fmt.Sprintf("rollout %d", reported.Serial), Message: message}
		}
		printStepProgress(c, reported, p)
		if reported = p.RolloutProgress; flags.detach || !p.State.Active() {
			out := struct {
				api.RolloutProgress
				JoinTokens []api.JoinToken `json:"join_tokens,omitempty"`
			}{reported, tokens}
			return c.Print(cli.NewDetail(out), func(w io.Writer) { showRolloutProgress(w, reported) })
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

// addPendingNodes creates and prints a join token for each pending node that has no valid one.
func addPendingNodes(ctx context.Context, c *cli.Env, cl *client.Client, p api.Placement) (created []api.JoinToken, _ error) {
	if len(p.PendingNodes) == 0 {
		return nil, nil
	}
	if p.Simulated {
		c.Note("tradepost dev will start the new nodes.")
		return nil, nil
	}
	earlier, err := cl.JoinTokens().List(ctx)
	if err != nil {
		return nil, err
	}
	for _, node := range p.PendingNodes {
		in := api.NewNode{Site: node.Site, Role: string(rollout.JoinRole(node)), URL: node.URL,
			TTL: new(api.Duration(joinTokenTTL))}
		if i := slices.IndexFunc(earlier, func(t api.JoinTokenInfo) bool {
			return t.Status == "open" && t.Site == in.Site && t.Role == in.Role && (in.URL == "" || t.URL == in.URL)
		}); i >= 0 {
			c.Note("%s already has a join command. For a new one, run `tradepost node remove %s` and apply again.", node.Name, earlier[i].ID)
			earlier = slices.Delete(earlier, i, i+1)
			continue
		}
		token, err := cl.Nodes().Add(ctx, in)
		if err != nil {
			return nil, err
		}
		created = append(created, token)
		c.Note("%s:", node.Name)
		if node.Master && node.URL == "" && !token.LocalOnly {
			c.Note("The plan gives this master no URL, so add --url https://NAME to its command.")
		} else if token.URL == "" && !token.LocalOnly {
			c.Note("The plan gives this branch no URL, so users will reach it at its local IP address. " +
				"To use a name, add --url https://NAME to its command, and then approve it with `tradepost node approve`.")
		}
		if c.Format != cli.FormatTable { // standard output is one document, which is printed last
			c.Note("%s", token.Command)
		} else if err := printJoinCommand(c, token); err != nil {
			return nil, err
		}
	}
	return created, nil
}

// warnOfRollout says what the removal of a node means for a rollout in progress. It ignores errors, which must not
// prevent the removal.
func warnOfRollout(ctx context.Context, c *cli.Env, cl *client.Client) {
	if p, err := cl.Placement().Status(ctx, crm.Consistency{}); err == nil && p.State.Active() {
		c.Note("Rollout %d is in progress, and pauses if it needs this node. "+
			"To continue then, run `tradepost plan abort`, and plan and apply again.", p.Serial)
	}
}
