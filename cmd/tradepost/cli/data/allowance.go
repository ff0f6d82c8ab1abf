package data

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func allowanceCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "allowance", Short: "What each site may promise without asking: goods and credit",
		Long: `What each site may promise without asking: pieces of a product, and credit of its
customers. Only a master changes it. See docs/stock.md.`}, allowanceList(c), allowanceSet(c), allowanceCredit(c), allowanceTransfer(c))
}

func allowanceList(c *cli.Env) *cobra.Command {
	var site string
	cmd := &cobra.Command{Use: "list", Short: "Show what is where, and what is left of it", Args: cli.Want(), Example: `  tradepost allowance list --site lisbon`}
	cmd.Flags().StringVar(&site, "site", "", "of one site only")
	c.CompleteFlag(cmd, "site", cli.Named("site", "name"))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		q := client.Query{Sort: "site", Asked: client.Asked{}}
		if c.Form == cli.FormTable {
			q.Expand = []string{"*"}
		}
		if site != "" {
			q.Filter = "site == " + query.Literal(crm.TextValue(site))
		}
		var items []api.Item
		g := cli.Columns("site", "what", "granted", "returned", "reserved", "shipped", "free")
		for _, entity := range []string{"allowance", "credit_limit"} {
			for it, err := range cl.List(cmd.Context(), entity, q) {
				if err != nil {
					return err
				}
				items = append(items, it)
				if entity == "allowance" {
					g.Add(it.Text("site"), it.Text("product"), it.Text("granted"), it.Text("returned"), it.Text("reserved"), it.Text("shipped"), it.Text("free"))
					continue
				}
				what := "credit of all others"
				if account := it.Text("account"); account != "" {
					what = "credit of " + account
				}
				g.Add(it.Text("site"), what, it.Text("granted"), "", it.Text("used"), "", it.Text("free"))
			}
		}
		return c.Print(cli.List(items), g.Render)
	}
	return cmd
}

func allowanceSet(c *cli.Env) *cobra.Command {
	var more string
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "set SITE PRODUCT [PIECES]", Short: "Say how many pieces of a product a site may promise", Args: cli.Want("SITE", "PRODUCT", "[PIECES]"),
		Long: `Say how many pieces of a product a site may promise, by the product's code or id:
all that it has ever been given, whatever of it is sold. --add gives more, or with a
minus takes some back. What the site has promised cannot be taken back.`,
		Example: `  tradepost allowance set lisbon BRASS 40
  tradepost allowance set lisbon BRASS --add 10`,
	}
	cmd.Flags().StringVar(&more, "add", "", "pieces more than now, or with a minus less")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if (len(args) == 3) == (more != "") {
			return cli.Usage("PIECES", "say how many in all, or how many more with --add")
		}
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.Edited, error) {
			product, err := keyed(ctx, cl, "product", "code", args[1])
			if err != nil {
				return client.Edited{}, err
			}
			g := grant{entity: "allowance", id: derive.AllowanceID(args[0], product), of: api.Fields{"site": args[0], "product": product.String()}}
			if more != "" {
				return g.give(ctx, cl, more, true, w)
			}
			return g.give(ctx, cl, args[2], false, w)
		})
	}
	return cmd
}

func allowanceCredit(c *cli.Env) *cobra.Command {
	var account string
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "credit SITE AMOUNT", Short: "Say how much customers may owe to a site", Args: cli.Want("SITE", "AMOUNT"),
		Long: `Say how much a customer may owe to a site, or without --account, how much all
together may who have no limit of their own there.`,
		Example: `  tradepost allowance credit lisbon "5000 EUR" --account Acme
  tradepost allowance credit lisbon "20000 EUR"`,
	}
	cmd.Flags().StringVar(&account, "account", "", "the customer: name or id")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.Edited, error) {
			g := grant{entity: "credit_limit", of: api.Fields{"site": args[0]}}
			var id crm.RecordID
			if account != "" {
				var err error
				if id, err = keyed(ctx, cl, "account", "name", account); err != nil {
					return client.Edited{}, err
				}
				g.of["account"] = id.String()
			}
			g.id = derive.CreditLimitID(args[0], id)
			return g.give(ctx, cl, args[1], false, w)
		})
	}
	return cmd
}

func allowanceTransfer(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "transfer FROM TO PRODUCT PIECES", Short: "Give pieces of one site to another", Args: cli.Want("FROM", "TO", "PRODUCT", "PIECES"),
		Example: `  tradepost allowance transfer lisbon porto BRASS 5`,
	}
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if strings.HasPrefix(args[3], "-") {
			return cli.Usage("PIECES", "name the sites the other way round")
		}
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.Edited, error) {
			product, err := keyed(ctx, cl, "product", "code", args[2])
			if err != nil {
				return client.Edited{}, err
			}
			m := api.MutationText{Intent: "allowance.transfer", Ops: []crm.OpText{
				added("allowance", derive.AllowanceID(args[0], product), "-"+args[3]), added("allowance", derive.AllowanceID(args[1], product), args[3])}}
			if _, _, err := cl.Get(ctx, "allowance", m.Ops[0].Record, client.Asked{}); crm.CodeOf(err) == crm.CodeNotFound {
				return client.Edited{}, &crm.Error{Code: crm.CodeNotFound, Item: args[0], Message: "the site was given none of " + args[2] + " that it could pass on; see tradepost allowance list"}
			}
			if _, _, err := cl.Get(ctx, "allowance", m.Ops[1].Record, client.Asked{}); crm.CodeOf(err) == crm.CodeNotFound {
				m.Ops[1] = crm.OpText{Op: "create", Entity: "allowance", Fields: map[string]json.RawMessage{"site": rawText(args[1]), "product": rawText(product.String()), "granted": rawText(args[3])}}
			}
			got, err := cl.Mutate(ctx, m, w)
			if err != nil {
				return client.Edited{}, err
			}
			return client.Edited{Written: got.Written, Item: got.Items[0], Mark: got.Mark}, nil
		})
	}
	return cmd
}

// A grant is the record of what a site was given of something.
type grant struct {
	entity string
	id     crm.RecordID
	of     api.Fields // what tells it from others
}

// give sets what is granted, or adds to it, and makes the record if there is none.
func (g grant) give(ctx context.Context, cl *client.Client, amount string, add bool, w client.Wait) (client.Edited, error) {
	it, _, err := cl.Get(ctx, g.entity, g.id.String(), client.Asked{})
	if crm.CodeOf(err) == crm.CodeDeleted {
		if _, err := cl.Restore(ctx, g.entity, g.id.String(), w); err != nil {
			return client.Edited{}, err
		}
		it, _, err = cl.Get(ctx, g.entity, g.id.String(), client.Asked{})
	}
	switch {
	case crm.CodeOf(err) == crm.CodeNotFound:
		g.of["granted"] = amount
		return cl.Create(ctx, g.entity, g.of, w)
	case err != nil:
		return client.Edited{}, err
	case add:
		return cl.Patch(ctx, g.entity, it.ID, it.Token, api.Fields{"granted": map[string]string{"add": amount}}, w)
	}
	return cl.Patch(ctx, g.entity, it.ID, it.Token, api.Fields{"granted": amount}, w)
}

func added(entity string, id crm.RecordID, amount string) crm.OpText {
	return crm.OpText{Op: "counter-add", Entity: entity, Record: id.String(), Fields: map[string]json.RawMessage{"granted": rawText(amount)}}
}

func rawText(s string) json.RawMessage {
	b, err := json.Marshal(s)
	if err != nil {
		panic("a text does not encode: " + err.Error())
	}
	return b
}

// keyed returns the id of the record that a text names: by its id, or by the field.
func keyed(ctx context.Context, api *client.Client, entity, field, name string) (crm.RecordID, error) {
	if id, err := crm.ParseRecordID(name); err == nil {
		return id, nil
	}
	page, _, err := api.Page(ctx, entity, client.Query{Filter: field + " == " + query.Literal(crm.TextValue(name)), Limit: 2, Asked: client.Asked{Fields: []string{field}}})
	switch {
	case err != nil:
		return crm.RecordID{}, err
	case len(page.Items) == 0:
		return crm.RecordID{}, &crm.Error{Code: crm.CodeNotFound, Item: name, Message: "no " + entity + " here has this " + field}
	case len(page.Items) > 1:
		return crm.RecordID{}, cli.Usage(name, "more than one %s has this %s; name the id", entity, field)
	}
	return crm.ParseRecordID(page.Items[0].ID)
}
