package data

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

func customerCommand(c *cli.Env) *cobra.Command {
	group := &cobra.Command{Use: "customer", Short: "Manage customer overviews and portal access",
		Long: `Manage customer overviews and portal access. For API access, see "tradepost user token".`}
	return cli.CommandGroup(group, customerShow(c), customerInvite(c))
}

func customerInvite(c *cli.Env) *cobra.Command {
	var revoke bool
	cmd := &cobra.Command{
		Use: "invite CONTACT-ID", Short: "Invite a contact to the customer portal", Args: cli.WantArgs("CONTACT-ID"),
		Long: `Give a contact access to this node's customer portal, where customers see their orders,
invoices and cases. The node emails a sign-in link that works once and expires after 3
days.

If the node has no mail server, the link is printed instead. Share it only with the
contact.`,
		Example: `  tradepost record customer invite 01890f3e-7c5a-7d2b-8e4f-0123456789ab
  tradepost record customer invite 01890f3e-7c5a-7d2b-8e4f-0123456789ab --revoke`,
	}
	cmd.Flags().BoolVar(&revoke, "revoke", false, "revoke portal access and sign the contact out immediately")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		if err := cli.ResolveNames(cmd.Context(), cl, "contact", args); err != nil {
			return err
		}
		if revoke {
			if _, err := cl.Records().Patch(cmd.Context(), "contact", args[0], "", api.Fields{"portal": false}, 0); err != nil {
				return err
			}
			return cli.PrintDone(c, "revoked portal access for", args[0])
		}
		invitation, err := cl.Customers().Invite(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		return cli.PrintInvitation(c, cl, invitation)
	}
	return cmd
}

func customerShow(c *cli.Env) *cobra.Command {
	limit := 5
	cmd := &cobra.Command{
		Use: "show ID|NAME...", Short: "Show an overview of an account or contact", Args: cli.WantArgs("ID|NAME..."),
		Long: `Show an overview of a customer: addresses, contacts, open opportunities, orders (with
days late), invoices, unallocated payments, balances, cases, feedback and recent activity.
As in "tradepost record search", you can pass just the beginning of a name.`,
		Example: `  tradepost record customer show costa
  tradepost record customer show 01890f3e-7c5a-7d2b-8e4f-0123456789ab --limit 20`,
	}
	cmd.Flags().IntVar(&limit, "limit", limit, "maximum number of rows per section, at most 100")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if limit < 1 || limit > 100 {
			return cli.UsageError("--limit", "must be between 1 and 100, got %d", limit)
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		o, err := findCustomer(cmd.Context(), c, api, strings.Join(args, " "), limit)
		if err != nil {
			return err
		}
		return c.Print(cli.NewDetail(o), customerOverview{o, c.Location()}.write)
	}
	return cmd
}

// findCustomer returns the overview of the account or contact whose ID or name matches text.
func findCustomer(ctx context.Context, c *cli.Env, cl *client.Client, text string, limit int) (api.Overview, error) {
	if _, err := crm.ParseRecordID(text); err == nil {
		o, _, err := cl.Customers().Overview(ctx, "account", text, limit)
		if crm.CodeOf(err) == crm.CodeNotFound {
			o, _, err = cl.Customers().Overview(ctx, "contact", text, limit)
		}
		return o, err
	}
	hits, err := cl.Records().Search(ctx, text, []string{"account", "contact"}, 20)
	if err != nil {
		return api.Overview{}, err
	}
	for _, fold := range []func(string) string{strings.TrimSpace, crm.FoldCase, crm.FoldText} {
		if exact := exactMatches(hits, text, fold); len(exact) == 1 {
			hits = exact
		}
	}
	switch len(hits) {
	case 0:
		return api.Overview{}, &crm.Error{Code: crm.CodeNotFound, Item: text, Message: "no account or contact on this node matches"}
	case 1:
		o, _, err := cl.Customers().Overview(ctx, hits[0].Entity, hits[0].ID, limit)
		return o, err
	}
	g := cli.NewGrid("entity", "id", "title")
	for _, h := range hits {
		g.Add(h.Entity, h.ID, h.Title)
	}
	g.Render(c.Stderr)
	return api.Overview{}, cli.UsageError(text, "%d customers match; use a longer name or the ID", len(hits))
}

// exactMatches returns the hits whose title equals text after both are folded. If any account
// matches, contacts are left out.
func exactMatches(hits []api.SearchHit, text string, fold func(string) string) []api.SearchHit {
	var accounts, contacts []api.SearchHit
	for _, h := range hits {
		switch {
		case fold(h.Title) != fold(text):
		case h.Entity == "account":
			accounts = append(accounts, h)
		default:
			contacts = append(contacts, h)
		}
	}
	if accounts != nil {
		return accounts
	}
	return contacts
}

// formatMoney formats an amount for display.
func formatMoney(m api.Money) string {
	if text, ok := cli.FormatMoney([]byte(fmt.Sprintf(`{"amount":%q,"currency":%q}`, m.Amount, m.Currency))); ok {
		return text
	}
	return m.Amount
}
