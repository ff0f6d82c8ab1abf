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

func customerCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "customer", Short: "What there is to know of a customer"}, customerShow(c), customerInvite(c), customerToken(c))
}

func customerInvite(c *cli.Env) *cobra.Command {
	var end bool
	cmd := &cobra.Command{
		Use: "invite CONTACT-ID", Short: "Let a customer use the portal, and send a link to it", Args: cli.Want("CONTACT-ID"),
		Long: `Let the person of a contact use the portal of this node, where customers see their
orders, invoices and cases, and send a link by which they get in once, within 3 days.
If the node sends no mail the link is printed: pass it on, and to nobody else.`,
		Example: `  tradepost customer invite 01890f3e-7c5a-7d2b-8e4f-0123456789ab
  tradepost customer invite 01890f3e-7c5a-7d2b-8e4f-0123456789ab --end`,
	}
	cmd.Flags().BoolVar(&end, "end", false, "let them use it no more; who is signed in is out at once")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		if end {
			if _, err := cl.Patch(cmd.Context(), "contact", args[0], "", api.Fields{"portal": false}, 0); err != nil {
				return err
			}
			return cli.PrintDone(c, "ended the use of the portal by", args[0])
		}
		in, err := cl.InviteCustomer(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		return c.Print(cli.One(in), cli.PrintInvitation(cl, in))
	}
	return cmd
}

func customerToken(c *cli.Env) *cobra.Command {
	var end bool
	cmd := &cobra.Command{
		Use: "token CONTACT-ID", Short: "Print a new token by which a customer sees what is theirs", Args: cli.Want("CONTACT-ID"),
		Long: `Print a new token by which this node knows the person of a contact; the one
before ends. Who has it sees what the role customer lets them see: their orders,
invoices and cases, and not those of others. It is a secret.`,
		Example: `  tradepost customer token 01890f3e-7c5a-7d2b-8e4f-0123456789ab`,
	}
	cmd.Flags().BoolVar(&end, "end", false, "end the token that there is instead")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		if end {
			if err := api.EndToken(cmd.Context(), "contact", args[0]); err != nil {
				return err
			}
			return cli.PrintDone(c, "ended the token of", args[0])
		}
		t, err := api.GiveToken(cmd.Context(), "contact", args[0])
		if err != nil {
			return err
		}
		return c.Print(cli.One(t), func(w io.Writer) { fmt.Fprintln(w, t.Token) })
	}
	return cmd
}

func customerShow(c *cli.Env) *cobra.Command {
	limit := 5
	cmd := &cobra.Command{
		Use: "show ID|NAME...", Short: "Show an account or a person: orders, invoices, cases and what happened last", Args: cli.Want("ID|NAME..."),
		Long: `Show what somebody needs who has a customer on the phone: addresses, people, open
opportunities, orders and whether they are late, invoices and what is left to pay,
cases, feedback, and what happened last. A name may be begun only, as in search.`,
		Example: `  tradepost customer show costa
  tradepost customer show 01890f3e-7c5a-7d2b-8e4f-0123456789ab --limit 20`,
	}
	cmd.Flags().IntVar(&limit, "limit", limit, "lines of each list at most, up to 100")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if limit < 1 || limit > 100 {
			return cli.Usage("--limit", "%d is not from 1 to 100", limit)
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		o, err := customer(cmd.Context(), c, api, strings.Join(args, " "), limit)
		if err != nil {
			return err
		}
		return c.Print(cli.One(o), customerSheet{o}.write)
	}
	return cmd
}

// customer finds the account or contact that the text means.
func customer(ctx context.Context, c *cli.Env, cl *client.Client, text string, limit int) (api.Overview, error) {
	if _, err := crm.ParseRecordID(text); err == nil {
		o, _, err := cl.Overview(ctx, "account", text, limit)
		if crm.CodeOf(err) == crm.CodeNotFound {
			o, _, err = cl.Overview(ctx, "contact", text, limit)
		}
		return o, err
	}
	hits, err := cl.Search(ctx, text, []string{"account", "contact"}, 20)
	if err != nil {
		return api.Overview{}, err
	}
	if exact := titled(hits, text); len(exact) == 1 {
		hits = exact
	}
	switch len(hits) {
	case 0:
		return api.Overview{}, &crm.Error{Code: crm.CodeNotFound, Item: text, Message: "no account and no contact here has these words"}
	case 1:
		o, _, err := cl.Overview(ctx, hits[0].Entity, hits[0].ID, limit)
		return o, err
	}
	g := cli.Columns("entity", "id", "title")
	for _, h := range hits {
		g.Add(h.Entity, h.ID, h.Title)
	}
	g.Render(c.Stderr)
	return api.Overview{}, cli.Usage(text, "%d customers may be meant; say more of the name, or the id", len(hits))
}

// titled returns the hits that are called just so, the accounts alone if there are some.
func titled(hits []api.Hit, text string) []api.Hit {
	var accounts, contacts []api.Hit
	for _, h := range hits {
		switch {
		case crm.FoldText(h.Title) != crm.FoldText(text):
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

// moneyOf writes an amount for people.
func moneyOf(m api.Money) string {
	if text, ok := cli.MoneyText([]byte(fmt.Sprintf(`{"amount":%q,"currency":%q}`, m.Amount, m.Currency))); ok {
		return text
	}
	return m.Amount
}
