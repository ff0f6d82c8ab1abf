package data

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

func leadCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "lead", Short: "Manage leads"}, leadConvert(c))
}

// convertedText is the output of "lead convert".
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

func leadConvert(c *cli.Env) *cobra.Command {
	var to api.ConversionText
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "convert ID [FIELD=VALUE...]", Short: "Convert a lead to an account, contact and opportunity", Args: cli.Want("ID", "[FIELD=VALUE...]"),
		Long: `Convert a lead to an account, a contact and an opportunity in one atomic edit. FIELD=VALUE
arguments set fields of the opportunity.

If the lead may match an existing customer, the command lists the matches and changes
nothing. Choose with --account and --contact. In existing records, only empty fields are
filled. If two branches convert the same lead, both get the same records.`,
		Example: `  tradepost lead convert 01890f3e-7c5a-7d2b-8e4f-0123456789ab name="Nets for two boats" amount="950 EUR" close_date=2026-12-01
  tradepost lead convert 01890f3e-7c5a-7d2b-8e4f-0123456789ab --account 01890f3e-7c5a-7d2b-8e4f-0123456789ac --contact new --no-opportunity`,
	}
	f := cmd.Flags()
	f.StringVar(&to.Account, "account", "", `ID of an existing account to use, or "new"`)
	f.StringVar(&to.Contact, "contact", "", `ID of an existing contact to use, or "new"`)
	f.BoolVar(&to.NoDeal, "no-opportunity", false, "do not create an opportunity")
	wait.Register(cmd)
	cli.Complete(cmd, "account", api.NewRecord)
	cli.Complete(cmd, "contact", api.NewRecord)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return convert(cmd.Context(), c, args[0], args[1:], to, &wait)
	}
	return cmd
}

func convert(ctx context.Context, c *cli.Env, lead string, deal []string, to api.ConversionText, wait *cli.WaitFlag) error {
	if to.NoDeal && len(deal) > 0 {
		return cli.Usage(deal[0], "FIELD=VALUE arguments set opportunity fields and cannot be combined with --no-opportunity")
	}
	w, err := wait.Time(c.Timeout)
	if err != nil {
		return err
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	if len(deal) > 0 {
		if to.Opportunity, err = fields(ctx, c, cl, &fieldsFlag{}, "opportunity", deal, nil); err != nil {
			return err
		}
	}
	m, err := cl.Convert(ctx, lead, to, w)
	if crm.CodeOf(err) == crm.CodeResembles {
		return offer(ctx, c, cl, lead, err)
	}
	if err != nil {
		return err
	}
	t := convertedText{SchemaVersion: cli.SchemaVersion, Saved: m.Saved, Node: m.Node, Seq: m.Seq, Outcome: m.Outcome}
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
	if err := c.Print(t, t.write); err != nil {
		return err
	}
	return cli.Undecided(w, m.Outcome)
}

// printLeadMatches lists the existing records that may match the lead, and returns refusal.
func offer(ctx context.Context, c *cli.Env, api *client.Client, lead string, refusal error) error {
	found, err := api.Likenesses(ctx, lead)
	if err != nil {
		return err
	}
	g := cli.Columns("flag", "id", "title", "reasons")
	for _, l := range found.Accounts {
		g.Add("--account", l.ID, l.Title, strings.Join(l.Reasons, ", "))
	}
	for _, l := range found.Contacts {
		g.Add("--contact", l.ID, l.Title, strings.Join(l.Reasons, ", "))
	}
	g.Render(c.Stderr)
	return refusal
}

func (t convertedText) write(w io.Writer) {
	for _, it := range slices.DeleteFunc([]*api.Item{t.Account, t.Contact, t.Opportunity}, func(it *api.Item) bool { return it == nil }) {
		name := it.Text("name")
		if it.Entity == "contact" {
			name = personOf(it)
		}
		fmt.Fprintf(w, "%s %s %s\n", cli.Cell(it.Entity), cli.Cell(it.ID), cli.Cell(name))
	}
	cli.WriteFate(w, t.Saved, t.Node, t.Seq, t.Outcome)
}

func personOf(it *api.Item) string {
	return strings.TrimSpace(it.Text("first_name") + " " + it.Text("last_name"))
}
