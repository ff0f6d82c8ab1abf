package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

func (c *cli) leadCommand() *cobra.Command {
	return grouped(&cobra.Command{Use: "lead", Short: "Leads, and what becomes of them"}, c.leadConvert())
}

// convertedText is what lead convert prints.
type convertedText struct {
	SchemaVersion int              `json:"schema_version"`
	Saved         string           `json:"saved"` // here or everywhere
	Node          crm.NodeID       `json:"node"`
	Seq           crm.Seq          `json:"seq"`
	Outcome       *api.OutcomeText `json:"outcome"`
	Account       *api.Item        `json:"account"`
	Contact       *api.Item        `json:"contact"`
	Opportunity   *api.Item        `json:"opportunity"` // null if there is none
}

func (c *cli) leadConvert() *cobra.Command {
	var to api.ConversionText
	var wait waitFlag
	cmd := &cobra.Command{
		Use: "convert ID [FIELD=VALUE...]", Short: "Make a customer of a lead: account, contact and opportunity", Args: want("ID", "[FIELD=VALUE...]"),
		Long: `Make a customer of a lead: an account, a contact and an opportunity, all or
nothing. The fields are the opportunity's.

Where the lead may be a customer already nothing is done, and the likely ones are
listed: choose with --account and --contact. Of records that there are already
only empty fields are filled. Who converts a lead that another branch has
converted meanwhile gets the same records, not others.`,
		Example: `  tradepost lead convert 01890f3e-7c5a-7d2b-8e4f-0123456789ab name="Nets for two boats" amount="950 EUR" close_date=2026-12-01
  tradepost lead convert 01890f3e-7c5a-7d2b-8e4f-0123456789ab --account 01890f3e-7c5a-7d2b-8e4f-0123456789ac --contact new --no-opportunity`,
	}
	f := cmd.Flags()
	f.StringVar(&to.Account, "account", "", "id of the account that the lead belongs to, or new")
	f.StringVar(&to.Contact, "contact", "", "id of the contact that the lead is, or new")
	f.BoolVar(&to.NoDeal, "no-opportunity", false, "make no opportunity")
	wait.register(cmd)
	complete(cmd, "account", api.NewRecord)
	complete(cmd, "contact", api.NewRecord)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return c.convert(cmd.Context(), args[0], args[1:], to, &wait)
	}
	return cmd
}

func (c *cli) convert(ctx context.Context, lead string, deal []string, to api.ConversionText, wait *waitFlag) error {
	if to.NoDeal && len(deal) > 0 {
		return usage(deal[0], "the fields are the opportunity's, and --no-opportunity wants none")
	}
	w, err := wait.time(c.timeout)
	if err != nil {
		return err
	}
	cl, err := c.client()
	if err != nil {
		return err
	}
	if len(deal) > 0 {
		if to.Opportunity, err = c.fields(ctx, cl, &fieldsFlag{}, "opportunity", deal, nil); err != nil {
			return err
		}
	}
	m, err := cl.Convert(ctx, lead, to, w)
	if crm.CodeOf(err) == crm.CodeResembles {
		return c.offer(ctx, cl, lead, err)
	}
	if err != nil {
		return err
	}
	t := convertedText{SchemaVersion: schemaVersion, Saved: m.Saved, Node: m.Node, Seq: m.Seq, Outcome: m.Outcome}
	for _, it := range m.Items {
		if it != nil {
			switch it.Entity {
			case "account":
				t.Account = it
			case "contact":
				t.Contact = it
			case "opportunity":
				t.Opportunity = it
			}
		}
	}
	if err := c.print(t, t.write); err != nil {
		return err
	}
	return undecided(w, m.Outcome)
}

// offer lists what the lead may be and returns the error that says so.
func (c *cli) offer(ctx context.Context, api *client.Client, lead string, refusal error) error {
	found, err := api.Likenesses(ctx, lead)
	if err != nil {
		return err
	}
	g := columns("flag", "id", "title", "why")
	for _, l := range found.Accounts {
		g.add("--account", l.ID, l.Title, strings.Join(l.Reasons, ", "))
	}
	for _, l := range found.Contacts {
		g.add("--contact", l.ID, l.Title, strings.Join(l.Reasons, ", "))
	}
	g.render(c.stderr)
	return refusal
}

func (t convertedText) write(w io.Writer) {
	for _, it := range slices.DeleteFunc([]*api.Item{t.Account, t.Contact, t.Opportunity}, func(it *api.Item) bool { return it == nil }) {
		name := it.Text("name")
		if it.Entity == "contact" {
			name = personOf(it)
		}
		fmt.Fprintf(w, "%s %s %s\n", cell(it.Entity), cell(it.ID), cell(name))
	}
	writeFate(w, t.Saved, t.Node, t.Seq, t.Outcome)
}

func personOf(it *api.Item) string {
	return strings.TrimSpace(it.Text("first_name") + " " + it.Text("last_name"))
}
