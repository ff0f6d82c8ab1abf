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
	return cli.Grouped(&cobra.Command{Use: "review", Short: "Manage conflicts and other items that need review"},
		conflictList(c), conflictShow(c), conflictResolve(c))
}

func conflictList(c *cli.Env) *cobra.Command {
	var watch client.Watch
	var detailed bool
	limit := 100
	cmd := &cobra.Command{
		Use: "list", Short: "List review items, newest first", Args: cli.Want(),
		Example: `  tradepost review list
  tradepost review list --kind conflict --status all`,
	}
	f := cmd.Flags()
	f.StringVar(&watch.Status, "status", "open", "filter by status: open, resolved, dismissed or all")
	f.StringVar(&watch.Kind, "kind", "", "filter by kind: conflict, parked, rejected, duplicate, alert or notice")
	f.StringVar(&watch.Record, "record", "", "filter by record ID")
	f.IntVar(&limit, "limit", limit, "maximum number of items to show")
	cli.DetailedFlag(cmd, &detailed, "any items match")
	cli.Complete(cmd, "status", "open", "resolved", "dismissed", "all")
	cli.Complete(cmd, "kind", "conflict", "parked", "rejected", "duplicate", "alert", "notice")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if limit < 1 {
			return cli.Usage("--limit", "must be at least 1, got %d", limit)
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
			c.Note("showing the first %d items; raise --limit to see more", limit)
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

// fetchReviewItems returns up to limit items, and whether there are more.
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
	g := cli.Columns("id", "kind", "created", "record", "field", "message")
	g.Whole = true
	for _, a := range items {
		g.Add(a.ID, a.Kind, a.CreatedAt.UTC().Format("2006-01-02 15:04"), strings.TrimSpace(a.Entity+" "+a.Title), a.Field, a.Message)
	}
	return g
}

// reviewGridWithStatus is reviewGrid with a status column.
func withStatus(items []api.Attention) *cli.Grid {
	g := attentionGrid(items)
	g.Names = slices.Insert(g.Names, 2, "status")
	for i, a := range items {
		g.Rows[i] = slices.Insert(g.Rows[i], 2, cli.Cell(words(a.Status+" "+a.Resolution, "")))
	}
	return g
}

func conflictShow(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "show ID", Short: "Show a review item and its conflicting values", Args: cli.Want("ID"), ValidArgsFunction: c.Live(openItems),
		Example: `  tradepost review show 01890f3e-7c5a-7d2b-8e4f-0123456789ab`,
		RunE: func(cmd *cobra.Command, args []string) error {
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

// writeReviewItem writes the details of a review item.
func tell(w io.Writer, a api.Attention, nodes []api.NodeText) {
	say := func(format string, args ...any) { fmt.Fprintln(w, cli.Visible(fmt.Sprintf(format, args...))) }
	about := strings.TrimSpace(a.Entity + " " + a.Title)
	say("%s, %s: %s", a.Kind, a.Status, a.Message)
	say("  record   %s (%s)", about, a.Record)
	if a.Field != "" {
		label := a.Label
		if label == "" {
			label = a.Field
		}
		say("  field    %s (%s)", label, a.Field)
	}
	if a.Rule != nil {
		say("  rule     %s (version %d; the edit was made under version %d)", a.Rule.Name, a.Rule.Version, a.Rule.Known)
	}
	kept, lost := "kept", "lost"
	if a.Kind == "parked" {
		lost = "proposed"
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
		say("  edit     by %s, at %s", words(a.Actor, "unknown user"), place(a.Node, nodes))
	}
	for _, op := range a.Ops {
		say("           %s", opWords(op))
	}
	if a.Under != "" {
		say("  cause    depends on %s, which was rejected", a.Under)
	}
	if a.Status == "open" {
		say("  resolve  tradepost review resolve %s --action %s", a.ID, strings.Join(a.Takes, "|"))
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

// formatSide formats one side of a conflict: the value, its author, node and time.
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

// formatNode describes a node by its site, city and number.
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
		Use: "resolve ID --action ACTION [FIELD=VALUE...]", Short: "Resolve a review item",
		Example: `  tradepost review resolve 01890f3e-7c5a-7d2b-8e4f-0123456789ab --action kept
  tradepost review resolve 01890f3e-7c5a-7d2b-8e4f-0123456789ab --action apply amount="950 EUR"`,
		Long: `Resolve a review item with one of these actions:

  lost      restore the value that lost the conflict, or accept the proposed value
  kept      keep the current value
  apply     retry the rejected edit as a new edit on this node; FIELD=VALUE
            arguments supply values that the edit was missing
  dismiss   close the item without changing the record`,
		Args: cli.Want("ID", "[FIELD=VALUE...]"), ValidArgsFunction: c.Live(openItems),
	}
	takes := []string{"lost", "kept", "apply", "dismiss"}
	cmd.Flags().StringVar(&take, "action", "", "how to resolve the item: "+strings.Join(takes, ", "))
	cli.Complete(cmd, "action", takes...)
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !slices.Contains(takes, take) {
			return cli.Usage("--action", "must be one of %s%s", strings.Join(takes, ", "), query.Suggest(take, takes))
		}
		if len(args) > 1 && take != "apply" {
			return cli.Usage(args[1], "FIELD=VALUE arguments require --action apply")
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

// resolveItem resolves the item args[0]. The remaining arguments are FIELD=VALUE pairs.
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
