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
	return cli.Grouped(&cobra.Command{Use: "cert", Short: "The certificates of the cluster"}, certList(c), certRotate(c))
}

func certList(c *cli.Env) *cobra.Command {
	var detailed bool
	cmd := &cobra.Command{
		Use: "list", Short: "List when the certificates of the CA and of all nodes end",
		Long: `List the certificate of the cluster's CA, those of the node that is asked, and those
of all other nodes as they have told last.`,
		Args: cli.Want(),
	}
	cli.DetailedFlag(cmd, &detailed, "one ends within 14 days")
	cmd.RunE = cli.AtNode(c, func(ctx context.Context, cl *client.Client, _ []string) error {
		certs, err := cl.Certificates(ctx)
		if err != nil {
			return err
		}
		nodes, err := cl.Nodes(ctx)
		if err != nil {
			return err
		}
		for _, n := range nodes {
			if !n.Self && n.Status != "removed" {
				certs = append(certs, api.Certificate{Kind: "node", Node: n.Node, Site: n.Site, Ends: cmp.Or(n.Vitals, &api.Vitals{}).CertificateEnds})
			}
		}
		slices.SortStableFunc(certs, func(a, b api.Certificate) int { return cmp.Compare(a.Node, b.Node) })
		ending := slices.ContainsFunc(certs, func(x api.Certificate) bool {
			return !x.Ends.IsZero() && x.Ends.Sub(c.Now()) < preflight.CertificateWarning
		})
		if ending {
			c.Note("a certificate ends soon or has ended: `tradepost doctor` at its node says what to do")
		}
		return cmp.Or(printCertificates(c, certs), cli.Attention(detailed && ending))
	})
	return cmd
}

func printCertificates(c *cli.Env, certs []api.Certificate) error {
	g := cli.Columns("kind", "node", "site", "ends", "left", "serial")
	for _, x := range certs {
		number, left := "", ago(x.Ends.Sub(c.Now()).Seconds())
		if x.Node != 0 {
			number = fmt.Sprint(x.Node)
		}
		if x.Ends.IsZero() {
			left = "not told"
		} else if x.Ends.Before(c.Now()) {
			left = "ended"
		}
		g.Add(x.Kind, number, x.Site, timeCell(x.Ends), left, x.Serial)
	}
	return c.Print(cli.List(certs), g.Render)
}

func certRotate(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "rotate", Short: "Get the node a new certificate now, without a restart",
		Long: `Get the node at --addr a new certificate for a year. It does so by itself when a third
of the time is left; a replica has to reach a master for it. The node keeps its key, by
which its audit log is signed. If the key was stolen, remove the node and join a new
one: only that has the old certificate refused.`,
		Args: cli.Want(),
		RunE: cli.AtNode(c, func(ctx context.Context, cl *client.Client, _ []string) error {
			if err := cl.RotateCertificate(ctx); err != nil {
				return err
			}
			certs, err := cl.Certificates(ctx)
			if err != nil {
				return err
			}
			return printCertificates(c, slices.DeleteFunc(certs, func(x api.Certificate) bool { return x.Kind != "node" }))
		}),
	}
}
