package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/server/preflight"
)

func certCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "cert", Short: "Manage cluster certificates"}, certList(c), certRotate(c))
}

func certList(c *cli.Env) *cobra.Command {
	var detailed bool
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List certificates and their expiration dates",
		Long: `List the certificates of the node at --addr, and the expiration date that each other
node last reported. A master also names the branches that wait for approval.`,
		Example: `  tradepost operator cert list`,
		Args:    cli.WantArgs(),
	}
	cli.AddDetailedExitCodeFlag(cmd, &detailed, "a certificate expires within 14 days")
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
		certs, err := cl.Certificates().List(ctx)
		if err != nil {
			return err
		}
		nodes, err := cl.Nodes().List(ctx)
		if err != nil {
			return err
		}
		waiting := false
		for _, n := range nodes {
			if e := n.Enrollment; e != nil {
				waiting = true
				c.Note("%s waits for approval. If the branch shows the same code, run `tradepost node approve %d %s`.", n.Site, n.Node, e.Code)
			}
			if !n.Self && n.Status != "removed" {
				expiresAt := cmp.Or(n.Health, &api.NodeHealth{}).CertificateExpiresAt
				certs = append(certs, api.Certificate{Kind: "node", Node: n.Node, Site: n.Site, ExpiresAt: expiresAt})
			}
		}
		slices.SortStableFunc(certs, func(a, b api.Certificate) int { return cmp.Compare(a.Node, b.Node) })
		expiring := slices.ContainsFunc(certs, func(x api.Certificate) bool {
			return !x.ExpiresAt.IsZero() && x.ExpiresAt.Sub(c.Now()) < preflight.CertificateWarningPeriod
		})
		if expiring {
			c.Note("A certificate has expired or expires soon. Run `tradepost doctor` on its node for instructions.")
		}
		return cmp.Or(printCertificates(c, certs), cli.NeedsReviewIf(detailed && (expiring || waiting)))
	})
	return cmd
}

func printCertificates(c *cli.Env, certs []api.Certificate) error {
	g := cli.NewGrid("kind", "node", "site", "expires", "remaining", "serial")
	for _, x := range certs {
		remaining := formatSeconds(x.ExpiresAt.Sub(c.Now()).Seconds())
		if x.ExpiresAt.IsZero() {
			remaining = "unknown"
		} else if x.ExpiresAt.Before(c.Now()) {
			remaining = "expired"
		}
		g.Add(x.Kind, fmt.Sprint(x.Node), x.Site, timeCell(x.ExpiresAt), remaining, x.Serial)
	}
	return c.Print(cli.NewListing(certs), g.Render)
}

func certRotate(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "rotate",
		Short: "Renew a node's certificate without a restart",
		Long: `Issue a new one-year certificate for the node at --addr. Nodes renew automatically when
a third of the validity period remains. A replica must be online to renew.

The node keeps its private key, which also signs its audit log. If the key was stolen,
drain the node and replace it. That is the only way to revoke the old certificate.`,
		Example: `  tradepost operator cert rotate --addr https://lisbon.example.com`,
		Args:    cli.WantArgs(),
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
			if err := cl.Certificates().Rotate(ctx); err != nil {
				return err
			}
			certs, err := cl.Certificates().List(ctx)
			if err != nil {
				return err
			}
			return printCertificates(c, slices.DeleteFunc(certs, func(x api.Certificate) bool { return x.Kind != "node" }))
		}),
	}
}
