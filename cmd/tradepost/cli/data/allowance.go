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
	return cli.Grouped(&cobra.Command{Use: "allocation", Short: "Manage the stock and credit allocated to sites",
		Long: `Manage allocations: the product stock and customer credit that each site can commit
without approval. Allocations can be changed only on a master. See docs/stock.md.`}, allowanceList(c), allowanceSet(c), allowanceCredit(c), allowanceTransfer(c))
}

func allowanceList(c *cli.Env) *cobra.Command {
	var site string
	cmd := &cobra.Command{Use: "list", Short: "List allocations and the amounts available", Args: cli.Want(), Example: `  tradepost sales allocation list --site lisbon`}
	cmd.Flags().StringVar(&site, "site", "", "filter by site")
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
		g := cli.Columns("site", "item", "allocated", "returned", "reserved", "shipped", "available")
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
				what := "shared credit"
				if account := it.Text("account"); account != "" {
					what = "credit for " + account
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
		Use: "set SITE PRODUCT [QUANTITY]", Short: "Set a site's stock allocation for a product", Args: cli.Want("SITE", "PRODUCT", "[QUANTITY]"),
		Long: `Set the quantity of a product that is allocated to a site. PRODUCT is a product code or
ID. QUANTITY is the cumulative total, including units that were already sold.

Use --add to increase the allocation, or to reduce it with a negative number. Units that
the site has already committed cannot be withdrawn.`,
		Example: `  tradepost sales allocation set lisbon BRASS 40
  tradepost sales allocation set lisbon BRASS --add 10`,
	}
	cmd.Flags().StringVar(&more, "add", "", "quantity to add; a negative number reduces the allocation")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if (len(args) == 3) == (more != "") {
			return cli.Usage("QUANTITY", "pass either a total quantity or --add")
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
		Use: "credit SITE AMOUNT", Short: "Set a credit limit at a site", Args: cli.Want("SITE", "AMOUNT"),
		Long: `Set a customer's credit limit at a site. Without --account, set the limit that is shared
by all customers who have no limit of their own at the site.`,
		Example: `  tradepost sales allocation credit lisbon "5000 EUR" --account Acme
  tradepost sales allocation credit lisbon "20000 EUR"`,
	}
	cmd.Flags().StringVar(&account, "account", "", "name or ID of the customer's account")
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
		Use: "transfer FROM TO PRODUCT QUANTITY", Short: "Transfer allocated stock between sites", Args: cli.Want("FROM", "TO", "PRODUCT", "QUANTITY"),
		Example: `  tradepost sales allocation transfer lisbon porto BRASS 5`,
	}
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if strings.HasPrefix(args[3], "-") {
			return cli.Usage("QUANTITY", "must not be negative; swap FROM and TO instead")
		}
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.Edited, error) {
			product, err := keyed(ctx, cl, "product", "code", args[2])
			if err != nil {
				return client.Edited{}, err
			}
			m := api.MutationText{Intent: "allowance.transfer", Ops: []crm.OpText{
				added("allowance", derive.AllowanceID(args[0], product), "-"+args[3]), added("allowance", derive.AllowanceID(args[1], product), args[3])}}
			if _, _, err := cl.Get(ctx, "allowance", m.Ops[0].Record, client.Asked{}); crm.CodeOf(err) == crm.CodeNotFound {
				return client.Edited{}, &crm.Error{Code: crm.CodeNotFound, Item: args[0], Message: "the site has no allocation of " + args[2] + " to transfer; run `tradepost sales allocation list`"}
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

// An allocationRef identifies a site's stock allocation or credit limit.
type grant struct {
	entity string
	id     crm.RecordID
	of     api.Fields // the fields that identify the record
}

// set sets the allocated amount, or adds to it. It creates or restores the record if needed.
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
		panic("encode string: " + err.Error())
	}
	return b
}

// resolveID returns the ID of the record that name refers to. name is an ID or a value of field.
func keyed(ctx context.Context, api *client.Client, entity, field, name string) (crm.RecordID, error) {
	if id, err := crm.ParseRecordID(name); err == nil {
		return id, nil
	}
	page, _, err := api.Page(ctx, entity, client.Query{Filter: field + " == " + query.Literal(crm.TextValue(name)), Limit: 2, Asked: client.Asked{Fields: []string{field}}})
	switch {
	case err != nil:
		return crm.RecordID{}, err
	case len(page.Items) == 0:
		return crm.RecordID{}, &crm.Error{Code: crm.CodeNotFound, Item: name, Message: "no " + entity + " on this node has this " + field}
	case len(page.Items) > 1:
		return crm.RecordID{}, cli.Usage(name, "more than one %s has this %s; use the ID instead", entity, field)
	}
	return crm.ParseRecordID(page.Items[0].ID)
}
