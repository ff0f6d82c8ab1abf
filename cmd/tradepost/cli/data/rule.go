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
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func ruleCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "rule", Short: "Manage validation, default and computed-field rules",
		Long: `Manage business rules: validations, required fields, defaults and computed fields. See
docs/administration/rules.md for the syntax.

Rules can be changed only on a master. They replicate to every branch. To list, change
and delete them, use "tradepost record".`,
		Example: `  tradepost record list rule
  tradepost record update rule "won with amount" active=false
  tradepost record delete rule "won with amount"`},
		ruleAdd(c), ruleTest(c), ruleApply(c))
}

// ruleFlags holds the flags that set the fields of a rule record.
type ruleFlags struct{ entity, kind, field, expression, message string }

func (r *ruleFlags) register(c *cli.Env, cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&r.entity, "entity", "", "entity that the rule applies to")
	f.StringVar(&r.kind, "kind", string(crm.RuleValidation), "kind of rule: validation, required, move (restricts transitions), default or computed")
	f.StringVar(&r.field, "field", "", "field that the rule applies to")
	f.StringVar(&r.expression, "expression", "", "condition to check, or the value of a default or computed field")
	f.StringVar(&r.message, "message", "", "error message to show when the rule is violated")
	c.CompleteFlagFromNode(cmd, "entity", cli.CompleteEntityNames)
	cli.CompleteFlagChoices(cmd, "kind", "validation", "required", "move", "default", "computed")
}

// changedFields returns the fields whose flags were set.
func (r *ruleFlags) changedFields(cmd *cobra.Command) api.Fields {
	out := api.Fields{}
	for name, value := range map[string]string{"entity": r.entity, "kind": r.kind, "field": r.field, "expression": r.expression, "message": r.message} {
		if cmd.Flags().Changed(name) {
			out[name] = value
		}
	}
	return out
}

func ruleAdd(c *cli.Env) *cobra.Command {
	var rule ruleFlags
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "add NAME", Short: "Add and activate a rule", Args: cli.WantArgs("NAME"),
		Example: `  tradepost schema rule add "won with amount" --entity opportunity --field amount \
    --expression 'stage != "Closed Won" || amount > 0' --message "A won opportunity needs an amount"
  tradepost schema rule add "lost reason required" --entity opportunity --kind required --field lost_reason --expression 'stage == "Closed Lost"'`,
	}
	rule.register(c, cmd)
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if rule.entity == "" || rule.expression == "" {
			return cli.UsageError("rule add", "--entity and --expression are required")
		}
		fields := rule.changedFields(cmd)
		fields["name"], fields["kind"], fields["active"] = args[0], rule.kind, true
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.EditResult, error) {
			return api.Records().Create(ctx, "rule", fields, w)
		})
	}
	return cmd
}

// findRule returns the rule with the given name.
func findRule(ctx context.Context, cl *client.Client, name string) (api.Record, error) {
	page, _, err := cl.Records().Page(ctx, "rule", client.Query{Filter: "name == " + query.Literal(crm.TextValue(name))})
	if err != nil {
		return api.Record{}, err
	}
	if len(page.Items) == 0 {
		return api.Record{}, &crm.Error{Code: crm.CodeNotFound, Item: name, Message: "no such rule; run `tradepost record list rule`"}
	}
	return page.Items[0], nil
}

func ruleTest(c *cli.Env) *cobra.Command {
	var rule ruleFlags
	var detailed bool
	cmd := &cobra.Command{
		Use:               "test [NAME]",
		Short:             "Test a rule against existing records",
		Args:              cli.WantArgs("[NAME]"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteFieldValues("rule", "name")),
		Long: `Count the records on this node that violate a rule, and show some examples. No records are
changed.

Pass NAME to test an existing rule, the flags of "tradepost schema rule add" to test a new
rule, or both to test a change to a rule.`,
		Example: `  tradepost schema rule test "won with amount"
  tradepost schema rule test --entity opportunity --expression 'close_date != null'`,
	}
	rule.register(c, cmd)
	cli.AddDetailedExitCodeFlag(cmd, &detailed, "any record violates the rule")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		req := api.TestRuleRequest{Kind: rule.kind}
		if len(args) > 0 {
			record, err := findRule(cmd.Context(), cl, args[0])
			if err != nil {
				return err
			}
			req = api.TestRuleRequest{
				Name:       args[0],
				Entity:     record.Text(field.Entity),
				Kind:       record.Text(field.Kind),
				Field:      record.Text(field.Field),
				Expression: record.Text(field.Expression),
				Message:    record.Text(field.Message),
			}
		}
		fieldsByFlag := map[string]*string{
			"entity":     &req.Entity,
			"kind":       &req.Kind,
			"field":      &req.Field,
			"expression": &req.Expression,
			"message":    &req.Message,
		}
		for name, dest := range fieldsByFlag {
			if f := cmd.Flags().Lookup(name); f.Changed {
				*dest = f.Value.String()
			}
		}
		if req.Entity == "" || req.Expression == "" {
			return cli.UsageError("rule test", "pass a rule name, or --entity and --expression")
		}
		result, err := cl.Rules().Test(cmd.Context(), req)
		if err != nil {
			return err
		}
		cli.NoteBasis(c, result)
		if err := c.Print(cli.NewDetail(result), func(w io.Writer) { writeRuleTestResult(w, req, result) }); err != nil {
			return err
		}
		return cli.NeedsReviewIf(detailed && result.Violations > 0)
	}
	return cmd
}

func ruleApply(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:               "apply NAME",
		Short:             "Recalculate a computed field for existing records",
		Args:              cli.WantArgs("NAME"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteFieldValues("rule", "name")),
		Example:           `  tradepost schema rule apply "weighted amount"`,
		Long: `Recalculate a computed field for all existing records. Otherwise, each record gets the new
value the next time it is edited. If the command is interrupted, run it again.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			cl, err := c.Client()
			if err != nil {
				return err
			}
			var total api.ApplyRuleResult
			for more := true; more; more = total.Next != "" {
				page, err := cl.Rules().Apply(cmd.Context(), args[0], total.Next)
				if err != nil {
					return err
				}
				total = api.ApplyRuleResult{
					Checked: total.Checked + page.Checked,
					Changed: total.Changed + page.Changed,
					Kept:    total.Kept + page.Kept,
					Next:    page.Next,
				}
			}
			return c.Print(cli.NewDetail(total), func(w io.Writer) {
				fmt.Fprintf(w, "updated %d of %d records\n", total.Changed, total.Checked)
				if total.Kept > 0 {
					fmt.Fprintf(w, "skipped %d whose new value would violate a rule\n", total.Kept)
				}
			})
		},
	}
}

func writeRuleTestResult(w io.Writer, req api.TestRuleRequest, result api.TestRuleResult) {
	description := "violate the rule"
	if req.Kind == string(crm.RuleDefault) || req.Kind == string(crm.RuleComputed) {
		description = "would get a different value"
	}
	fmt.Fprintf(w, "%d of %d %s records %s\n", result.Violations, result.Checked, strings.ReplaceAll(req.Entity, "_", " "), description)
	if len(result.Examples) == 0 {
		return
	}
	g := cli.NewGrid("id", "title", "message")
	g.NoTruncate = true
	for _, e := range result.Examples {
		g.Add(e.ID, e.Title, e.Message)
	}
	g.Render(w)
}
