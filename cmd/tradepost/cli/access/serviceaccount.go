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
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

const defaultServiceAccountDays = 90 // default lifetime of a service account

func serviceAccountCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "service-account", Short: "Manage service accounts and their API keys",
		Long: `Manage service accounts. A service account gives an integration, such as a web shop or an
ERP system, its own API key. It is limited by its roles, its allowed IP addresses and its
expiration date.

Service accounts can be changed only on a master. Their API keys work on every node. See
docs/api/service-accounts.md. To list, change, disable and delete them, use "tradepost record".`,
		Example: `  tradepost record list service_account
  tradepost record update service_account erp active=false   # disable it
  tradepost user service-account renew erp                   # enable it again
  tradepost record delete service_account erp`,
	}, serviceAccountAdd(c), serviceAccountRotate(c), serviceAccountRenew(c))
}

// An apiKeyOutput is the output of the commands that issue an API key. The key is shown only once.
type apiKeyOutput struct {
	Name  string `json:"name"`
	Token string `json:"token"`
}

// newAPIKey returns a new API key and its hex-encoded hash. The key is generated locally, so that no node
// sees it before its first use.
func newAPIKey() (token, hash string, err error) {
	token, err = auth.NewBearer(rand.Reader)
	sum := auth.HashBearer(token)
	return token, hex.EncodeToString(sum[:]), err
}

func printAPIKey(c *cli.Env, name, token string) error {
	return c.Print(cli.NewDetail(apiKeyOutput{name, token}), func(w io.Writer) { fmt.Fprintln(w, token) })
}

func serviceAccountAdd(c *cli.Env) *cobra.Command {
	var roles, addresses []string
	var site string
	var days, idleDays int
	cmd := &cobra.Command{
		Use: "add NAME", Short: "Add a service account and print its API key", Args: cli.WantArgs("NAME"),
		Long: `Add a service account and print its API key. The key is a secret and is shown only once.
Give the service account a dedicated role with only the permissions that it needs.`,
		Example: `  tradepost role set erp order --read all --only number,account,order_date,total
  tradepost user service-account add erp --role erp --from 10.1.0.0/16 >erp.token`,
	}
	f := cmd.Flags()
	f.StringSliceVar(&roles, "role", nil, "roles to assign (required)")
	f.StringVar(&site, "site", "", `site whose territories the "territory" access level covers`)
	f.StringSliceVar(&addresses, "from", nil, "allowed IP address ranges, such as 10.1.0.0/16 (default: any)")
	f.IntVar(&days, "days", defaultServiceAccountDays, fmt.Sprintf("days until the service account expires, at most %d", access.MaxServiceAccountDays))
	f.IntVar(&idleDays, "idle-days", access.DefaultIdleDays, "days without use after which nodes reject the API key")
	c.CompleteFlagFromNode(cmd, "role", cli.CompleteFieldValues("permission", "role"))
	c.CompleteFlagFromNode(cmd, "site", cli.CompleteFieldValues("site", "name"))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(roles) == 0 {
			return cli.UsageError("--role", "a role is required, such as --role erp")
		}
		cl, err := c.Client()
		if err != nil {
			return err
		}
		token, hash, err := newAPIKey()
		if err != nil {
			return err
		}
		now := c.Now().UTC()
		fields := api.Fields{"name": args[0], "roles": roles, "until": now.AddDate(0, 0, days), "idle_days": idleDays, "started": now, "token_hash": hash}
		if site != "" {
			fields["site"] = site
		}
		if len(addresses) > 0 {
			fields["addresses"] = addresses
		}
		if _, err := cl.Records().Create(cmd.Context(), "service_account", fields, 0); err != nil {
			return err
		}
		if site == "" {
			c.Note(`without --site, permissions at the "territory" level, which most built-in roles use, cover no territory`)
		}
		return printAPIKey(c, args[0], token)
	}
	return cmd
}

// findServiceAccount returns the service account with the given name.
func findServiceAccount(ctx context.Context, cl *client.Client, name string) (api.Record, error) {
	page, _, err := cl.Records().Page(ctx, "service_account", client.Query{Filter: "name == " + query.Literal(crm.TextValue(name))})
	if err == nil && len(page.Items) == 0 {
		err = &crm.Error{Code: crm.CodeNotFound, Item: name, Message: "no such service account; run `tradepost record list service_account`"}
	}
	if err != nil {
		return api.Record{}, err
	}
	return page.Items[0], nil
}

// withServiceAccount adds a NAME argument to cmd and makes it call run with that service account.
func withServiceAccount(c *cli.Env, cmd *cobra.Command, run func(ctx context.Context, cl *client.Client, account api.Record) error) *cobra.Command {
	name, _, _ := strings.Cut(cmd.Use, " ")
	cmd.Use, cmd.Args, cmd.ValidArgsFunction = name+" NAME", cli.WantArgs("NAME"), c.CompleteFromNode(cli.CompleteFieldValues("service_account", "name"))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		account, err := findServiceAccount(cmd.Context(), cl, args[0])
		if err != nil {
			return err
		}
		return run(cmd.Context(), cl, account)
	}
	return cmd
}

func serviceAccountRotate(c *cli.Env) *cobra.Command {
	grace := 24 * time.Hour
	cmd := &cobra.Command{Use: "rotate", Short: "Rotate the API key of a service account",
		Example: `  tradepost user service-account rotate erp >erp.token
  tradepost user service-account rotate erp --grace 0s >erp.token`,
		Long: `Generate and print a new API key. The old key stays valid for the grace period, so that
the integration can switch without downtime. If the old key was leaked, pass --grace 0s.`}
	cmd.Flags().DurationVar(&grace, "grace", grace, "how long the old API key stays valid")
	return withServiceAccount(c, cmd, func(ctx context.Context, cl *client.Client, account api.Record) error {
		token, hash, err := newAPIKey()
		if err != nil {
			return err
		}
		now := c.Now().UTC()
		fields := api.Fields{"token_hash": hash, "old_token_hash": account.Text(field.TokenHash),
			"old_until": now.Add(grace), "started": now}
		if grace <= 0 {
			fields["old_token_hash"], fields["old_until"] = nil, nil
		}
		if _, err := cl.Records().Patch(ctx, "service_account", account.ID, account.ETag, fields, 0); err != nil {
			return err
		}
		return printAPIKey(c, account.Text(field.Name), token)
	})
}

func serviceAccountRenew(c *cli.Env) *cobra.Command {
	var days int
	cmd := &cobra.Command{
		Use: "renew", Short: "Extend a service account, and enable it if it is disabled, idle or expired",
		Example: `  tradepost user service-account renew erp --days 30`,
	}
	daysHelp := fmt.Sprintf("days from now until the service account expires, at most %d", access.MaxServiceAccountDays)
	cmd.Flags().IntVar(&days, "days", defaultServiceAccountDays, daysHelp)
	return withServiceAccount(c, cmd, func(ctx context.Context, cl *client.Client, account api.Record) error {
		now := c.Now().UTC()
		fields := api.Fields{"active": true, "started": now, "until": now.AddDate(0, 0, days)}
		if _, err := cl.Records().Patch(ctx, "service_account", account.ID, account.ETag, fields, 0); err != nil {
			return err
		}
		return cli.PrintDone(c, "renewed service account", account.Text(field.Name))
	})
}
