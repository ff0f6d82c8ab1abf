package main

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

// A waitFlag says whether an edit waits for the master.
type waitFlag string

func (f *waitFlag) register(cmd *cobra.Command) {
	cmd.Flags().StringVar((*string)(f), "wait", "", "decided: wait until the master has decided the edit")
	complete(cmd, "wait", "decided")
}

// time returns how long to wait: less than the client itself waits for the
// answer, and no longer than a node allows.
func (f waitFlag) time(timeout time.Duration) (client.Wait, error) {
	switch f {
	case "":
		return 0, nil
	case "decided":
		return client.Wait(min(timeout*9/10, api.MaxWait)), nil
	}
	return 0, usage("--wait", "%q is not known; write --wait decided", string(f))
}

// writtenText is what a command that edits one record prints.
type writtenText struct {
	SchemaVersion int              `json:"schema_version"`
	Saved         string           `json:"saved"` // here or everywhere
	Node          crm.NodeID       `json:"node"`
	Seq           crm.Seq          `json:"seq"`
	Outcome       *api.OutcomeText `json:"outcome"`
	Record        *api.Item        `json:"record"`
}

// edit makes an edit and prints how far it came.
func (c *cli) edit(cmd *cobra.Command, wait *waitFlag, do func(context.Context, *client.Client, client.Wait) (client.Edited, error)) error {
	w, err := wait.time(c.timeout)
	if err != nil {
		return err
	}
	api, err := c.client()
	if err != nil {
		return err
	}
	e, err := do(cmd.Context(), api, w)
	if err != nil {
		return err
	}
	t := writtenText{schemaVersion, e.Saved, e.Node, e.Seq, e.Outcome, e.Item}
	if err := c.print(t, t.write); err != nil {
		return err
	}
	return undecided(w, e.Outcome)
}

// undecided is the error of an edit that waited for its outcome in vain.
func undecided(w client.Wait, outcome *api.OutcomeText) error {
	if w == 0 || outcome != nil {
		return nil
	}
	return &crm.Error{Code: crm.CodeTimeout, Message: "the edit is saved here and not decided yet"}
}

func (t writtenText) write(w io.Writer) {
	if t.Record != nil {
		fmt.Fprintln(w, strings.TrimSpace(strings.Join([]string{cell(t.Record.Entity), cell(t.Record.ID), cell(t.Record.Text("number")), cell(sum("total")(t.Record))}, " ")))
		if t.Record.Entity == "order" && t.Record.Text("approval") == "waiting" {
			fmt.Fprintf(w, "waits for head office: %s\n", cell(t.Record.Text("lacking")))
		}
	}
	writeFate(w, t.Saved, t.Node, t.Seq, t.Outcome)
}

// writeFate says how far an edit has come.
func writeFate(w io.Writer, where string, node crm.NodeID, seq crm.Seq, outcome *api.OutcomeText) {
	fmt.Fprintf(w, "saved %s (node %d, seq %d)", where, node, seq)
	if outcome != nil {
		fmt.Fprintf(w, ": %s", cell(outcome.Kind))
		if outcome.Message != "" {
			fmt.Fprintf(w, ", %s", cell(outcome.Message))
		}
	}
	fmt.Fprintln(w)
}

// deadline bounds work that is not one request.
func (c *cli) deadline(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, c.timeout)
}
