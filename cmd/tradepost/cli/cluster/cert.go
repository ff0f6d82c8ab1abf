package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func certCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "cert", Short: "Manage cluster certificates"}, certRotate(c))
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

func timeCell(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02 15:04:05 UTC")
}
