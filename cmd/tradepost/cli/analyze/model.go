package analyze

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

func modelCommand(c *cli.Env) *cobra.Command {
	remove := &cobra.Command{
		Use: "remove NAME", Short: "Remove a model and its history", Args: cli.WantArgs("NAME"),
		Example: "  tradepost analyze model remove lead-score",
	}
	remove.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		if err := c.Confirm("remove the model " + args[0] + " and its history"); err != nil {
			return err
		}
		if err := cl.Models().Remove(ctx, args[0]); err != nil {
			return err
		}
		return cli.PrintDone(c, "removed", "model "+args[0])
	})
	group := &cobra.Command{
		Use:   "model",
		Short: "Manage models that are refitted on a schedule",
		Long: "A model is a saved analysis. The masters fit it to the records of all territories,\n" +
			"and send its parameters to every branch. Only an administrator can change models, at a master.",
	}
	return cli.CommandGroup(group, modelFit(c), modelList(c), remove)
}

func modelFit(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "fit NAME [KIND [SETTING=VALUE...]]",
		Short: "Fit a new or existing model to the current records",
		Args:  cli.WantArgs("NAME", "[KIND]", "[SETTING=VALUE...]"),
		Long: `Fit a model to the current records. With KIND, first create the model or replace its whole
definition; new settings discard the parameters and the history. "tradepost analyze model
list" shows the kinds and their settings.`,
		Example: `  tradepost analyze model fit lead-score score entity=lead --schedule daily
  tradepost analyze model fit lead-score`,
	}
	schedule := cmd.Flags().String("schedule", "weekly", "how often to refit: daily, weekly, monthly or manual")
	cli.CompleteFlagChoices(cmd, "schedule", "daily", "weekly", "monthly", "manual")
	return awaitsFit(c, cmd, func(ctx context.Context, models client.Models, args []string) (api.Model, error) {
		if len(args) == 1 {
			if cmd.Flags().Changed("schedule") {
				return api.Model{}, cli.UsageError("--schedule", "is part of the definition; pass KIND and the settings too")
			}
			return models.Refit(ctx, args[0])
		}
		def := api.ModelDefinition{Name: args[0], Kind: args[1], Schedule: *schedule, Settings: map[string]string{}}
		for _, arg := range args[2:] {
			name, value, ok := strings.Cut(arg, "=")
			if !ok {
				return api.Model{}, cli.UsageError(arg, "write a setting as SETTING=VALUE")
			}
			def.Settings[name] = value
		}
		m, err := models.Save(ctx, def)
		if err != nil || m.Pending {
			return m, err
		}
		return models.Refit(ctx, m.Name) // the settings are unchanged
	})
}

// awaitsFit makes cmd call request, wait for the fit, and fail if the fit does.
func awaitsFit(c *cli.Env, cmd *cobra.Command, request func(context.Context, client.Models, []string) (api.Model, error)) *cobra.Command {
	detach := cmd.Flags().Bool("detach", false, "do not wait for the fit")
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		m, err := request(ctx, cl.Models(), args)
		if err == nil && m.Pending && !*detach {
			c.Note("waiting for the fit; it continues if you interrupt this command")
			m, err = cl.Models().Await(ctx, m.Name)
		}
		if err != nil {
			return err
		}
		if err := printModel(c, m); err != nil || m.Pending || m.History[0].Code == "" {
			return err
		}
		return &crm.Error{Code: crm.Code(m.History[0].Code), Op: "fit model", Item: m.Name, Message: m.Error}
	})
	return cmd
}

func modelList(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "list [NAME]", Short: "List the models and their kinds, or the settings and back-tests of one",
		Args:    cli.WantArgs("[NAME]"),
		Example: "  tradepost analyze model list\n  tradepost analyze model list lead-score",
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
			if len(args) > 0 {
				m, err := cl.Models().Get(ctx, args[0])
				if err != nil {
					return err
				}
				return printModel(c, m)
			}
			list, err := cl.Models().List(ctx)
			if err != nil {
				return err
			}
			g := cli.NewGrid("name", "kind", "schedule", "status", "fitted")
			for _, m := range list.Items {
				fitted := "never"
				if m.Fit != nil {
					fitted = m.Fit.At.In(c.Location()).Format(time.DateTime)
				}
				g.Add(m.Name, m.Kind, m.Schedule, modelStatus(m), fitted)
			}
			kinds := cli.NewGrid("available kind", "settings")
			kinds.NoTruncate = true
			for _, k := range list.Kinds {
				kinds.Add(k.Name, strings.Join(k.Settings, ", "))
			}
			output := struct {
				SchemaVersion int `json:"schema_version"`
				api.ModelList
			}{cli.SchemaVersion, list}
			return c.Print(output, func(w io.Writer) {
				g.Render(w)
				fmt.Fprintln(w)
				kinds.Render(w)
			})
		})}
}

func modelStatus(m api.Model) string {
	switch {
	case m.Pending:
		return "fitting"
	case m.Fit == nil:
		return "fit failed"
	case m.Error != "":
		return "refit failed; previous parameters kept"
	case m.Fit.Backtest == nil:
		return "ready; not back-tested"
	case !m.Fit.Backtest.BeatsBaseline():
		return "ready; no better than the baseline"
	}
	return "ready"
}

func printModel(c *cli.Env, m api.Model) error {
	return c.Print(cli.NewDetail(m), func(w io.Writer) {
		fmt.Fprintf(w, "%s (%s, %s): %s\n", m.Name, m.Kind, m.Schedule, modelStatus(m))
		for _, name := range slices.Sorted(maps.Keys(m.Settings)) {
			fmt.Fprintf(w, "  %s=%s\n", name, cli.Sanitize(m.Settings[name]))
		}
		if m.Error != "" {
			fmt.Fprintln(w, "error:", cli.Sanitize(m.Error))
		}
		if m.NextFit != nil {
			fmt.Fprintln(w, "next fit:", m.NextFit.In(c.Location()).Format(time.DateTime))
		}
		g := cli.NewGrid("time", "records", "result")
		g.NoTruncate = true
		for _, f := range m.History {
			g.Add(f.At.In(c.Location()).Format(time.DateTime), f.Records, cmp.Or(f.Error, strings.TrimSpace(formatBacktest(f.Backtest)+" "+f.Note)))
		}
		g.Render(w)
	})
}

// formatBacktest returns one sentence, or "" for nil.
func formatBacktest(b *api.Backtest) string {
	if b == nil {
		return ""
	}
	verdict := "no better than"
	if b.BeatsBaseline() {
		verdict = "better than"
	}
	format := func(x float64) string { return fmt.Sprintf("%.4g", x) }
	if b.Metric == "wape" || b.Metric == "hit_rate" {
		format = func(x float64) string { return fmt.Sprintf("%.1f%%", 100*x) }
	}
	predictions, metric := cli.FormatCount(b.Cases, "prediction"), cmp.Or(metricNames[b.Metric], b.Metric)
	summary := fmt.Sprintf("Back-test on %s from %s to %s: %s %s, %s %s for the baseline (%s).",
		predictions, b.From, b.To, metric, format(b.Model), verdict, format(b.Baseline), b.BaselineName)
	return strings.ReplaceAll(summary, "_", " ")
}

var metricNames = map[string]string{"wape": "relative error", "brier_score": "Brier score"}
