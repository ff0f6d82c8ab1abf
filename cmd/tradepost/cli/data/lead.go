package data

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

func leadCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "lead", Short: "Manage leads"}, leadConvert(c))
}

// leadConvertOutput is the output of "lead convert".
type leadConvertOutput struct {
	SchemaVersion int          `json:"schema_version"`
	Saved         string       `json:"saved"` // local or committed
	Node          crm.NodeID   `json:"node"`
	Seq           crm.Seq      `json:"seq"`
	Outcome       *api.Outcome `json:"outcome"`
	Account       *api.Record  `json:"account"`
	Contact       *api.Record  `json:"contact"`
	Opportunity   *api.Record  `json:"opportunity"` // null if there is none
}

func leadConvert(c *cli.Env) *cobra.Command {
	var req api.ConvertLeadRequest
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "convert ID|NAME [FIELD=VALUE...]", Short: "Convert a lead to an account, contact and opportunity", Args: cli.WantArgs("ID", "[FIELD=VALUE...]"),
		Long: `Convert a lead to an account, a contact and an opportunity in one atomic edit. FIELD=VALUE
arguments set fields of the opportunity.

If the lead may match an existing customer, the command lists the matches and changes
nothing. Choose with --account and --contact. In existing records, only empty fields are
filled. If two branches convert the same lead, both get the same records.`,
		Example: `  tradepost sales lead convert 01890f3e-7c5a-7d2b-8e4f-0123456789ab name="Nets for two boats" amount="950 EUR" close_date=2026-12-01
  tradepost sales lead convert 01890f3e-7c5a-7d2b-8e4f-0123456789ab --account 01890f3e-7c5a-7d2b-8e4f-0123456789ac --contact new --no-opportunity`,
	}
	f := cmd.Flags()
	f.StringVar(&req.Account, "account", "", `ID or name of an existing account to use, or "new"`)
	f.StringVar(&req.Contact, "contact", "", `ID or name of an existing contact to use, or "new"`)
	f.BoolVar(&req.NoOpportunity, "no-opportunity", false, "do not create an opportunity")
	wait.Register(cmd)
	cli.CompleteFlagChoices(cmd, "account", api.NewRecord)
	cli.CompleteFlagChoices(cmd, "contact", api.NewRecord)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return convertLead(cmd.Context(), c, args[0], args[1:], req, &wait)
	}
	return cmd
}

func convertLead(ctx context.Context, c *cli.Env, lead string, opportunityArgs []string, req api.ConvertLeadRequest, wait *cli.WaitFlag) error {
	if req.NoOpportunity && len(opportunityArgs) > 0 {
		return cli.UsageError(opportunityArgs[0], "FIELD=VALUE arguments set opportunity fields and cannot be combined with --no-opportunity")
	}
	w, err := wait.Duration(c.Timeout)
	if err != nil {
		return err
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	for entity, ref := range map[string]*string{"lead": &lead, "account": &req.Account, "contact": &req.Contact} {
		if *ref == "" || *ref == api.NewRecord {
			continue
		}
		if *ref, err = cli.FindRecord(ctx, cl, entity, *ref); err != nil {
			return err
		}
	}
	if len(opportunityArgs) > 0 {
		if req.Opportunity, err = parseFields(ctx, c, cl, &jsonFieldsFlag{}, "opportunity", opportunityArgs, nil); err != nil {
			return err
		}
	}
	result, err := cl.Leads().Convert(ctx, lead, req, w)
	if crm.CodeOf(err) == crm.CodePossibleDuplicate {
		return printLeadMatches(ctx, c, cl, lead, err)
	}
	if err != nil {
		return err
	}
	output := leadConvertOutput{SchemaVersion: cli.SchemaVersion, Saved: result.Saved, Node: result.Node, Seq: result.Seq, Outcome: result.Outcome}
	for _, record := range result.Items {
		if record != nil {
			switch record.Entity {
			case "account":
				output.Account = record
			case "contact":
				output.Contact = record
			case "opportunity":
				output.Opportunity = record
			}
		}
	}
	if err := c.Print(output, output.write); err != nil {
		return err
	}
	return cli.CheckOutcomeReceived(w, result.Outcome)
}

// printLeadMatches lists the existing records that may match the lead, and returns convertErr.
func printLeadMatches(ctx context.Context, c *cli.Env, api *client.Client, lead string, convertErr error) error {
	matches, err := api.Leads().Matches(ctx, lead)
	if err != nil {
		return err
	}
	g := cli.NewGrid("flag", "id", "title", "reasons")
	for _, match := range matches.Accounts {
		g.Add("--account", match.ID, match.Title, strings.Join(match.Reasons, ", "))
	}
	for _, match := range matches.Contacts {
		g.Add("--contact", match.ID, match.Title, strings.Join(match.Reasons, ", "))
	}
	g.Render(c.Stderr)
	return convertErr
}

func (output leadConvertOutput) write(w io.Writer) {
	for _, record := range []*api.Record{output.Account, output.Contact, output.Opportunity} {
		if record == nil {
			continue
		}
		name := record.Text(field.Name)
		if record.Entity == "contact" {
			name = cmp.Or(fullName(record), record.Text(field.Email))
		}
		fmt.Fprintf(w, "%s %s %s\n", cli.Cell(record.Entity), cli.Cell(record.ID), cli.Cell(name))
	}
	cli.WriteOutcome(w, output.Saved, output.Node, output.Seq, output.Outcome)
}

func fullName(record *api.Record) string {
	return strings.TrimSpace(record.Text(field.FirstName) + " " + record.Text(field.LastName))
}
