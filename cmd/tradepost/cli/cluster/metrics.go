package cluster

import (
	"fmt"
	"io"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/configs/grafana"
	"github.com/tradepost-crm/tradepost/configs/monitoring"
)

func metricsCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "metrics",
		Short: "Print the metrics catalog, alert rules and dashboards",
		Long: `Print the metrics catalog, Prometheus rules and Grafana dashboards for this version.
These commands do not contact a node. See docs/operations/monitoring.md.`,
	},
		metricsCatalog(c), metricsRules(c), metricsDashboard(c))
}

func metricsCatalog(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "catalog [WORD]",
		Short:   "List metrics, optionally filtered by a search word",
		Example: "  tradepost operator metrics catalog outbox",
		Args:    cli.WantArgs("[WORD]"),
		RunE: func(_ *cobra.Command, args []string) error {
			word := strings.ToLower(strings.Join(args, ""))
			lacksWord := func(m monitoring.Metric) bool { return !strings.Contains(strings.ToLower(m.Name+" "+m.Help), word) }
			metrics := slices.DeleteFunc(monitoring.Catalog(), lacksWord)
			if len(metrics) == 0 {
				c.Note("No metric name or description contains %q.", word)
			}
			return c.Print(cli.NewListing(metrics), func(w io.Writer) {
				for _, m := range metrics {
					labels := strings.TrimSuffix("{"+strings.Join(m.Labels, ",")+"}", "{}")
					fmt.Fprintf(w, "%s%s  %s, at %s\n    %s\n", m.Name, labels, m.Type, strings.Join(m.Roles, " and "), m.Help)
				}
			})
		},
	}
}

func metricsRules(c *cli.Env) *cobra.Command {
	var o monitoring.Options
	cmd := &cobra.Command{Use: "rules", Short: "Print recording and alert rules for Prometheus", Args: cli.WantArgs(),
		Example: "  tradepost operator metrics rules > /etc/prometheus/tradepost.rules.yaml"}
	cmd.Flags().StringVar(&o.Job, "job", monitoring.DefaultJob, "name of the Prometheus job that scrapes the nodes")
	cmd.Flags().StringVar(&o.Runbooks, "runbooks", monitoring.DefaultRunbooks, "runbook URL for alerts to link to (a copy of docs/operations/runbooks.md)")
	cmd.RunE = func(*cobra.Command, []string) error {
		if u, err := url.Parse(o.Runbooks); err != nil || u.Host == "" || strings.ContainsAny(o.Runbooks, "#{") {
			return cli.UsageError("--runbooks", "invalid URL %q: use a page URL such as https://wiki.example.com/tradepost/alerts", o.Runbooks)
		}
		rules := monitoring.Rules(o)
		if c.Format == cli.FormatJSON {
			return c.Print(rules, nil)
		}
		_, err := c.Stdout.Write(rules.YAML())
		return err
	}
	return cmd
}

func metricsDashboard(c *cli.Env) *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:     "dashboard [NAME]",
		Short:   "Print a Grafana dashboard or write all to a directory",
		Long:    "Print a dashboard as JSON for import into Grafana, or write provisioning files with --to.\n\nDashboards:",
		Example: "  tradepost operator metrics dashboard fleet > fleet.json\n  tradepost operator metrics dashboard --to /var/lib/grafana/dashboards",
		Args:    cli.WantArgs("[NAME]"),
	}
	dashboards := grafana.Dashboards()
	for _, d := range dashboards {
		cmd.Long += fmt.Sprintf("\n  %-8s %s", d.Name, d.Description)
		cmd.ValidArgs = append(cmd.ValidArgs, d.Name)
	}
	cmd.Flags().StringVar(&dir, "to", "", "directory to write tradepost-NAME.json to; writes all dashboards if NAME is omitted")
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		selected := slices.DeleteFunc(slices.Clone(dashboards), func(d grafana.Dashboard) bool { return len(args) > 0 && d.Name != args[0] })
		switch names := strings.Join(cmd.ValidArgs, ", "); {
		case len(selected) == 0:
			return cli.UsageError(args[0], "no such dashboard; available dashboards: %s", names)
		case dir != "":
			return writeDashboards(c, dir, selected)
		case len(args) == 0:
			return cli.UsageError("NAME", "specify one of %s, or pass --to DIR to write all dashboards", names)
		}
		_, err := c.Stdout.Write(selected[0].JSON())
		return err
	}
	return cmd
}

func writeDashboards(c *cli.Env, dir string, dashboards []grafana.Dashboard) error {
	if err := c.MkdirAll(dir, 0o755); err != nil {
		return cli.UsageError("--to", "%s: %s", dir, cli.ErrorCause(err))
	}
	for _, d := range dashboards {
		path := filepath.Join(dir, d.FileName())
		if err := c.WriteFile(path, d.JSON(), 0o644); err != nil {
			return cli.UsageError("--to", "%s: %s", path, cli.ErrorCause(err))
		}
		c.Note("Wrote %s", path)
	}
	return nil
}
