package cluster

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

// A planStatus is the output of "plan status".
type planStatus struct {
	api.RolloutReport
	Rollouts []api.RolloutProgress `json:"rollouts"` // newest first
}

func placementStatus(c *cli.Env) *cobra.Command {
	var detailed bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "List rollouts, and check that the cluster matches the last plan",
		Long: `List the rollouts, newest first, with what blocks the current one.

Compare the last applied plan with the cluster, and report any drift. For each client
location, show where service discovery routes it, the predicted round-trip time, and the
time measured by browsers, by the site's node or by "tradepost wan probe --from-here".
Run this command against a master.`,
		Example: `  tradepost plan status
  tradepost plan status --detailed-exitcode`,
		Args: cli.WantArgs(),
	}
	cmd.Flags().BoolVar(&detailed, "detailed-exitcode", false, "exit with 2 if the cluster has drifted from the plan or latency is worse than predicted")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		p, err := cl.Placement().Status(cmd.Context(), crm.Consistency{})
		if err != nil {
			return err
		}
		s := planStatus{api.RolloutReport{RolloutProgress: p.RolloutProgress}, []api.RolloutProgress{}}
		if p.Plan == nil {
			return c.Print(cli.NewDetail(s), func(w io.Writer) { fmt.Fprintln(w, "No plan has been applied.") })
		}
		s.Rollouts = append([]api.RolloutProgress{p.RolloutProgress}, p.History...)
		if s.RolloutReport, err = cl.Placement().Verify(cmd.Context()); err != nil {
			showRollouts(c.Stderr, s.Rollouts, c.Now().Location()) // known at a branch and without a quorum too
			return err
		}
		err = c.Print(cli.NewDetail(s), func(w io.Writer) {
			showRollouts(w, s.Rollouts, c.Now().Location())
			fmt.Fprintln(w)
			showVerifyReport(w, s.RolloutReport, p.Plan.Move.Kept, c.Now())
		})
		if err != nil || !detailed || s.OK() {
			return err
		}
		return &crm.Error{Code: cli.CodeNeedsReview}
	}
	return cmd
}

func showVerifyReport(w io.Writer, r api.RolloutReport, kept []string, now time.Time) {
	formatLatency := func(ms *float64) string {
		if ms == nil {
			return ""
		}
		return fmt.Sprintf("%.1f ms", *ms)
	}
	g := cli.NewGrid("client", "role", "planned", "served at", "before", "predicted", "measured", "source", "finding")
	g.RightAligned = []int{4, 5, 6}
	for _, route := range r.Routes {
		source := ""
		if route.Measured != nil {
			source = fmt.Sprintf("%s, %s ago", route.Source, formatSeconds(max(0, now.Sub(route.At).Seconds())))
		}
		before := formatLatency(route.Before)
		predicted, measured := formatLatency(&route.Predicted), formatLatency(route.Measured)
		g.Add(route.Client, route.Role, route.Planned, route.Served, before, predicted, measured, source, string(route.Finding))
	}
	g.Render(w)
	fmt.Fprintln(w)
	showDrift(w, r)
	if len(r.Drift) == 0 {
		except := ""
		if len(kept) > 0 {
			except = ", except for the replicas that were kept at " + cli.Sanitize(strings.Join(kept, ", "))
		}
		fmt.Fprintf(w, "The cluster matches the plan of rollout %d%s.\n", r.Serial, except)
	}
	if slices.ContainsFunc(r.Routes, func(route api.RolloutRoute) bool { return route.Finding == api.Unmeasured }) {
		fmt.Fprintln(w, "A location is measured when its users open the app, or when you run `tradepost wan probe --from-here` there.")
	}
}

// showDrift prints a rollout's progress, how the cluster differs from its plan, and what to do after an abort.
func showDrift(w io.Writer, r api.RolloutReport) {
	showRolloutProgress(w, r.RolloutProgress)
	for _, drift := range r.Drift {
		fmt.Fprintf(w, "Drift: %s.\n", cli.Sanitize(drift))
	}
	if r.State == api.RolloutAborted {
		fmt.Fprintln(w, "Aborting does not undo any step. To restore the previous placement, run `tradepost plan rollback`. "+
			"To continue from here, plan and apply again.")
	}
}

func showRollouts(w io.Writer, rollouts []api.RolloutProgress, zone *time.Location) {
	g := cli.NewGrid("serial", "plan", "started by", "started", "duration", "steps", "state", "reason")
	for _, p := range rollouts {
		plan, duration := fmt.Sprintf("%.12s", p.Digest), ""
		if p.Reverses != 0 {
			plan = fmt.Sprintf("rollback of %d", p.Reverses)
		}
		if !p.EndedAt.IsZero() {
			duration = p.EndedAt.Sub(p.StartedAt).String()
		}
		g.Add(p.Serial, plan, p.By, p.StartedAt.In(zone).Format(time.DateTime), duration, fmt.Sprintf("%d/%d", p.Done, p.Steps), string(p.State), p.Reason)
	}
	g.Render(w)
}
