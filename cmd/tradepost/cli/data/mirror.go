package data

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

func mirrorCommand(c *cli.Env) *cobra.Command {
	status := &cobra.Command{Use: "status", Short: "Show the settings, the lag and any error", Args: cli.WantArgs(),
		Example: "  tradepost export mirror status"}
	status.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
		s, err := cl.Mirror().Status(ctx)
		if err != nil {
			return err
		}
		return printMirror(c, s)
	})
	remove := &cobra.Command{Use: "remove", Short: "Stop the mirror and leave its tables", Args: cli.WantArgs(),
		Example: "  tradepost export mirror remove"}
	remove.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
		if err := c.Confirm("remove the mirror"); err != nil {
			return err
		}
		s, err := cl.Mirror().Remove(ctx)
		if err != nil {
			return err
		}
		c.Note("erasures no longer reach the tables in PostgreSQL; drop their schema if you do not need them")
		return printMirror(c, s)
	})
	return cli.CommandGroup(&cobra.Command{Use: "mirror", Short: "Keep a copy of the records in PostgreSQL",
		Long: `Keep a copy of the records in your PostgreSQL database, for SQL and BI tools. Run these
commands against a master. See docs/api/postgresql.md.`}, mirrorSet(c), status, remove)
}

func mirrorSet(c *cli.Env) *cobra.Command {
	var in api.MirrorInput
	var passwordFile, caFile string
	cmd := &cobra.Command{Use: "set [URL]", Short: "Set up or change the mirror", Args: cli.WantArgs("[URL]"),
		Long: `Check the database, save the settings, and start a copy of all records. Omitted settings
keep their values.

The mirror has what its service account may export, without encrypted fields. By default,
that is every record. Queries in PostgreSQL are not in Tradepost's audit log.`,
		Example: `  tradepost export mirror set postgres://tradepost@10.0.0.5/analytics --password-file pg.txt
  tradepost export mirror set --schema europe --role analysts`}
	f := cmd.Flags()
	f.StringVar(&in.Schema, "schema", "", "schema for the tables (default at first: tradepost)")
	f.StringVar(&in.ServiceAccount, "service-account", "", "service account to read as; --role creates it (default at first: mirror)")
	f.StringVar(&in.Role, "role", "", "role of a service account that the mirror creates (default at first: mirror)")
	f.StringVar(&passwordFile, "password-file", "", "file with the PostgreSQL password, or - for standard input")
	f.StringVar(&caFile, "database-ca", "", "PEM file with the CA certificate of the PostgreSQL server")
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		if len(args) > 0 {
			in.URL = args[0]
		}
		for value, file := range map[*string]string{&in.Password: passwordFile, &in.CACertificate: caFile} {
			if file == "" {
				continue
			}
			b, err := cli.ReadInput(c, file, crm.MaxText)
			if err != nil {
				return err
			}
			*value = strings.TrimRight(string(b), "\r\n")
		}
		s, err := cl.Mirror().Set(ctx, in)
		if err != nil {
			return err
		}
		c.Note("the copy has started; to see its progress, run `tradepost export mirror status`")
		return printMirror(c, s)
	})
	return cmd
}

func printMirror(c *cli.Env, s api.MirrorStatus) error {
	return c.Print(cli.NewDetail(s), func(w io.Writer) {
		g := cli.NewGrid("field", "value")
		g.NoTruncate = true
		if g.Add("state", string(s.State)); s.State != api.MirrorOff {
			g.Add("url", s.URL)
			g.Add("schema", s.Schema)
			g.Add("service account", s.ServiceAccount)
			g.Add("lag", fmt.Sprintf("%.1fs", s.LagSeconds))
		}
		if s.TablesLeft > 0 {
			g.Add("copied", fmt.Sprintf("%d of %d tables, %d rows", s.Tables-s.TablesLeft, s.Tables, s.RowsCopied))
		}
		if s.Error != "" {
			g.Add("error", s.Error)
		}
		for _, warning := range s.Warnings {
			g.Add("warning", warning)
		}
		g.Render(w)
	})
}
