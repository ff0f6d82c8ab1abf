package data

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

const (
	maxWorkflowFileBytes = 1 << 20
	exampleID            = "01890f3e-7c5a-7d2b-8e4f-0123456789ab"
)

func workflowCommand(c *cli.Env) *cobra.Command {
	toggle := func(use, short string, call func(client.Workflows, context.Context, string) (api.Workflow, error)) *cobra.Command {
		return workflowSubcommand(c, use+" NAME", short, "assign-new-leads", func(ctx context.Context, cl *client.Client, args []string) error {
			out, err := call(cl.Workflows(), ctx, args[0])
			return printUnless(err, c, cli.NewDetail(out), func(w io.Writer) { writeWorkflows(w, out) })
		})
	}
	confirmAndRemove := func(ctx context.Context, cl *client.Client, args []string) error {
		if err := c.Confirm("remove the workflow " + args[0] + " with its versions and runs"); err != nil {
			return err
		}
		return printDoneUnless(cl.Workflows().Remove(ctx, args[0]), c, "removed", "workflow "+args[0])
	}
	remove := workflowSubcommand(c, "remove NAME", "Remove a workflow with its versions and runs",
		"assign-new-leads", confirmAndRemove)
	group := &cobra.Command{
		Use:   "workflow",
		Short: "Automate work on records",
		Long: "Run steps when a record changes, a time comes or a user presses a button. " +
			"Manage workflows at a master. The commands start, approve and reject, and the history of a record, work at every node.",
	}
	return cli.CommandGroup(group,
		append(workflowRunCommands(c), workflowList(c), workflowTemplate(c), workflowApply(c), workflowDryRun(c), workflowExport(c),
			toggle("enable", "Let future changes start a workflow", client.Workflows.Enable),
			toggle("disable", "Prevent new runs, and let started ones continue", client.Workflows.Disable), remove)...)
}

// workflowSubcommand returns a command whose arguments are the words of use after the first.
func workflowSubcommand(c *cli.Env, use, short, exampleArgs string, run func(context.Context, *client.Client, []string) error) *cobra.Command {
	words := strings.Fields(use)
	return &cobra.Command{Use: use, Short: short, Args: cli.WantArgs(words[1:]...), RunE: cli.WithClient(c, run),
		Example: "  tradepost workflow " + strings.TrimSpace(words[0]+" "+exampleArgs)}
}

func printUnless(err error, c *cli.Env, v any, asTable func(io.Writer)) error {
	if err != nil {
		return err
	}
	return c.Print(v, asTable)
}

func printDoneUnless(err error, c *cli.Env, action, subject string) error {
	if err != nil {
		return err
	}
	return cli.PrintDone(c, action, subject)
}

func writeWorkflows(w io.Writer, list ...api.Workflow) {
	g := cli.NewGrid("name", "entity", "trigger", "version", "status")
	g.NoTruncate = true
	for _, item := range list {
		status := "enabled"
		if item.Disabled != "" {
			status = "disabled: " + item.Disabled
		}
		g.Add(item.Definition.Name, item.Definition.Entity, item.Definition.Trigger.Type, item.Version, status)
	}
	g.Render(w)
}

func workflowTemplate(c *cli.Env) *cobra.Command {
	run := func(ctx context.Context, cl *client.Client, args []string) error {
		all, err := cl.Workflows().Templates(ctx)
		g := cli.NewGrid("name", "description")
		g.NoTruncate = true
		for _, d := range all {
			if g.Add(d.Name, d.Description); slices.Contains(args, d.Name) {
				encoded, err := json.Marshal(d)
				text, yamlErr := cli.ToYAML(encoded)
				return printUnless(cmp.Or(err, yamlErr), c, cli.NewDetail(d), func(w io.Writer) { fmt.Fprintf(w, "%s", text) })
			}
		}
		if err == nil && len(args) > 0 {
			return cli.UsageError(args[0], "no such template; run `tradepost workflow template` to list them")
		}
		return printUnless(err, c, cli.NewListing(all), g.Render)
	}
	const short = "List the built-in templates, or print one as YAML"
	return workflowSubcommand(c, "template [NAME]", short, "assign-new-leads > leads.yaml", run)
}

func workflowApply(c *cli.Env) *cobra.Command {
	var disabled bool
	run := func(ctx context.Context, cl *client.Client, args []string) error {
		text, err := cli.ReadInput(c, args[0], maxWorkflowFileBytes)
		if err != nil {
			return err
		}
		in := api.WorkflowSave{WorkflowSource: api.WorkflowSource{YAML: string(text)}}
		if disabled {
			in.Enabled = new(false)
		}
		out, err := cl.Workflows().Save(ctx, in)
		return printUnless(err, c, cli.NewDetail(out), func(w io.Writer) { writeWorkflows(w, out) })
	}
	const short = "Create a workflow from YAML, or save its next version"
	cmd := workflowSubcommand(c, "apply FILE", short, "leads.yaml", run)
	cmd.Flags().BoolVar(&disabled, "disabled", false, "save the workflow as disabled")
	return cmd
}

func workflowDryRun(c *cli.Env) *cobra.Command {
	run := func(ctx context.Context, cl *client.Client, args []string) error {
		text, err := cli.ReadInput(c, args[0], maxWorkflowFileBytes)
		if err != nil {
			return err
		}
		out, err := cl.Workflows().DryRun(ctx, api.WorkflowDryRun{WorkflowSource: api.WorkflowSource{YAML: string(text)}, Record: args[1]})
		g := cli.NewGrid("step", "type", "result", "details")
		g.NoTruncate = true
		var failure error
		for _, p := range out.Steps {
			if p.Error != "" {
				p.Result, failure = "fails", &crm.Error{Code: api.CodeWorkflowStep, Op: "step " + p.Path, Message: p.Error}
			}
			g.Add(p.Path, p.Step.Type, cmp.Or(p.Result, "ok"), stepDetails(p.Step))
		}
		return cmp.Or(printUnless(err, c, cli.NewDetail(out), func(w io.Writer) {
			if g.Render(w); !out.Matches {
				fmt.Fprintln(w, "the record does not meet the trigger's condition, so it would not start this run")
			}
		}), failure)
	}
	const short = "Show what a definition would do to a record"
	return workflowSubcommand(c, "dry-run FILE ID", short, "leads.yaml "+exampleID, run)
}

func stepDetails(s api.WorkflowStep) string {
	parts := []string{s.Entity, s.Link, strings.Join(s.To, ", "), s.Subject, s.Webhook, s.Plugin, s.Action, s.Duration, s.Condition}
	for _, name := range slices.Sorted(maps.Keys(s.Set)) {
		parts = append(parts, name+"="+s.Set[name])
	}
	return strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), "; ")
}

func workflowExport(c *cli.Env) *cobra.Command {
	var version int
	run := func(ctx context.Context, cl *client.Client, args []string) error {
		out, err := cl.Workflows().Export(ctx, args[0], version)
		return printUnless(err, c, cli.NewDetail(out), func(w io.Writer) { fmt.Fprint(w, out.YAML) })
	}
	cmd := workflowSubcommand(c, "export NAME", "Print a definition as YAML", "assign-new-leads > leads.yaml", run)
	cmd.Flags().IntVar(&version, "version", 0, "print this version instead of the current one")
	return cmd
}

func workflowList(c *cli.Env) *cobra.Command {
	run := func(ctx context.Context, cl *client.Client, args []string) error {
		if len(args) == 0 {
			out, err := cl.Workflows().List(ctx)
			return printUnless(err, c, cli.NewListing(out), func(w io.Writer) { writeWorkflows(w, out...) })
		}
		out, err := cl.Workflows().Versions(ctx, args[0])
		g := cli.NewGrid("version", "saved", "by")
		for _, v := range out {
			g.Add(v.Version, v.SavedAt.In(c.Location()).Format(time.DateTime), v.SavedBy)
		}
		return printUnless(err, c, cli.NewListing(out), g.Render)
	}
	return workflowSubcommand(c, "list [NAME]", "List the workflows, or the versions of one", "", run)
}
