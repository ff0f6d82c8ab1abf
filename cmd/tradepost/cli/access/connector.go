package access

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

const connectorDays = 90 // that a connector lasts unless somebody says otherwise

func connectorCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "connector", Short: "Programs that have rights and a token of their own",
		Long: `Programs that have rights and a token of their own, such as a web shop or an ERP. Each
may only what its roles allow, from the addresses and for the time that you give it.
Only a master changes them; their tokens work at every node. See docs/connectors.md.`},
		connectorAdd(c), connectorList(c), connectorShow(c), connectorRotate(c), connectorStop(c), connectorStart(c), connectorRemove(c))
}

// A connectorToken is what a program shows with each request; it is not told again.
type connectorToken struct {
	Name  string `json:"name"`
	Token string `json:"token"`
}

// newConnectorToken makes a token here, so that no node has it before it is used.
func newConnectorToken() (token, hash string, err error) {
	token, err = auth.NewBearer(rand.Reader)
	sum := auth.HashBearer(token)
	return token, hex.EncodeToString(sum[:]), err
}

func printToken(c *cli.Env, name, token string) error {
	return c.Print(cli.One(connectorToken{name, token}), func(w io.Writer) { fmt.Fprintln(w, token) })
}

func connectorAdd(c *cli.Env) *cobra.Command {
	var roles, from []string
	var site string
	var days, idle int
	cmd := &cobra.Command{
		Use: "add NAME", Short: "Add a connector, and print its token", Args: cli.Want("NAME"),
		Long: `Add a connector, and print its token. That is a secret, which is not shown again. Give
the connector a role of its own, which sees only what the program needs.`,
		Example: `  tradepost role set erp order --read all --only number,account,order_date,total
  tradepost connector add erp --role erp --from 10.1.0.0/16 >erp.token`,
	}
	f := cmd.Flags()
	f.StringSliceVar(&roles, "role", nil, "a role; all of them")
	f.StringVar(&site, "site", "", "whose territories a right of the level territory reaches")
	f.StringSliceVar(&from, "from", nil, "a range of addresses that it may be used from, as 10.1.0.0/16; all of them (default any)")
	f.IntVar(&days, "days", connectorDays, fmt.Sprintf("how long it lasts, at most %d", access.MaxConnectorDays))
	f.IntVar(&idle, "idle-days", access.DefaultIdleDays, "after how many days without use a node refuses it")
	c.CompleteFlag(cmd, "role", cli.Named("right", "role"))
	c.CompleteFlag(cmd, "site", cli.Named("site", "name"))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(roles) == 0 {
			return cli.Usage("connector add", "say what it may do, as --role erp")
		}
		cl, err := c.Client()
		if err != nil {
			return err
		}
		token, hash, err := newConnectorToken()
		if err != nil {
			return err
		}
		now := c.Now().UTC()
		fields := api.Fields{"name": args[0], "roles": roles, "until": now.AddDate(0, 0, days), "idle_days": idle, "started": now, "token_hash": hash}
		if site != "" {
			fields["site"] = site
		}
		if len(from) > 0 {
			fields["addresses"] = from
		}
		if _, err := cl.Create(cmd.Context(), "connector", fields, 0); err != nil {
			return err
		}
		return printToken(c, args[0], token)
	}
	return cmd
}

var connectorFields = []string{"name", "roles", "site", "addresses", "until", "idle_days", "active", "started"}

func connectorList(c *cli.Env) *cobra.Command {
	return cli.ListCommand(c, "connector", "List the connectors", connectorFields...)
}

// connectorNamed finds a connector.
func connectorNamed(ctx context.Context, cl *client.Client, name string) (api.Item, error) {
	page, _, err := cl.Page(ctx, "connector", client.Query{Filter: "name == " + query.Literal(crm.TextValue(name))})
	if err == nil && len(page.Items) == 0 {
		err = &crm.Error{Code: crm.CodeNotFound, Item: name, Message: "no such connector; tradepost connector list shows them"}
	}
	if err != nil {
		return api.Item{}, err
	}
	return page.Items[0], nil
}

// ofConnector makes a command of one connector.
func ofConnector(c *cli.Env, cmd *cobra.Command, run func(ctx context.Context, cl *client.Client, it api.Item) error) *cobra.Command {
	name, _, _ := strings.Cut(cmd.Use, " ")
	cmd.Use, cmd.Args, cmd.ValidArgsFunction = name+" NAME", cli.Want("NAME"), c.Live(cli.Named("connector", "name"))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		it, err := connectorNamed(cmd.Context(), cl, args[0])
		if err != nil {
			return err
		}
		return run(cmd.Context(), cl, it)
	}
	return cmd
}

func connectorShow(c *cli.Env) *cobra.Command {
	return ofConnector(c, &cobra.Command{Use: "show", Short: "Show a connector, without its token"}, func(_ context.Context, _ *client.Client, it api.Item) error {
		for _, secret := range []string{"token_hash", "old_token_hash"} {
			delete(it.Fields, secret)
		}
		g := cli.Columns("what", "state")
		for _, f := range connectorFields {
			g.Add(f, it.Text(f))
		}
		return c.Print(cli.One(it), g.Render)
	})
}

func connectorRotate(c *cli.Env) *cobra.Command {
	grace := 24 * time.Hour
	cmd := &cobra.Command{Use: "rotate", Short: "Print a new token; the old one is taken for a while",
		Long: `Print a new token of a connector. The old one is taken for a day, or as long as you say,
so that the program need not stop. If it was stolen, say --grace 0s.`}
	cmd.Flags().DurationVar(&grace, "grace", grace, "how long the old token is taken")
	return ofConnector(c, cmd, func(ctx context.Context, cl *client.Client, it api.Item) error {
		token, hash, err := newConnectorToken()
		if err != nil {
			return err
		}
		now := c.Now().UTC()
		rotated := api.Fields{"token_hash": hash, "old_token_hash": it.Text("token_hash"), "old_until": now.Add(grace), "started": now}
		if grace <= 0 {
			rotated["old_token_hash"], rotated["old_until"] = nil, nil
		}
		if _, err := cl.Patch(ctx, "connector", it.ID, it.Token, rotated, 0); err != nil {
			return err
		}
		return printToken(c, it.Text("name"), token)
	})
}

func connectorStop(c *cli.Env) *cobra.Command {
	return ofConnector(c, &cobra.Command{Use: "stop", Short: "Refuse a connector everywhere, within seconds"}, func(ctx context.Context, cl *client.Client, it api.Item) error {
		if _, err := cl.Patch(ctx, "connector", it.ID, it.Token, api.Fields{"active": false}, 0); err != nil {
			return err
		}
		return cli.PrintDone(c, "stopped", it.Text("name"))
	})
}

func connectorStart(c *cli.Env) *cobra.Command {
	var days int
	cmd := &cobra.Command{Use: "start", Short: "Serve a connector again that was stopped, was idle or has ended"}
	cmd.Flags().IntVar(&days, "days", connectorDays, fmt.Sprintf("how long it lasts from now on, at most %d", access.MaxConnectorDays))
	return ofConnector(c, cmd, func(ctx context.Context, cl *client.Client, it api.Item) error {
		now := c.Now().UTC()
		if _, err := cl.Patch(ctx, "connector", it.ID, it.Token, api.Fields{"active": true, "started": now, "until": now.AddDate(0, 0, days)}, 0); err != nil {
			return err
		}
		return cli.PrintDone(c, "started", it.Text("name"))
	})
}

func connectorRemove(c *cli.Env) *cobra.Command {
	return ofConnector(c, &cobra.Command{Use: "remove", Short: "Remove a connector for good"}, func(ctx context.Context, cl *client.Client, it api.Item) error {
		if err := c.Confirm("remove the connector " + it.Text("name")); err != nil {
			return err
		}
		if _, err := cl.Delete(ctx, "connector", it.ID, it.Token, 0); err != nil {
			return err
		}
		return cli.PrintDone(c, "removed", it.Text("name"))
	})
}
