package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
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
		recoveryList(c), recoveryConfirm(c))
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
			"  tradepost node approve %[1]d\n  tradepost node remove %[1]d\n", n.Node, cli.Sanitize(n.Site))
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
		fmt.Fprintln(w, "If a branch's computer has failed, import its second copy, and then remove its node.")
	case len(list.Items)+len(list.Unknown)+len(list.Displaced) == 0:
		fmt.Fprintln(w, "No branch offers lost data. A branch that joined after the backup is shown once it tries to connect.")
		fmt.Fprintln(w, "Repeat head office's changes since the backup that no branch returned, such as prices, settings and reviews.")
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
	fmt.Fprintln(w, "\nTo end the recovery without the listed items, run:\n  tradepost operator recovery confirm --finish")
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
	var finish bool
	var sites []string
	cmd := &cobra.Command{Use: "confirm [ITEM...]", Short: "Recover listed data, or end the recovery",
		Long: `Recover the given items, or with --list all items, of "tradepost operator recovery list". The
IDs identify what was shown: an item or list that has changed since is not recovered. The rejected
edits that needed the recovered records are applied too. Repeating the command changes nothing.

Values that were entered since the restore are kept, unless you name the item and pass --overwrite.

With --finish, decline what is left, so that the masters and branches stop reporting
recovery_pending. A branch that has not reported yet stays pending, unless you name it with --site.
Nothing is deleted: you can confirm an item until 30 days after the restore.`,
		Example: `  tradepost operator recovery confirm --list 5f1c09ab7e3d42c8a6b0d914
  tradepost operator recovery confirm 0b7e55d1c2a94f3e8d6a7c10 --overwrite
  tradepost operator recovery confirm --finish
  tradepost operator recovery confirm --finish --site lisbon`}
	cmd.Flags().StringVar(&req.List, "list", "", "ID of the list, to recover all of its items")
	cmd.Flags().BoolVar(&req.Overwrite, "overwrite", false, "also replace values that were entered since the restore")
	cmd.Flags().BoolVar(&finish, "finish", false, "end the recovery, and decline what is left")
	cmd.Flags().StringSliceVar(&sites, "site", nil, "with --finish, end it only for these sites, even if they have not reported")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		req.Items = args
		ctx, recovers := cmd.Context(), req.List != "" || len(args) > 0
		switch {
		case len(sites) > 0 && !finish:
			return cli.UsageError("--site", "it requires --finish")
		case req.List != "" && len(args) > 0, !recovers && (!finish || req.Overwrite):
			return cli.UsageError("ITEM", `specify either items or --list, with the IDs from "tradepost operator recovery list"`)
		}
		cl, err := c.Client()
		if err != nil {
			return err
		}
		var result api.RecoveryResult
		if recovers {
			if result, err = cl.Recovery().Confirm(ctx, req); err != nil {
				return err
			}
		}
		if len(result.Failures) > 0 {
			message := cli.FormatCount(len(result.Failures), "item") + " failed; correct the cause and list the items again"
			err = &crm.Error{Code: result.Failures[0].Code, Op: "recover", Message: message}
		} else if finish && recovers {
			err = checkRecovered(ctx, cl, req, result)
		}
		var finished api.RecoveryFinishResult
		if finish && err == nil {
			finished, err = cl.Recovery().Finish(ctx, api.RecoveryFinishRequest{Sites: sites})
		}
		if err != nil && !recovers {
			return err
		}
		printErr := c.Print(struct {
			SchemaVersion int `json:"schema_version"`
			api.RecoveryResult
			api.RecoveryFinishResult
		}{cli.SchemaVersion, result, finished}, func(w io.Writer) {
			if recovers {
				writeRecoveryResult(w, result)
			}
			if finish && err == nil {
				writeRecoveryFinish(w, finished)
			}
		})
		return cmp.Or(err, printErr)
	}
	return cmd
}

// checkRecovered keeps --finish from declining what req was meant to recover: items that have changed since they were
// listed, or the next round of a large recovery.
func checkRecovered(ctx context.Context, cl *client.Client, req api.RecoveryRequest, result api.RecoveryResult) error {
	if req.List == "" && len(result.NotListed) == 0 {
		return nil
	}
	list, err := cl.Recovery().List(ctx)
	for _, item := range list.Items {
		if item.Refusal == "" && !item.Conflict {
			const message = "more items can be recovered; list them again, or decline them with --finish alone"
			return &crm.Error{Code: crm.CodeGuard, Op: "finish recovery", Message: message}
		}
	}
	return err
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

func writeRecoveryFinish(w io.Writer, r api.RecoveryFinishResult) {
	writeUnknownNodes(w, r.Unknown)
	if len(r.Pending) > 0 {
		fmt.Fprintf(w, "The recovery is still pending for %s. Wait for their reports, or name them with --site.\n",
			cli.Sanitize(strings.Join(r.Pending, ", ")))
	} else if len(r.Unknown) == 0 {
		fmt.Fprintln(w, "The recovery is finished.")
	}
}

// statusRefused is the status that lookUpNodeOrRefused gives to a replica that joined after the restored backup.
const statusRefused = "refused"

// lookUpNodeOrRefused is like lookUpNode, but also finds a replica that joined after the restored backup. It does so
// only by number, because a stolen node and its replacement have the same site.
func lookUpNodeOrRefused(ctx context.Context, c *cli.Env, nodeArg string) (*client.Client, api.Node, error) {
	cl, n, err := lookUpNode(ctx, c, nodeArg)
	if cl == nil || crm.CodeOf(err) != crm.CodeNotFound {
		return cl, n, err
	}
	list, listErr := cl.Recovery().List(ctx)
	if listErr != nil {
		return cl, n, errors.Join(err, listErr)
	}
	for _, unknown := range list.Unknown {
		if unknown.Node == n.Node {
			n.Site, n.Role, n.Status = unknown.Site, "replica", statusRefused
			return cl, n, nil
		}
	}
	return cl, n, err
}
