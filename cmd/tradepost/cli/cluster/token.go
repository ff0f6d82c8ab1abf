package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

func tokenCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "token", Short: "Manage join tokens for new nodes"}, tokenCreate(c), tokenList(c), tokenRevoke(c))
}

func tokenCreate(c *cli.Env) *cobra.Command {
	var site, role string
	var ttl time.Duration
	cmd := &cobra.Command{
		Use:   "create --site NAME",
		Short: "Create a single-use join token for a new node",
		Long: `Create and print a join token, the secret that a new node passes to "tradepost join". It
can be used once and expires after --ttl. Keep it secret until it is used. Run this
command against a master.`,
		Example: `  tradepost token create --site lisbon --ttl 2h >join.txt`,
		Args:    cli.WantArgs(),
	}
	f := cmd.Flags()
	f.StringVar(&site, "site", "", "site of the new node")
	f.StringVar(&role, "role", "replica", "role of the new node: replica or master")
	f.DurationVar(&ttl, "ttl", 24*time.Hour, "time until the token expires")
	cli.CompleteFlagChoices(cmd, "role", "replica", "master")
	c.CompleteFlagFromNode(cmd, "site", cli.CompleteFieldValues("site", "name"))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if site == "" {
			return cli.UsageError("--site", "flag is required; run tradepost site list to see all sites")
		}
		cl, err := c.Client()
		if err != nil {
			return err
		}
		t, err := cl.JoinTokens().Create(cmd.Context(), site, role, ttl)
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

func tokenList(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the join tokens that can still be used",
		Long:  "List the join tokens that can still be used. Only their token IDs are shown, never the\ntokens themselves. Run this command against a master.",
		Example: `  tradepost token list
  tradepost token list --all`,
		Args: cli.WantArgs(),
	}
	all := cmd.Flags().Bool("all", false, "include used, revoked and expired tokens")
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
		tokens, err := cl.JoinTokens().List(ctx)
		if err != nil {
			return err
		}
		tokens = slices.DeleteFunc(tokens, func(t api.JoinTokenInfo) bool { return !*all && t.Status != "open" })
		g := cli.NewGrid("id", "site", "role", "status", "expires")
		for _, t := range tokens {
			g.Add(t.ID, t.Site, t.Role, t.Status, t.ExpiresAt.UTC().Format("2006-01-02 15:04 UTC"))
		}
		return c.Print(cli.NewListing(tokens), g.Render)
	})
	return cmd
}

func tokenRevoke(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "revoke TOKEN-ID",
		Short: "Revoke a join token so that no node can join with it",
		Long: `Revoke a join token so that no node can join with it. Pass the token ID that "tradepost
token list" shows, or the join token itself. Run this command against a master.`,
		Example:           `  tradepost token revoke "$(cat join.txt)"`,
		Args:              cli.WantArgs("TOKEN-ID"),
		ValidArgsFunction: c.CompleteFromNode(usableTokenIDs),
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
			id := args[0]
			if js, err := auth.ParseJoinString(id); err == nil {
				id = js.Token.ID
			}
			if err := cl.JoinTokens().Revoke(ctx, id); err != nil {
				return err
			}
			return cli.PrintDone(c, "revoked join token", id)
		}),
	}
}

func usableTokenIDs(ctx context.Context, cl *client.Client, _ []string) (ids []string) {
	tokens, _ := cl.JoinTokens().List(ctx) // shell completion cannot show errors
	for _, t := range tokens {
		if t.Status == "open" {
			ids = append(ids, t.ID)
		}
	}
	return ids
}
