package cluster

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func tokenCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "token", Short: "Admit new nodes"}, tokenCreate(c))
}

func tokenCreate(c *cli.Env) *cobra.Command {
	var site, role string
	var ttl time.Duration
	cmd := &cobra.Command{
		Use: "create --site NAME", Short: "Print a join string, which lets one new node join, once",
		Long: `Print a join string for tradepost join. It is a secret until used, and works once
and only until --ttl has passed. Ask a master.`,
		Example: `  tradepost token create --site lisbon --ttl 2h >join.txt`,
		Args:    cli.Want(),
	}
	f := cmd.Flags()
	f.StringVar(&site, "site", "", "site of the new node")
	f.StringVar(&role, "role", "replica", "role of the new node: replica or master")
	f.DurationVar(&ttl, "ttl", 24*time.Hour, "how long the join string is valid")
	cli.Complete(cmd, "role", "replica", "master")
	c.CompleteFlag(cmd, "site", cli.Named("site", "name"))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if site == "" {
			return cli.Usage("--site", "name the site of the new node; tradepost site list shows them")
		}
		cl, err := c.Client()
		if err != nil {
			return err
		}
		t, err := cl.CreateToken(cmd.Context(), site, role, ttl)
		if err != nil {
			return err
		}
		v := struct {
			SchemaVersion int `json:"schema_version"`
			api.JoinToken
		}{cli.SchemaVersion, t}
		return c.Print(v, func(w io.Writer) { fmt.Fprintln(w, t.Token) })
	}
	return cmd
}
