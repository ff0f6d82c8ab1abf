package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// MoneyFieldFormatter returns a function that formats a field of a record as an amount with its currency.
func MoneyFieldFormatter(field string) func(*api.Record) string {
	return func(it *api.Record) string {
		if text, ok := FormatMoney(it.Fields[field]); ok {
			return text
		}
		return it.Text(field)
	}
}

// A WaitFlag is the --wait flag, which makes an edit wait for its outcome from the masters.
type WaitFlag string

// Register adds --wait to cmd.
func (f *WaitFlag) Register(cmd *cobra.Command) {
	cmd.Flags().StringVar((*string)(f), "wait", "", `set to "committed" to wait until the masters accept or reject the edit`)
	CompleteFlagChoices(cmd, "wait", "committed")
}

// Duration returns how long the node should wait for the outcome: 90% of the client's timeout, so that the
// response arrives in time, and at most [api.MaxWait].
func (f WaitFlag) Duration(timeout time.Duration) (client.Wait, error) {
	switch f {
	case "":
		return 0, nil
	case "committed":
		return client.Wait(min(timeout*9/10, api.MaxWait)), nil
	}
	return 0, UsageError("--wait", `invalid value %q; the only value is "committed"`, string(f))
}

// EditOutput is the output of a command that edits one record.
type EditOutput struct {
	SchemaVersion int          `json:"schema_version"`
	Saved         string       `json:"saved"` // local or committed
	Node          crm.NodeID   `json:"node"`
	Seq           crm.Seq      `json:"seq"`
	Outcome       *api.Outcome `json:"outcome"`
	Record        *api.Record  `json:"record"`
}

// RunEdit calls do to make an edit, then prints the record and the edit's status. With --wait, it returns
// a timeout error if the outcome did not arrive in time.
func RunEdit(c *Env, cmd *cobra.Command, wait *WaitFlag, do func(context.Context, *client.Client, client.Wait) (client.EditResult, error)) error {
	w, err := wait.Duration(c.Timeout)
	if err != nil {
		return err
	}
	api, err := c.Client()
	if err != nil {
		return err
	}
	e, err := do(cmd.Context(), api, w)
	if err != nil {
		return err
	}
	output := EditOutput{SchemaVersion, e.Saved, e.Node, e.Seq, e.Outcome, e.Item}
	if err := c.Print(output, output.write); err != nil {
		return err
	}
	return CheckOutcomeReceived(w, e.Outcome)
}

// CheckOutcomeReceived returns a timeout error if the caller waited for an outcome and none arrived.
func CheckOutcomeReceived(w client.Wait, outcome *api.Outcome) error {
	if w == 0 || outcome != nil {
		return nil
	}
	return &crm.Error{Code: crm.CodeTimeout, Message: "the edit is saved on this node, but the masters have not confirmed it yet"}
}

func (output EditOutput) write(w io.Writer) {
	if r := output.Record; r != nil {
		total := MoneyFieldFormatter("total")(r)
		cells := []string{Cell(r.Entity), Cell(r.ID), Cell(r.Text(field.Number)), Cell(total)}
		fmt.Fprintln(w, strings.TrimSpace(strings.Join(cells, " ")))
		if r.Entity == "order" && r.Text(field.Approval) == "waiting" {
			fmt.Fprintf(w, "pending approval: %s\n", Cell(r.Text(field.Shortfall)))
		}
	}
	WriteOutcome(w, output.Saved, output.Node, output.Seq, output.Outcome)
}

// WriteOutcome writes whether an edit is saved locally or committed, and its outcome, if known.
func WriteOutcome(w io.Writer, saved string, node crm.NodeID, seq crm.Seq, outcome *api.Outcome) {
	if saved == "local" {
		saved = "saved locally"
	}
	fmt.Fprintf(w, "%s (node %d, seq %d)", Cell(saved), node, seq)
	if outcome != nil {
		fmt.Fprintf(w, ": %s", Cell(outcome.Kind))
		if outcome.Message != "" {
			fmt.Fprintf(w, ", %s", Cell(outcome.Message))
		}
	}
	fmt.Fprintln(w)
}

// ListCommand returns a "list" command that prints the given fields of all records of a system entity,
// sorted by the first field. The example in its help is "tradepost ENTITY list"; replace it if the command
// has another path.
func ListCommand(c *Env, entity, short string, fields ...string) *cobra.Command {
	list := &cobra.Command{Use: "list", Short: short, Args: WantArgs(), Example: "  tradepost " + entity + " list"}
	list.RunE = func(cmd *cobra.Command, _ []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		var items []api.Record
		for it, err := range cl.Records().List(cmd.Context(), entity, client.Query{Sort: fields[0]}) {
			if err != nil {
				return err
			}
			items = append(items, it)
		}
		return c.Print(NewListing(items), RecordGrid(items, fields).Render)
	}
	return list
}
