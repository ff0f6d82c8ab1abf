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
)

// MoneyField returns a function that formats a field of a record as an amount with its currency.
func MoneyField(field string) func(*api.Item) string {
	return func(it *api.Item) string {
		if text, ok := MoneyText(it.Fields[field]); ok {
			return text
		}
		return it.Text(field)
	}
}

// A WaitFlag is the --wait flag, which makes an edit wait for its outcome from the masters.
type WaitFlag string

// Register adds --wait to cmd.
func (f *WaitFlag) Register(cmd *cobra.Command) {
	cmd.Flags().StringVar((*string)(f), "wait", "", `set to "decided" to wait until the masters accept or reject the edit`)
	Complete(cmd, "wait", "decided")
}

// Time returns how long the node should wait for the outcome: 90% of the client's timeout, so that the
// response arrives in time, and at most [api.MaxWait].
func (f WaitFlag) Time(timeout time.Duration) (client.Wait, error) {
	switch f {
	case "":
		return 0, nil
	case "decided":
		return client.Wait(min(timeout*9/10, api.MaxWait)), nil
	}
	return 0, Usage("--wait", `invalid value %q; the only value is "decided"`, string(f))
}

// WrittenText is the output of a command that edits one record.
type WrittenText struct {
	SchemaVersion int              `json:"schema_version"`
	Saved         string           `json:"saved"` // here or everywhere
	Node          crm.NodeID       `json:"node"`
	Seq           crm.Seq          `json:"seq"`
	Outcome       *api.OutcomeText `json:"outcome"`
	Record        *api.Item        `json:"record"`
}

// Edit calls do to make an edit, and prints the record and the edit's status.
func Edit(c *Env, cmd *cobra.Command, wait *WaitFlag, do func(context.Context, *client.Client, client.Wait) (client.Edited, error)) error {
	w, err := wait.Time(c.Timeout)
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
	t := WrittenText{SchemaVersion, e.Saved, e.Node, e.Seq, e.Outcome, e.Item}
	if err := c.Print(t, t.write); err != nil {
		return err
	}
	return Undecided(w, e.Outcome)
}

// CheckDecided returns a timeout error if the caller waited for an outcome and none arrived.
func Undecided(w client.Wait, outcome *api.OutcomeText) error {
	if w == 0 || outcome != nil {
		return nil
	}
	return &crm.Error{Code: crm.CodeTimeout, Message: "the edit is saved on this node, but the masters have not confirmed it yet"}
}

func (t WrittenText) write(w io.Writer) {
	if t.Record != nil {
		fmt.Fprintln(w, strings.TrimSpace(strings.Join([]string{Cell(t.Record.Entity), Cell(t.Record.ID), Cell(t.Record.Text("number")), Cell(MoneyField("total")(t.Record))}, " ")))
		if t.Record.Entity == "order" && t.Record.Text("approval") == "waiting" {
			fmt.Fprintf(w, "pending approval: %s\n", Cell(t.Record.Text("lacking")))
		}
	}
	WriteFate(w, t.Saved, t.Node, t.Seq, t.Outcome)
}

// WriteOutcome writes where an edit is saved and its outcome, if known.
func WriteFate(w io.Writer, where string, node crm.NodeID, seq crm.Seq, outcome *api.OutcomeText) {
	fmt.Fprintf(w, "saved %s (node %d, seq %d)", where, node, seq)
	if outcome != nil {
		fmt.Fprintf(w, ": %s", Cell(outcome.Kind))
		if outcome.Message != "" {
			fmt.Fprintf(w, ", %s", Cell(outcome.Message))
		}
	}
	fmt.Fprintln(w)
}

// ListCommand returns a "list" command that prints the given fields of all records of a system entity,
// sorted by the first field. Its example assumes that the parent is the top-level command entity.
func ListCommand(c *Env, entity, short string, fields ...string) *cobra.Command {
	return &cobra.Command{Use: "list", Short: short, Args: Want(), Example: "  tradepost " + entity + " list", RunE: func(cmd *cobra.Command, _ []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		var items []api.Item
		for it, err := range cl.List(cmd.Context(), entity, client.Query{Sort: fields[0]}) {
			if err != nil {
				return err
			}
			items = append(items, it)
		}
		return c.Print(List(items), ItemGrid(items, fields).Render)
	}}
}
