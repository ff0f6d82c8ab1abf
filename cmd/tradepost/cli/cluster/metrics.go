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
	return cli.Grouped(&cobra.Command{Use: "metrics", Short: "Print the catalogue of metrics, rules for Prometheus, dashboards for Grafana",
		Long: "Print what fits the metrics of this release. No node is asked. See docs/observe.md."},
		metricsCatalogue(c), metricsRules(c), metricsDashboard(c))
}

func metricsCatalogue(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "catalogue [WORD]", Aliases: []string{"catalog"}, Short: "List the metrics of nodes, or those with a word in name or meaning", Args: cli.Want("[WORD]"),
		Example: "  tradepost metrics catalogue outbox",
		RunE: func(_ *cobra.Command, args []string) error {
			word := strings.ToLower(strings.Join(args, ""))
			found := slices.DeleteFunc(monitoring.Catalogue(), func(m monitoring.Metric) bool { return !strings.Contains(strings.ToLower(m.Name+" "+m.Help), word) })
			if len(found) == 0 {
				c.Note("No metric has %q in its name or meaning", word)
			}
			return c.Print(cli.List(found), func(w io.Writer) {
				for _, m := range found {
					labels := strings.TrimSuffix("{"+strings.Join(m.Labels, ",")+"}", "{}")
					fmt.Fprintf(w, "%s%s  %s, at %s\n    %s\n", m.Name, labels, m.Type, strings.Join(m.Roles, " and "), m.Help)
				}
			})
		}}
}

func metricsRules(c *cli.Env) *cobra.Command {
	var o monitoring.Options
	cmd := &cobra.Command{Use: "rules", Short: "Print recording and alert rules for Prometheus", Args: cli.Want(),
		Example: "  tradepost metrics rules > /etc/prometheus/tradepost.rules.yaml"}
	cmd.Flags().StringVar(&o.Job, "job", monitoring.DefaultJob, "name of the job that scrapes the nodes")
	cmd.Flags().StringVar(&o.Runbooks, "runbooks", monitoring.DefaultRunbooks, "URL of docs/alerts.md, to which alerts link")
	cmd.RunE = func(*cobra.Command, []string) error {
		if u, err := url.Parse(o.Runbooks); err != nil || u.Host == "" || strings.ContainsAny(o.Runbooks, "#{") {
			return cli.Usage("--runbooks", "%q is not the URL of a page, as https://wiki.example.com/tradepost/alerts", o.Runbooks)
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
	cmd := &cobra.Command{Use: "dashboard [NAME]", Short: "Print a dashboard for Grafana, or write all into a directory", Args: cli.Want("[NAME]"),
		Long:    "Print a dashboard as JSON for Grafana's import, or write files for its provisioning.\n",
		Example: "  tradepost metrics dashboard fleet > fleet.json\n  tradepost metrics dashboard --to /var/lib/grafana/dashboards"}
	boards := grafana.Dashboards()
	for _, d := range boards {
		cmd.Long += fmt.Sprintf("\n  %-8s %s", d.Name, d.About)
		cmd.ValidArgs = append(cmd.ValidArgs, d.Name)
	}
	cmd.Flags().StringVar(&dir, "to", "", "write tradepost-NAME.json into this directory; without NAME, of all")
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		chosen := slices.DeleteFunc(slices.Clone(boards), func(d grafana.Dashboard) bool { return len(args) > 0 && d.Name != args[0] })
		switch names := strings.Join(cmd.ValidArgs, ", "); {
		case len(chosen) == 0:
			return cli.Usage(args[0], "no such dashboard; there are %s", names)
		case dir != "":
			return writeDashboards(c, dir, chosen)
		case len(args) == 0:
			return cli.Usage("NAME", "name one of %s, or write all with --to DIR", names)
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
