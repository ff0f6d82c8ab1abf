package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

func recoveryCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "recovery", Short: "Recover data that a restore lost from the branches"},
		recoveryList(c), recoveryConfirm(c), recoveryFinish(c), recoveryReadmit(c), recoveryReject(c))
}

func recoveryList(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "List the lost data that branches offer", Args: cli.WantArgs(),
		Long: `List the records and values that a restore of the masters lost and that branches still have.
Run it against a master, after the branches have reconnected. The values come from the branches,
so review them before you confirm. The table is a summary; JSON has every value in full.`,
		Example: `  tradepost operator recovery list`,
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
			list, err := cl.Recovery().List(ctx)
			if err != nil {
				return err
			}
			return c.Print(struct {
				SchemaVersion int `json:"schema_version"`
				api.RecoveryList
			}{cli.SchemaVersion, list}, func(w io.Writer) { writeRecoveryList(w, list) })
		})}
}

func writeUnknownNodes(w io.Writer, nodes []api.UnknownNode) {
	for _, n := range nodes {
		fmt.Fprintf(w, "Node %d of %s joined after the backup, so it is refused, and its data is not listed. "+
			"Ask the branch whether it still has that computer, and run one of:\n"+
			"  tradepost operator recovery readmit %[1]d\n  tradepost operator recovery reject %[1]d\n", n.Node, cli.Sanitize(n.Site))
	}
}

func writeRecoveryList(w io.Writer, list api.RecoveryList) {
	writeUnknownNodes(w, list.Unknown)
	for _, n := range list.Displaced {
		fmt.Fprintf(w, "Node %d of %s is refused, and its data is not listed, because the masters went back to an earlier state "+
			"and gave its number to another node. Export the records that head office lacks at that branch, and then replace its node.\n",
			n.Node, cli.Sanitize(n.Site))
	}
	switch {
	case len(list.Unreported) > 0:
		fmt.Fprintf(w, "The list is incomplete. These branches have not reported yet: %s. "+
			"A branch reports about a minute after it has synced.\n", cli.Sanitize(strings.Join(list.Unreported, ", ")))
	case len(list.Items)+len(list.Unknown)+len(list.Displaced) == 0:
		fmt.Fprintln(w, "No branch offers lost data. A branch that joined after the backup is shown once it tries to connect.")
	}
	if len(list.Items) == 0 {
		return
	}
	g := cli.NewGrid("item", "from", "action", "record", "details")
	for _, item := range list.Items {
		row := []any{item.ID, item.Site}
		for i, change := range item.Changes {
			action, details := change.Action, recoveryDetails(change)
			switch {
			case i > 0:
			case item.Refusal != "":
				action, details = "refused", append([]string{item.Refusal}, change.Skipped...)
			case item.Conflict:
				action += " (conflict)"
			case len(item.Edits) > 0:
				details = append(details, "also applies "+cli.FormatCount(len(item.Edits), "rejected edit"))
			}
			row = append(row, action, change.Entity+" "+cmp.Or(crm.Clip(change.Title), change.Record))
			if len(details) == 0 {
				details = []string{""}
			}
			for _, detail := range details {
				g.Add(append(row, detail)...)
				row = []any{"", "", "", ""}
			}
			row = row[:2]
		}
	}
	g.Render(w)
	if list.ID != "" {
		fmt.Fprintf(w, "\nTo recover all items that are not refused, "+
			"and keep the current value wherever there is a conflict, run:\n"+
			"  tradepost operator recovery confirm --list %s\n", list.ID)
	}
	fmt.Fprintln(w, "\nTo end the recovery without the listed items, run:\n  tradepost operator recovery finish")
}

// recoveryDetails returns one line for a new record, or one for each field of another change.
func recoveryDetails(change api.RecoveryChange) (lines []string) {
	for _, f := range change.Fields {
		saved := recoveryValue(f.Saved)
		_, parseErr := crm.ParseRecordID(saved)
		switch line := f.Name + ": " + saved; {
		case f.Conflict:
			lines = append(lines, line+", but changed to "+recoveryValue(f.Current)+" since the restore")
		case change.Action != "create":
			lines = append(lines, line+", replaces "+recoveryValue(f.Current))
		case parseErr != nil && saved != change.Title && !slices.Contains(technicalFields, f.Name):
			lines = append(lines, line)
		}
	}
	if change.Action == "create" && len(lines) > 0 {
		lines = []string{strings.Join(lines, ", ")}
	}
	for _, skipped := range change.Skipped {
		lines = append(lines, "skips "+skipped)
	}
	return lines
}

// technicalFields do not help an administrator to recognize a new record.
var technicalFields = []string{field.CreatedAt, field.ModifiedAt, field.Snapshot, field.SHA256}

// recoveryValue formats a JSON value for the table.
func recoveryValue(value json.RawMessage) string {
	var text string
	var money struct{ Amount, Currency string }
	switch {
	case json.Unmarshal(value, &text) == nil:
		return cmp.Or(crm.Clip(text), "(empty)")
	case json.Unmarshal(value, &money) == nil && money.Currency != "":
		return crm.Clip(money.Amount + " " + money.Currency)
	}
	return crm.Clip(string(value))
}

func recoveryConfirm(c *cli.Env) *cobra.Command {
	var req api.RecoveryRequest
	cmd := &cobra.Command{Use: "confirm [ITEM...]", Short: "Recover listed data",
		Long: `Recover the given items, or with --list all items, of "tradepost operator recovery list". The
IDs identify what was shown: an item or list that has changed since is not recovered. The rejected
edits that needed the recovered records are applied too. Repeating the command changes nothing.

Values that were entered since the restore are kept, unless you name the item and pass --overwrite.`,
		Example: `  tradepost operator recovery confirm --list 5f1c09ab7e3d42c8a6b0d914
  tradepost operator recovery confirm 0b7e55d1c2a94f3e8d6a7c10 --overwrite`}
	cmd.Flags().StringVar(&req.List, "list", "", "ID of the list, to recover all of its items")
	cmd.Flags().BoolVar(&req.Overwrite, "overwrite", false, "also replace values that were entered since the restore")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if req.Items = args; (req.List == "") == (len(args) == 0) {
			return cli.UsageError("ITEM", `specify either items or --list, with the IDs from "tradepost operator recovery list"`)
		}
		cl, err := c.Client()
		if err != nil {
			return err
		}
		result, err := cl.Recovery().Confirm(cmd.Context(), req)
		if err != nil {
			return err
		}
		err = c.Print(struct {
			SchemaVersion int `json:"schema_version"`
			api.RecoveryResult
		}{cli.SchemaVersion, result}, func(w io.Writer) { writeRecoveryResult(w, result) })
		if err != nil || len(result.Failures) == 0 {
			return err
		}
		message := cli.FormatCount(len(result.Failures), "item") + " failed; correct the cause and list the items again"
		return &crm.Error{Code: result.Failures[0].Code, Op: "recover", Message: message}
	}
	return cmd
}

func writeRecoveryResult(w io.Writer, r api.RecoveryResult) {
	fmt.Fprintf(w, "Recovered %s and applied %s.\n", cli.FormatCount(r.Records, "record"), cli.FormatCount(r.Edits, "rejected edit"))
	if len(r.Conflicts) > 0 {
		fmt.Fprintf(w, "Kept the newer values in %s. To replace them, list the items again and confirm them with --overwrite.\n",
			cli.FormatCount(len(r.Conflicts), "item"))
	}
	if len(r.NotListed) > 0 {
		fmt.Fprintf(w, "Already recovered, or changed since it was listed: %s\n", cli.Sanitize(strings.Join(r.NotListed, ", ")))
	}
	for _, f := range r.Failures {
		fmt.Fprintf(w, "Failed: %s %s: %s\n", f.Entity, f.Record, cli.Sanitize(f.Message))
	}
}

func recoveryFinish(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "finish [SITE...]", Short: "End the recovery without the data that is still listed",
		Long: `Decline the items that "tradepost operator recovery list" still shows, so that the masters and
branches stop reporting recovery_pending. A branch that has not reported yet stays pending, unless
you name its site. Nothing is deleted: you can confirm an item until 30 days after the restore.`,
		Example: `  tradepost operator recovery finish
  tradepost operator recovery finish lisbon`,
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, sites []string) error {
			result, err := cl.Recovery().Finish(ctx, api.RecoveryFinishRequest{Sites: sites})
			if err != nil {
				return err
			}
			return c.Print(struct {
				SchemaVersion int `json:"schema_version"`
				api.RecoveryFinishResult
			}{cli.SchemaVersion, result}, func(w io.Writer) {
				writeUnknownNodes(w, result.Unknown)
				if len(result.Pending) > 0 {
					fmt.Fprintf(w, "The recovery is still pending for %s. Wait for their reports, or name them in this command.\n",
						cli.Sanitize(strings.Join(result.Pending, ", ")))
				} else if len(result.Unknown) == 0 {
					fmt.Fprintln(w, "The recovery is finished.")
				}
			})
		})}
}

func recoveryReadmit(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "readmit NUMBER", Short: "Readmit a branch that joined after the backup", Args: cli.WantArgs("NUMBER"),
		Long: `Make a node that "tradepost operator recovery list" shows as refused a member again. It keeps its
number series, sends its edits, and offers the records that the restore lost. It also receives its
site's data, so first make sure that the computer was not stolen.`,
		Example: `  tradepost operator recovery readmit 7`,
		RunE:    decideUnknownNode(c, client.Recovery.Readmit, "Readmitted node %d. List the lost data again when it has synced.\n")}
}

func recoveryReject(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "reject NUMBER", Short: "Remove a branch that joined after the backup", Args: cli.WantArgs("NUMBER"),
		Long: `Permanently remove a node that "tradepost operator recovery list" shows as refused. Its data is not
recovered. If it was stolen, then run "tradepost node remove NUMBER --stolen".`,
		Example: `  tradepost operator recovery reject 7`,
		RunE:    decideUnknownNode(c, client.Recovery.Reject, "Removed node %d.\n")}
}

// decideUnknownNode takes only a number, because a stolen node and its replacement have the same site.
func decideUnknownNode(
	c *cli.Env, decide func(client.Recovery, context.Context, crm.NodeID) error, doneFormat string,
) func(*cobra.Command, []string) error {
	return cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		n, err := strconv.ParseUint(args[0], 10, 32)
		if err != nil {
			return cli.UsageError("NUMBER", `specify a node number from "tradepost operator recovery list"`)
		}
		if err := decide(cl.Recovery(), ctx, crm.NodeID(n)); err != nil {
			return err
		}
		return c.Print(struct {
			SchemaVersion int    `json:"schema_version"`
			Node          uint64 `json:"node"`
		}{cli.SchemaVersion, n}, func(w io.Writer) { fmt.Fprintf(w, doneFormat, n) })
	})
}
