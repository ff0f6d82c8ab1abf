package data

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

func workflowRunCommands(c *cli.Env) []*cobra.Command {
	var fingerprint string
	decide := func(use, short, decision string) *cobra.Command {
		return workflowSubcommand(c, use+" RUN", short, exampleID, func(ctx context.Context, cl *client.Client, args []string) error {
			err := cl.WorkflowRuns().Decide(ctx, args[0], api.WorkflowDecision{Decision: decision, Fingerprint: fingerprint})
			return printDoneUnless(err, c, decision, "run "+args[0])
		})
	}
	approve := decide("approve", "Approve the request of a run", "approved")
	approve.Flags().StringVar(&fingerprint, "fingerprint", "",
		"approve the values that the history showed with this fingerprint; required if they have changed")
	startRun := func(ctx context.Context, cl *client.Client, args []string) error {
		return printDoneUnless(cl.WorkflowRuns().Start(ctx, args[0], args[1]), c, "requested", "workflow "+args[0])
	}
	start := workflowSubcommand(c, "start NAME ID", "Press a workflow's button on a record",
		"request-discount "+exampleID, startRun)
	reject := decide("reject", "Reject the request of a run", "rejected")
	return []*cobra.Command{start, workflowHistory(c), workflowStop(c), approve, reject}
}

func workflowStop(c *cli.Env) *cobra.Command {
	stop := func(ctx context.Context, cl *client.Client, args []string) error {
		if _, err := crm.ParseRecordID(args[0]); err == nil {
			return printDoneUnless(cl.WorkflowRuns().Stop(ctx, args[0]), c, "stopped", "run "+args[0])
		}
		out, err := cl.Workflows().Stop(ctx, args[0])
		return printUnless(err, c, cli.NewDetail(out), func(w io.Writer) {
			fmt.Fprintf(w, "disabled %s and stopped %s\n", args[0], cli.FormatCount(out.Stopped, "run"))
		})
	}
	const short = "Stop one run, or disable a workflow and stop all of its runs"
	return workflowSubcommand(c, "stop RUN|NAME", short, "assign-new-leads", stop)
}

func printRecordRuns(ctx context.Context, c *cli.Env, cl *client.Client, entity, id string) error {
	out, err := cl.WorkflowRuns().ForRecord(ctx, entity, id)
	return printUnless(err, c, cli.NewDetail(out), func(w io.Writer) {
		writeRuns(c, w, out.Runs)
		for _, r := range out.Runs {
			writeApproval(w, r)
		}
		for _, b := range out.Buttons {
			fmt.Fprintf(w, "you can start: %s\n", b.Workflow)
		}
	})
}

func workflowHistory(c *cli.Env) *cobra.Command {
	var state, cursor string
	list := func(ctx context.Context, cl *client.Client, args []string) error {
		if len(args) == 2 {
			if state+cursor != "" {
				return cli.UsageError(args[1], "--state and --cursor apply only to the runs of a workflow")
			}
			if err := cli.ResolveNames(ctx, cl, args[0], args[1:2]); err != nil {
				return err
			}
			return printRecordRuns(ctx, c, cl, args[0], args[1])
		}
		page, err := cl.WorkflowRuns().List(ctx, args[0], state, cursor)
		output := struct {
			SchemaVersion int `json:"schema_version"`
			api.WorkflowRunList
		}{cli.SchemaVersion, page}
		return printUnless(err, c, output, func(w io.Writer) {
			if writeRuns(c, w, page.Items); page.Next != "" {
				fmt.Fprintf(w, "more runs follow; continue with --cursor %s\n", page.Next)
			}
		})
	}
	cmd := &cobra.Command{
		Use: "history NAME | ENTITY ID", Short: "List the runs of a workflow, or the runs and buttons of a record",
		Args: cli.WantArgs("NAME", "[ID]"), RunE: cli.WithClient(c, list),
		Example: "  tradepost workflow history assign-new-leads --state failed\n  tradepost workflow history lead " + exampleID,
	}
	cmd.Flags().StringVar(&state, "state", "", "list only this state: active, done, failed or stopped")
	cmd.Flags().StringVar(&cursor, "cursor", "", "continue after the previous page")
	cli.CompleteFlagChoices(cmd, "state", "active", "done", "failed", "stopped")
	return cmd
}

func writeRuns(c *cli.Env, w io.Writer, runs []api.WorkflowRun) {
	g := cli.NewGrid("run", "workflow", "version", "record", "state", "due or ended", "steps")
	g.NoTruncate = true
	for _, r := range runs {
		var steps []string
		for _, s := range r.Steps {
			steps = append(steps, describeStepResult(s))
		}
		if reason := runStateReason(r); reason != "" {
			steps = append(steps, reason)
		}
		if r.Approval != nil {
			steps = append(steps, "waiting for "+strings.Join(r.Approval.Approvers, " or "))
		}
		if r.Error != "" {
			steps = append(steps, r.Error)
		}
		g.Add(r.ID, r.Workflow, r.Version, cmp.Or(r.Title, r.Record), r.State, r.Time.In(c.Location()).Format(time.DateTime), strings.Join(steps, ", "))
	}
	g.Render(w)
}

func describeStepResult(s api.WorkflowStepResult) string {
	text := strings.TrimSpace(s.Type + " " + s.Result + " " + s.By)
	if s.Undelivered > 0 {
		text += fmt.Sprintf(" (%d not delivered)", s.Undelivered)
	}
	if len(s.Kept) > 0 {
		text += " (kept a later edit of " + strings.Join(s.Kept, ", ") + ")"
	}
	if len(s.Replaced) > 0 {
		text += " (replaced a later edit of " + strings.Join(s.Replaced, ", ") + ")"
	}
	return text
}

func runStateReason(r api.WorkflowRun) string {
	switch {
	case r.State == "requested":
		return "waiting for head office"
	case r.WaitsFor != "":
		return "waiting for the edits of " + r.WaitsFor
	case r.StopReason == "condition":
		return "the record no longer meets the condition"
	case r.StopReason == "date":
		return "the date has changed"
	}
	return ""
}

// writeApproval shows an approver what a run asks them to approve, if anything.
func writeApproval(w io.Writer, r api.WorkflowRun) {
	if r.Approval == nil || !r.Approval.CanDecide {
		return
	}
	fmt.Fprintf(w, "\nyour approval is needed: %q\n", r.Approval.Subject)
	g := cli.NewGrid("field", "value", "changed from")
	g.NoTruncate = true
	for _, v := range r.Approval.Values {
		if v.Changed {
			v.Previous = cmp.Or(v.Previous, "(empty)")
		}
		g.Add(v.Entity+"."+v.Field, v.Value, v.Previous)
	}
	g.Render(w)
	fmt.Fprintf(w, "to approve: tradepost workflow approve %s --fingerprint %s\n", r.ID, r.Approval.Fingerprint)
}
