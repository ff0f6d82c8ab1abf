package data

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"sort"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func conflictCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "conflict", Short: "Edits that wait for a person: conflicts, parked and rejected"},
		conflictList(c), conflictShow(c), conflictResolve(c))
}

func conflictList(c *cli.Env) *cobra.Command {
	var watch client.Watch
	var detailed bool
	limit := 100
	cmd := &cobra.Command{Use: "list", Short: "List what waits for a person, newest first", Args: cli.Want()}
	f := cmd.Flags()
	f.StringVar(&watch.Status, "status", "open", "open, resolved, dismissed or all")
	f.StringVar(&watch.Kind, "kind", "", "conflict, parked, rejected, duplicate, alert or notice (default: any)")
	f.StringVar(&watch.Record, "record", "", "id of the record they are about")
	f.IntVar(&limit, "limit", limit, "items at most")
	cli.DetailedFlag(cmd, &detailed, "there are any")
	cli.Complete(cmd, "status", "open", "resolved", "dismissed", "all")
	cli.Complete(cmd, "kind", "conflict", "parked", "rejected", "duplicate", "alert", "notice")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if limit < 1 {
			return cli.Usage("--limit", "%d is not 1 or more", limit)
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		items, more, err := attentionItems(cmd.Context(), api, watch, limit)
		if err != nil {
			return err
		}
		if more {
			c.Note("there are more than %d; --limit shows them", limit)
		}
		g := attentionGrid(items)
		if watch.Status != "open" {
			g = withStatus(items)
		}
		if err := c.Print(cli.List(items), g.Render); err != nil {
			return err
		}
		return cli.Attention(detailed && len(items) > 0)
	}
	return cmd
}

// attentionItems reads pages until there are limit items.
func attentionItems(ctx context.Context, cl *client.Client, watch client.Watch, limit int) (items []api.Attention, more bool, err error) {
	for {
		watch.Limit = min(limit-len(items), 1000)
		page, err := cl.Attention(ctx, watch)
		if err != nil {
			return nil, false, err
		}
		items = append(items, page.Items...)
		if page.Next == "" || len(items) >= limit {
			return items, page.Next != "", nil
		}
		watch.Cursor = page.Next
	}
}

func attentionGrid(items []api.Attention) *cli.Grid {
	g := cli.Columns("id", "kind", "since", "about", "field", "message")
	g.Whole = true
	for _, a := range items {
		g.Add(a.ID, a.Kind, a.CreatedAt.UTC().Format("2006-01-02 15:04"), strings.TrimSpace(a.Entity+" "+a.Title), a.Field, a.Message)
	}
	return g
}

// withStatus says beside each item whether it is settled.
func withStatus(items []api.Attention) *cli.Grid {
	g := attentionGrid(items)
	g.Names = slices.Insert(g.Names, 2, "status")
	for i, a := range items {
		g.Rows[i] = slices.Insert(g.Rows[i], 2, cli.Cell(words(a.Status+" "+a.Resolution, "")))
	}
	return g
}

func conflictShow(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "show ID", Short: "Tell what happened, with both values", Args: cli.Want("ID"), ValidArgsFunction: c.Live(openItems), RunE: func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		a, err := api.AttentionItem(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		nodes, err := api.Nodes(cmd.Context())
		if err != nil {
			return err
		}
		return c.Print(cli.One(a), func(w io.Writer) { tell(w, a, nodes) })
	}}
}

func openItems(ctx context.Context, api *client.Client, _ []string) []string {
	page, err := api.Attention(ctx, client.Watch{})
	if err != nil {
		return nil
	}
	var ids []string
	for _, a := range page.Items {
		ids = append(ids, a.ID)
	}
	return ids
}

// tell writes an item in words.
func tell(w io.Writer, a api.Attention, nodes []api.NodeText) {
	say := func(format string, args ...any) { fmt.Fprintln(w, cli.Visible(fmt.Sprintf(format, args...))) }
	about := strings.TrimSpace(a.Entity + " " + a.Title)
	say("%s, %s: %s", a.Kind, a.Status, a.Message)
	say("  about    %s (%s)", about, a.Record)
	if a.Field != "" {
		label := a.Label
		if label == "" {
			label = a.Field
		}
		say("  field    %s (%s)", label, a.Field)
	}
	if a.Rule != nil {
		say("  rule     %s, of version %d; the edit was made under version %d", a.Rule.Name, a.Rule.Version, a.Rule.Known)
	}
	kept, lost := "stands", "lost"
	if a.Kind == "parked" {
		lost = "waits"
	}
	for _, s := range []struct {
		word string
		side *crm.Side
	}{{"before", a.Base}, {kept, a.Kept}, {lost, a.Lost}} {
		if s.side != nil {
			say("  %-8s %s", s.word, sideWords(*s.side, nodes))
		}
	}
	if len(a.Ops) > 0 {
		say("  edit     by %s, at %s", words(a.Actor, "somebody"), place(a.Node, nodes))
	}
	for _, op := range a.Ops {
		say("           %s", opWords(op))
	}
	if a.Under != "" {
		say("  because  %s was rejected", a.Under)
	}
	if a.Status == "open" {
		say("  resolve  tradepost conflict resolve %s --take %s", a.ID, strings.Join(a.Takes, "|"))
	} else {
		say("  resolved %s", a.Resolution)
	}
}

func words(s, otherwise string) string {
	if s == "" {
		return otherwise
	}
	return s
}

// sideWords says what, who, where and when.
func sideWords(s crm.Side, nodes []api.NodeText) string {
	it := api.Item{Fields: map[string]json.RawMessage{"": s.Value}}
	out := words(it.Text(""), "(empty)")
	if s.Actor != "" {
		out += ", by " + s.Actor
	}
	if s.Node != 0 {
		out += ", at " + place(s.Node, nodes)
	}
	if s.At != nil {
		out += ", " + s.At.UTC().Format("2 January 2006 15:04:05 UTC")
	}
	return out
}

// place names a node by its site and city.
func place(n crm.NodeID, nodes []api.NodeText) string {
	i := slices.IndexFunc(nodes, func(t api.NodeText) bool { return t.Node == n })
	if i < 0 {
		return fmt.Sprintf("node %d", n)
	}
	return fmt.Sprintf("%s (node %d)", strings.Join(strings.Fields(nodes[i].Site+" "+nodes[i].City), ", "), n)
}

func opWords(op crm.OpText) string {
	var names []string
	for name := range op.Fields {
		names = append(names, name)
	}
	sort.Strings(names)
	out := op.Op + " " + op.Entity + " " + op.Record
	if op.Into != "" {
		out += " into " + op.Into
	}
	for _, name := range names {
		it := api.Item{Fields: op.Fields}
		out += fmt.Sprintf(" %s=%q", name, it.Text(name))
	}
	return out
}

func conflictResolve(c *cli.Env) *cobra.Command {
	var take string
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "resolve ID --take WHAT [FIELD=VALUE...]", Short: "Settle an item",
		Long: `Settle an item of the attention list.

  lost      set the value that lost or waits
  kept      leave the value that stands
  apply     apply the refused edit again, as if made here and now; FIELD=VALUE
            gives the record what the edit lacked
  dismiss   close the item without doing anything`,
		Args: cli.Want("ID", "[FIELD=VALUE...]"), ValidArgsFunction: c.Live(openItems),
	}
	takes := []string{"lost", "kept", "apply", "dismiss"}
	cmd.Flags().StringVar(&take, "take", "", strings.Join(takes, ", "))
	cli.Complete(cmd, "take", takes...)
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !slices.Contains(takes, take) {
			return cli.Usage("--take", "say one of %s%s", strings.Join(takes, ", "), query.Suggest(take, takes))
		}
		if len(args) > 1 && take != "apply" {
			return cli.Usage(args[1], "fields go with --take apply")
		}
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
			m, err := settleItem(ctx, c, api, args, take, w)
			e := client.Edited{Written: m.Written, Mark: m.Mark}
			if len(m.Items) > 0 {
				e.Item = m.Items[0]
			}
			return e, err
		})
	}
	return cmd
}

// settleItem resolves the item args[0], with the fields that follow it.
func settleItem(ctx context.Context, c *cli.Env, api *client.Client, args []string, take string, w client.Wait) (client.Mutated, error) {
	if len(args) == 1 {
		return api.Resolve(ctx, args[0], take, w)
	}
	a, err := api.AttentionItem(ctx, args[0])
	if err != nil {
		return client.Mutated{}, err
	}
	fields, err := fields(ctx, c, api, &fieldsFlag{}, a.Entity, args[1:], nil)
	if err != nil {
		return client.Mutated{}, err
	}
	return api.Apply(ctx, args[0], fields, w)
}
