package cluster

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

func placementVerify(c *cli.Env) *cobra.Command {
	var detailed bool
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Check that the cluster matches the applied plan",
		Long: `Compare the last applied plan with the cluster, and report any drift. For each client
location, show where service discovery routes it, the predicted round-trip time, and the
time measured by browsers, by the site's node or by "tradepost wan probe --from-here".
Run this command against a master.`,
		Example: `  tradepost plan verify
  tradepost plan verify --detailed-exitcode`,
		Args: cli.Want(),
	}
	cmd.Flags().BoolVar(&detailed, "detailed-exitcode", false, "exit with 2 if the cluster has drifted from the plan or latency is worse than predicted")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		r, err := api.VerifyPlan(cmd.Context())
		if err != nil {
			return err
		}
		if err := c.Print(cli.One(r), func(w io.Writer) { showVerified(w, r, c.Now()) }); err != nil || !detailed || r.Holds() {
			return err
		}
		return &crm.Error{Code: cli.CodeAttention}
	}
	return cmd
}

func showVerified(w io.Writer, r api.RolloutReport, now time.Time) {
	figure := func(ms *float64) string {
		if ms == nil {
			return ""
		}
		return fmt.Sprintf("%.1f ms", *ms)
	}
	g := cli.Columns("client", "role", "planned", "served at", "before", "predicted", "measured", "source", "finding")
	g.Right = []int{4, 5, 6}
	for _, l := range r.Lines {
		by := ""
		if l.Measured != nil {
			by = fmt.Sprintf("%s, %s ago", l.Source, ago(max(0, now.Sub(l.At).Seconds())))
		}
		g.Add(l.Client, l.Role, l.Planned, l.Served, figure(l.Before), figure(&l.Predicted), figure(l.Measured), by, string(l.Finding))
	}
	g.Render(w)
	fmt.Fprintln(w)
	showProgress(w, r.Progress)
	if len(r.Drift) == 0 {
		fmt.Fprintln(w, "The cluster matches the plan.")
	}
	for _, drift := range r.Drift {
		fmt.Fprintf(w, "Drift: %s.\n", cli.Visible(drift))
	}
	if slices.ContainsFunc(r.Lines, func(l api.RolloutLine) bool { return l.Finding == api.Unmeasured }) {
		fmt.Fprintln(w, "A location is measured when its users open the app, or when you run `tradepost wan probe --from-here` there.")
	}
}

func placementHistory(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "history",
		Short:   "List rollouts, newest first",
		Example: `  tradepost plan history`,
		Args:    cli.Want(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			cl, err := c.Client()
			if err != nil {
				return err
			}
			p, err := cl.Placement(cmd.Context(), crm.Demand{})
			if err != nil {
				return err
			}
			if p.Plan == nil {
				return c.Print(cli.List(p.History), func(w io.Writer) { fmt.Fprintln(w, "No plan has been applied.") })
			}
			all := append([]api.Progress{p.Progress}, p.History...)
			return c.Print(cli.List(all), func(w io.Writer) { showRollouts(w, all, c.Now().Location()) })
		},
	}
}

func showRollouts(w io.Writer, all []api.Progress, zone *time.Location) {
	g := cli.Columns("serial", "plan", "started by", "started", "duration", "steps", "state", "reason")
	for _, p := range all {
		plan, took := fmt.Sprintf("%.12s", p.Digest), ""
		if p.Reverses != 0 {
			plan = fmt.Sprintf("rollback of %d", p.Reverses)
		}
		if !p.Ended.IsZero() {
			took = p.Ended.Sub(p.Began).String()
		}
		g.Add(p.Serial, plan, p.By, p.Began.In(zone).Format(time.DateTime), took, fmt.Sprintf("%d/%d", p.Done, p.Steps), string(p.State), p.Reason)
	}
	g.Render(w)
}
