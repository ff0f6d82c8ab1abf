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
	return cli.Grouped(&cobra.Command{
		Use:   "metrics",
		Short: "Print the metrics catalog, alert rules and dashboards",
		Long: `Print the metrics catalog, Prometheus rules and Grafana dashboards for this version.
These commands do not contact a node. See docs/observe.md.`,
	},
		metricsCatalogue(c), metricsRules(c), metricsDashboard(c))
}

func metricsCatalogue(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "catalog [WORD]",
		Short:   "List metrics, optionally filtered by a search word",
		Example: "  tradepost operator metrics catalog outbox",
		Args:    cli.Want("[WORD]"),
		RunE: func(_ *cobra.Command, args []string) error {
			word := strings.ToLower(strings.Join(args, ""))
			found := slices.DeleteFunc(monitoring.Catalogue(), func(m monitoring.Metric) bool { return !strings.Contains(strings.ToLower(m.Name+" "+m.Help), word) })
			if len(found) == 0 {
				c.Note("No metric name or description contains %q.", word)
			}
			return c.Print(cli.List(found), func(w io.Writer) {
				for _, m := range found {
					labels := strings.TrimSuffix("{"+strings.Join(m.Labels, ",")+"}", "{}")
					fmt.Fprintf(w, "%s%s  %s, at %s\n    %s\n", m.Name, labels, m.Type, strings.Join(m.Roles, " and "), m.Help)
				}
			})
		},
	}
}

func metricsRules(c *cli.Env) *cobra.Command {
	var o monitoring.Options
	cmd := &cobra.Command{Use: "rules", Short: "Print recording and alert rules for Prometheus", Args: cli.Want(),
		Example: "  tradepost operator metrics rules > /etc/prometheus/tradepost.rules.yaml"}
	cmd.Flags().StringVar(&o.Job, "job", monitoring.DefaultJob, "name of the Prometheus job that scrapes the nodes")
	cmd.Flags().StringVar(&o.Runbooks, "runbooks", monitoring.DefaultRunbooks, "runbook URL for alerts to link to (a copy of docs/alerts.md)")
	cmd.RunE = func(*cobra.Command, []string) error {
		if u, err := url.Parse(o.Runbooks); err != nil || u.Host == "" || strings.ContainsAny(o.Runbooks, "#{") {
			return cli.Usage("--runbooks", "invalid URL %q: use a page URL such as https://wiki.example.com/tradepost/alerts", o.Runbooks)
		}
		rules := monitoring.Rules(o)
		if c.Form == cli.FormJSON {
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
		Args:    cli.Want("[NAME]"),
	}
	boards := grafana.Dashboards()
	for _, d := range boards {
		cmd.Long += fmt.Sprintf("\n  %-8s %s", d.Name, d.About)
		cmd.ValidArgs = append(cmd.ValidArgs, d.Name)
	}
	cmd.Flags().StringVar(&dir, "to", "", "directory to write tradepost-NAME.json to; writes all dashboards if NAME is omitted")
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		chosen := slices.DeleteFunc(slices.Clone(boards), func(d grafana.Dashboard) bool { return len(args) > 0 && d.Name != args[0] })
		switch names := strings.Join(cmd.ValidArgs, ", "); {
		case len(chosen) == 0:
			return cli.Usage(args[0], "no such dashboard; available dashboards: %s", names)
		case dir != "":
			return writeDashboards(c, dir, chosen)
		case len(args) == 0:
			return cli.Usage("NAME", "specify one of %s, or pass --to DIR to write all dashboards", names)
		}
		_, err := c.Stdout.Write(chosen[0].JSON())
		return err
	}
	return cmd
}

func writeDashboards(c *cli.Env, dir string, boards []grafana.Dashboard) error {
	if err := c.MkdirAll(dir, 0o755); err != nil {
		return cli.Usage("--to", "%s: %s", dir, cli.Reason(err))
	}
	for _, d := range boards {
		path := filepath.Join(dir, d.File())
		if err := c.WriteFile(path, d.JSON(), 0o644); err != nil {
			return cli.Usage("--to", "%s: %s", path, cli.Reason(err))
		}
		c.Note("Wrote %s", path)
	}
	return nil
}
