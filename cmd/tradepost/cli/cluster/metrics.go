package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io/fs"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/configs/grafana"
	"github.com/tradepost-crm/tradepost/configs/monitoring"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

const (
	metricsAccount = "prometheus"
	metricsKeyDays = 365
)

func metricsCommand(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "metrics DIR",
		Short: "Write a Prometheus configuration, alert rules and dashboards",
		Long: `Write everything that Prometheus and Grafana need to DIR: prometheus.yml, alert rules,
dashboards, and a key that can only read metrics. Prometheus scrapes the masters, which
report the health, lag and latency of every branch. Run this against a master or a host.

Run it again after an upgrade, and after adding or removing a master. It replaces the
files, but keeps the key in DIR and extends it to a year from now. An alert fires 30 days
before the key expires. If DIR has no key, a new one replaces the previous key.`,
		Example: `  sudo tradepost operator metrics monitoring
  prometheus --config.file monitoring/prometheus.yml`,
		Args: cli.WantArgs("DIR"),
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
			m := monitoringSetup{c, cl, args[0]}
			if err := m.run(ctx); err != nil {
				return err
			}
			c.Note("Prometheus must be able to read %s. Only the owner of that file can read it.", filepath.Join(m.dir, monitoring.TokenFile))
			return cli.PrintDone(c, "wrote", filepath.Join(m.dir, monitoring.ConfigFile))
		}),
	}
}

type monitoringSetup struct {
	env    *cli.Env
	client *client.Client
	dir    string
}

func (m monitoringSetup) run(ctx context.Context) error {
	var s api.Status
	switch err := m.client.Diagnostics().Status(ctx, &s); {
	case err != nil:
		return err
	case s.ReplicaStatus != nil:
		return cli.UsageError("--addr", "node %d is a replica; run this command against a master", s.Node)
	case s.Role == api.RoleHost:
		return cmp.Or(m.writeToken(auth.MetricsBearer(m.client.Token)), m.writeConfig(ctx, []string{s.Site}, monitoring.HostRules()))
	}
	urls, err := m.masterURLs(ctx)
	if err != nil {
		return err
	}
	if err := m.issueKey(ctx); err != nil {
		return err
	}
	for _, d := range grafana.Dashboards() {
		if err := m.write(filepath.Join("dashboards", d.FileName()), d.JSON(), 0o644); err != nil {
			return err
		}
	}
	return m.writeConfig(ctx, urls, monitoring.Rules())
}

func (m monitoringSetup) masterURLs(ctx context.Context) (urls []string, err error) {
	nodes, err := m.client.Nodes().List(ctx)
	for _, n := range withoutRemoved(nodes) {
		switch {
		case n.Role != "master":
		case n.URL == "":
			return nil, &crm.Error{Code: crm.CodeGuard, Item: fmt.Sprintf("node %d", n.Node),
				Message: "Prometheus cannot scrape a master without a URL; set url in its configuration"}
		case slices.Contains(urls, n.URL):
			m.env.Note("Several masters share %s. List each one's own address in %s.", n.URL, monitoring.ConfigFile)
		default:
			urls = append(urls, n.URL)
		}
	}
	return urls, err
}

func (m monitoringSetup) writeConfig(ctx context.Context, urls []string, rules monitoring.RuleFile) error {
	var targets []monitoring.Target
	for _, text := range urls {
		u, err := url.Parse(text)
		if err != nil {
			return err
		}
		targets = append(targets, monitoring.Target{URL: u, WebCA: u.Scheme == "https" && !nodeurl.HasPublicName(text)})
	}
	if slices.ContainsFunc(targets, func(t monitoring.Target) bool { return t.WebCA }) {
		ca, err := m.client.Diagnostics().WebCA(ctx)
		if err != nil {
			return err
		}
		if err := m.write(monitoring.CAFile, ca, 0o644); err != nil {
			return err
		}
	}
	return cmp.Or(m.write(monitoring.RulesFile, rules.YAML(), 0o644), m.write(monitoring.ConfigFile, monitoring.Config(targets), 0o644))
}

// issueKey creates or extends the service account. It writes a new key to the directory before that replaces the old one.
func (m monitoringSetup) issueKey(ctx context.Context) error {
	const entity = "service_account"
	page, _, err := m.client.Records().Page(ctx, entity, client.Query{Filter: fmt.Sprintf("name == %q", metricsAccount)})
	if err != nil {
		return err
	}
	account := append(page.Items, api.Record{})[0]
	if account.Text(field.Roles) != "" {
		return &crm.Error{Code: crm.CodeExists, Item: metricsAccount,
			Message: "a service account with this name can read more than metrics; rename or remove it"}
	}
	now := m.env.Now().UTC()
	fields := api.Fields{"until": now.AddDate(0, 0, metricsKeyDays), "idle_days": metricsKeyDays, "started": now, "active": true}
	saved, _ := m.env.ReadFile(filepath.Join(m.dir, monitoring.TokenFile)) // a key that cannot be read is replaced
	if hashKey(strings.TrimSpace(string(saved))) != account.Text(field.TokenHash) || account.Text(field.Active) == "false" {
		key, err := auth.NewBearer(rand.Reader)
		if err == nil {
			err = m.writeToken(key)
		}
		if err != nil {
			return err
		}
		fields["token_hash"], fields["old_token_hash"] = hashKey(key), nil
	}
	if account.ID == "" {
		fields["name"] = metricsAccount
		_, err = m.client.Records().Create(ctx, entity, fields, 0)
		return err
	}
	if _, err = m.client.Records().Patch(ctx, entity, account.ID, account.ETag, fields, 0); err == nil && fields["token_hash"] != nil {
		m.env.Note("The previous metrics key is no longer valid.")
	}
	return err
}

func hashKey(key string) string { return fmt.Sprintf("%x", auth.HashBearer(key)) }

func (m monitoringSetup) writeToken(token string) error {
	return m.write(monitoring.TokenFile, []byte(token+"\n"), 0o600)
}

func (m monitoringSetup) write(name string, content []byte, mode fs.FileMode) error {
	path := filepath.Join(m.dir, name)
	if err := cmp.Or(m.env.MkdirAll(filepath.Dir(path), 0o755), m.env.WriteFile(path, content, mode)); err != nil {
		return cli.UsageError(path, "%s; choose a directory that you can write to", cli.ErrorCause(err))
	}
	return nil
}
