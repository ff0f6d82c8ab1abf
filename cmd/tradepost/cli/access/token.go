package access

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

// tokenHolder returns the user who has ref as their email address, or the contact who has it as their ID.
func tokenHolder(ctx context.Context, cl *client.Client, ref string) (entity, id string, err error) {
	if _, err := crm.ParseRecordID(ref); err == nil {
		return "contact", ref, nil
	}
	if !strings.Contains(ref, "@") {
		return "", "", cli.UsageError(ref, "identify a user by email address, and a contact by ID")
	}
	user, err := findUser(ctx, cl, ref)
	return "user", user.ID, err
}

func userToken(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:               "token EMAIL|CONTACT-ID",
		Short:             "Create an API token for a user or a customer on this node",
		Args:              cli.WantArgs("EMAIL"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteFieldValues("user", "email")),
		Long: `Create and print an API token for a user. It replaces the user's previous token and is
valid only on this node, while the user may sign in there. Keep it secret.

The token of a contact has the permissions of the customer role: it gives access only to
that customer's orders, invoices and cases.`,
		Example: `  tradepost user token ana@example.com >ana.token
  tradepost record list account --token-file ana.token`,
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
			entity, id, err := tokenHolder(ctx, cl, args[0])
			if err != nil {
				return err
			}
			t, err := cl.Users().CreateToken(ctx, entity, id)
			if err != nil {
				return err
			}
			return c.Print(cli.NewDetail(t), func(w io.Writer) { fmt.Fprintln(w, t.Token) })
		}),
	}
}

func userRevoke(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:               "revoke EMAIL|CONTACT-ID|SESSION",
		Short:             "Revoke an API token or a session on this node",
		Args:              cli.WantArgs("EMAIL"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteFieldValues("user", "email")),
		Long: `Revoke the API token of a user or contact, or a session from "tradepost user sessions", on
this node. To revoke all of a user's tokens and sessions on every node, run
"tradepost user signout".`,
		Example: `  tradepost user revoke ana@example.com
  tradepost user revoke 4f1c09ab77de2310`,
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
			if _, err := hex.DecodeString(args[0]); err == nil { // a session ID
				if err := cl.Sessions().Revoke(ctx, args[0]); err != nil {
					return err
				}
				return cli.PrintDone(c, "revoked session", args[0])
			}
			entity, id, err := tokenHolder(ctx, cl, args[0])
			if err != nil {
				return err
			}
			if err := cl.Users().RevokeToken(ctx, entity, id); err != nil {
				return err
			}
			return cli.PrintDone(c, "revoked the token of", args[0])
		}),
	}
}
