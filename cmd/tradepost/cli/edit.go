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

// A WaitFlag says whether an edit waits for the master.
type WaitFlag string

// Register adds --wait to cmd.
func (f *WaitFlag) Register(cmd *cobra.Command) {
	cmd.Flags().StringVar((*string)(f), "wait", "", "decided: wait until the master has decided the edit")
	Complete(cmd, "wait", "decided")
}

// Time returns how long to wait: less than the client itself waits for the
// answer, and no longer than a node allows.
func (f WaitFlag) Time(timeout time.Duration) (client.Wait, error) {
	switch f {
	case "":
		return 0, nil
	case "decided":
		return client.Wait(min(timeout*9/10, api.MaxWait)), nil
	}
	return 0, Usage("--wait", "%q is not known; write --wait decided", string(f))
}

// WrittenText is what a command that edits one record prints.
type WrittenText struct {
	SchemaVersion int              `json:"schema_version"`
	Saved         string           `json:"saved"` // here or everywhere
	Node          crm.NodeID       `json:"node"`
	Seq           crm.Seq          `json:"seq"`
	Outcome       *api.OutcomeText `json:"outcome"`
	Record        *api.Item        `json:"record"`
}

// Edit makes an edit and prints how far it came.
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

// Undecided is the error of an edit that waited for its outcome in vain.
func Undecided(w client.Wait, outcome *api.OutcomeText) error {
	if w == 0 || outcome != nil {
		return nil
	}
	return &crm.Error{Code: crm.CodeTimeout, Message: "the edit is saved here and not decided yet"}
}

func (t WrittenText) write(w io.Writer) {
	if t.Record != nil {
		fmt.Fprintln(w, strings.TrimSpace(strings.Join([]string{Cell(t.Record.Entity), Cell(t.Record.ID), Cell(t.Record.Text("number")), Cell(MoneyField("total")(t.Record))}, " ")))
		if t.Record.Entity == "order" && t.Record.Text("approval") == "waiting" {
			fmt.Fprintf(w, "waits for head office: %s\n", Cell(t.Record.Text("lacking")))
		}
	}
	WriteFate(w, t.Saved, t.Node, t.Seq, t.Outcome)
}

// WriteFate says how far an edit has come.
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

// ListCommand lists all records of a system entity with the fields as columns.
func ListCommand(c *Env, entity, short string, fields ...string) *cobra.Command {
	return &cobra.Command{Use: "list", Short: short, Args: Want(), RunE: func(cmd *cobra.Command, _ []string) error {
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
