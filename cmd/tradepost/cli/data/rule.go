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
	"github.com/tradepost-crm/tradepost/crm/query"
)

func ruleCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "rule", Short: "Manage validation, default and computed-field rules",
		Long: `Manage business rules: validations, required fields, defaults and computed fields. See
docs/rules.md for the syntax.

Rules can be changed only on a master. They replicate to every branch.`},
		ruleAdd(c), ruleList(c), ruleShow(c), ruleEdit(c), ruleTest(c), ruleApply(c), ruleRemove(c))
}

// ruleFlags holds the flags that set the fields of a rule record.
type ruleFlags struct{ entity, kind, field, expression, message string }

func (r *ruleFlags) register(c *cli.Env, cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&r.entity, "entity", "", "entity that the rule applies to")
	f.StringVar(&r.kind, "kind", string(crm.RuleValidation), "kind of rule: validation, required, move, default or computed")
	f.StringVar(&r.field, "field", "", "field that the rule applies to")
	f.StringVar(&r.expression, "expression", "", "condition to check, or the value of a default or computed field")
	f.StringVar(&r.message, "message", "", "error message to show when the rule is violated")
	c.CompleteFlag(cmd, "entity", cli.EntityNames)
	cli.Complete(cmd, "kind", "validation", "required", "move", "default", "computed")
}

// changedFields returns the fields whose flags were set.
func (r *ruleFlags) given(cmd *cobra.Command) api.Fields {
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
		Use: "add NAME", Short: "Add and activate a rule", Args: cli.Want("NAME"),
		Example: `  tradepost schema rule add "won with amount" --entity opportunity --field amount \
    --expression 'stage != "Closed Won" || amount > 0' --message "A won opportunity needs an amount"
  tradepost schema rule add "lost reason required" --entity opportunity --kind required --field lost_reason --expression 'stage == "Closed Lost"'`,
	}
	rule.register(c, cmd)
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if rule.entity == "" || rule.expression == "" {
			return cli.Usage("rule add", "--entity and --expression are required")
		}
		fields := rule.given(cmd)
		fields["name"], fields["kind"], fields["active"] = args[0], rule.kind, true
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
			return api.Create(ctx, "rule", fields, w)
		})
	}
	return cmd
}

func ruleList(c *cli.Env) *cobra.Command {
	var entity string
	cmd := &cobra.Command{
		Use: "list", Short: "List rules", Args: cli.Want(),
		Example: `  tradepost schema rule list --entity opportunity`,
	}
	cmd.Flags().StringVar(&entity, "entity", "", "filter by entity")
	c.CompleteFlag(cmd, "entity", cli.EntityNames)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		q := client.Query{Sort: "entity,name"}
		if entity != "" {
			q.Filter = "entity == " + query.Literal(crm.TextValue(entity))
		}
		var items []api.Item
		for it, err := range cl.List(cmd.Context(), "rule", q) {
			if err != nil {
				return err
			}
			items = append(items, it)
		}
		return c.Print(cli.List(items), cli.ItemGrid(items, []string{"name", "entity", "kind", "field", "expression", "active"}).Render)
	}
	return cmd
}

// findRule returns the rule with the given name.
func ruleNamed(ctx context.Context, cl *client.Client, name string) (api.Item, error) {
	page, _, err := cl.Page(ctx, "rule", client.Query{Filter: "name == " + query.Literal(crm.TextValue(name))})
	if err != nil {
		return api.Item{}, err
	}
	if len(page.Items) == 0 {
		return api.Item{}, &crm.Error{Code: crm.CodeNotFound, Item: name, Message: "no such rule; run `tradepost schema rule list`"}
	}
	return page.Items[0], nil
}

func ruleShow(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "show NAME", Short: "Show a rule", Args: cli.Want("NAME"), ValidArgsFunction: c.Live(cli.Named("rule", "name")),
		Example: `  tradepost schema rule show "won with amount"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			it, err := ruleNamed(cmd.Context(), api, args[0])
			if err != nil {
				return err
			}
			return c.Print(cli.One(it), func(w io.Writer) {
				for _, f := range []string{"name", "entity", "kind", "field", "expression", "message", "active", "updated_at", "updated_by"} {
					if text := it.Text(f); text != "" {
						fmt.Fprintf(w, "%-11s %s\n", f, cli.Cell(text))
					}
				}
			})
		}}
}

func ruleEdit(c *cli.Env) *cobra.Command {
	var rule ruleFlags
	var wait cli.WaitFlag
	var active bool
	cmd := &cobra.Command{
		Use: "edit NAME", Short: "Edit or deactivate a rule", Args: cli.Want("NAME"), ValidArgsFunction: c.Live(cli.Named("rule", "name")),
		Example: `  tradepost schema rule edit "won with amount" --active=false`,
	}
	rule.register(c, cmd)
	cmd.Flags().BoolVar(&active, "active", true, "whether the rule is enforced")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		fields := rule.given(cmd)
		if cmd.Flags().Changed("active") {
			fields["active"] = active
		}
		if len(fields) == 0 {
			return cli.Usage("rule edit", "nothing to change; pass a flag such as --expression or --active=false")
		}
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
			it, err := ruleNamed(ctx, api, args[0])
			if err != nil {
				return client.Edited{}, err
			}
			return api.Patch(ctx, "rule", it.ID, it.Token, fields, w)
		})
	}
	return cmd
}

func ruleRemove(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "remove NAME", Short: "Remove a rule", Args: cli.Want("NAME"), ValidArgsFunction: c.Live(cli.Named("rule", "name")),
		Example: `  tradepost schema rule remove "won with amount"`,
	}
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
			it, err := ruleNamed(ctx, api, args[0])
			if err != nil {
				return client.Edited{}, err
			}
			return api.Delete(ctx, "rule", it.ID, it.Token, w)
		})
	}
	return cmd
}

func ruleTest(c *cli.Env) *cobra.Command {
	var rule ruleFlags
	var detailed bool
	cmd := &cobra.Command{
		Use: "test [NAME]", Short: "Test a rule against existing records", Args: cli.Want("[NAME]"), ValidArgsFunction: c.Live(cli.Named("rule", "name")),
		Long: `Count the records on this node that violate a rule, and show some examples. No records are
changed.

Pass NAME to test an existing rule, the flags of "tradepost schema rule add" to test a new
rule, or both to test a change to a rule.`,
		Example: `  tradepost schema rule test "won with amount"
  tradepost schema rule test --entity opportunity --expression 'close_date != null'`,
	}
	rule.register(c, cmd)
	cli.DetailedFlag(cmd, &detailed, "any record violates the rule")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		t := api.RuleText{Kind: rule.kind}
		if len(args) > 0 {
			it, err := ruleNamed(cmd.Context(), cl, args[0])
			if err != nil {
				return err
			}
			t = api.RuleText{Name: args[0], Entity: it.Text("entity"), Kind: it.Text("kind"), Field: it.Text("field"), Expression: it.Text("expression"), Message: it.Text("message")}
		}
		for name, into := range map[string]*string{"entity": &t.Entity, "kind": &t.Kind, "field": &t.Field, "expression": &t.Expression, "message": &t.Message} {
			if f := cmd.Flags().Lookup(name); f.Changed {
				*into = f.Value.String()
			}
		}
		if t.Entity == "" || t.Expression == "" {
			return cli.Usage("rule test", "pass a rule name, or --entity and --expression")
		}
		trial, err := cl.TestRule(cmd.Context(), t)
		if err != nil {
			return err
		}
		if err := c.Print(cli.One(trial), func(w io.Writer) { tellTrial(w, t, trial) }); err != nil {
			return err
		}
		return cli.Attention(detailed && trial.Broken > 0)
	}
	return cmd
}

func ruleApply(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "apply NAME", Short: "Recalculate a computed field for existing records", Args: cli.Want("NAME"), ValidArgsFunction: c.Live(cli.Named("rule", "name")),
		Example: `  tradepost schema rule apply "weighted amount"`,
		Long: `Recalculate a computed field for all existing records. Otherwise, each record gets the new
value the next time it is edited. If the command is interrupted, run it again.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			cl, err := c.Client()
			if err != nil {
				return err
			}
			var done api.RuleApplied
			for more := true; more; more = done.Next != "" {
				page, err := cl.ApplyRule(cmd.Context(), args[0], done.Next)
				if err != nil {
					return err
				}
				done = api.RuleApplied{Checked: done.Checked + page.Checked, Changed: done.Changed + page.Changed, Kept: done.Kept + page.Kept, Next: page.Next}
			}
			return c.Print(cli.One(done), func(w io.Writer) {
				fmt.Fprintf(w, "updated %d of %d records\n", done.Changed, done.Checked)
				if done.Kept > 0 {
					fmt.Fprintf(w, "skipped %d whose new value would violate a rule\n", done.Kept)
				}
			})
		},
	}
}

func tellTrial(w io.Writer, t api.RuleText, trial api.RuleTrial) {
	what := "violate the rule"
	if t.Kind == string(crm.RuleDefault) || t.Kind == string(crm.RuleComputed) {
		what = "would get a different value"
	}
	fmt.Fprintf(w, "%d of %d %s records %s\n", trial.Broken, trial.Checked, strings.ReplaceAll(t.Entity, "_", " "), what)
	if len(trial.Examples) == 0 {
		return
	}
	g := cli.Columns("id", "title", "message")
	g.Whole = true
	for _, e := range trial.Examples {
		g.Add(e.ID, e.Title, e.Message)
	}
	g.Render(w)
}
