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
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func reviewCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "review", Short: "Manage conflicts and other items that need review"},
		reviewList(c), reviewShow(c), reviewResolve(c))
}

func reviewList(c *cli.Env) *cobra.Command {
	var filter client.ReviewQuery
	var detailed bool
	limit := 100
	cmd := &cobra.Command{
		Use: "list", Short: "List review items, money and held edits first", Args: cli.WantArgs(),
		Example: `  tradepost review list
  tradepost review list --kind conflict --status all
  tradepost review list --money --site sydney --since 2026-03-02`,
	}
	f := cmd.Flags()
	f.StringVar(&filter.Status, "status", "open", "filter by status: open, resolved, dismissed or all")
	addReviewFilterFlags(c, cmd, &filter)
	f.StringVar(&filter.Record, "record", "", "filter by the ID of the affected or a related record")
	f.IntVar(&limit, "limit", limit, "maximum number of items to show")
	cli.AddDetailedExitCodeFlag(cmd, &detailed, "any items match")
	cli.CompleteFlagChoices(cmd, "status", "open", "resolved", "dismissed", "all")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if limit < 1 {
			return cli.UsageError("--limit", "must be at least 1, got %d", limit)
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		items, total, err := fetchReviewItems(cmd.Context(), api, filter, limit)
		if err != nil {
			return err
		}
		if total > len(items) {
			c.Note("showing the first %d of %d items; raise --limit to see more", len(items), total)
		}
		g := reviewGrid(items)
		if filter.Status != "open" {
			g = reviewGridWithStatus(items)
		}
		if err := c.Print(cli.NewListing(items), g.Render); err != nil {
			return err
		}
		return cli.NeedsReviewIf(detailed && len(items) > 0)
	}
	return cmd
}

// fetchReviewItems returns up to limit items, and the number of all that match.
func fetchReviewItems(ctx context.Context, cl *client.Client, filter client.ReviewQuery, limit int) (items []api.ReviewItem, total int, err error) {
	for {
		filter.Limit = min(limit-len(items), 1000)
		page, err := cl.Reviews().Page(ctx, filter)
		if err != nil {
			return nil, 0, err
		}
		items = append(items, page.Items...)
		if page.Next == "" || len(items) >= limit {
			return items, page.Total, nil
		}
		filter.Cursor = page.Next
	}
}

func reviewGrid(items []api.ReviewItem) *cli.Grid {
	g := cli.NewGrid("id", "kind", "created", "record", "field", "message")
	g.NoTruncate = true
	for _, item := range items {
		g.Add(item.ID, item.Kind, item.CreatedAt.UTC().Format("2006-01-02 15:04"), cli.ReviewSubject(item), item.Field, item.Message)
	}
	return g
}

// reviewGridWithStatus is reviewGrid with a status column.
func reviewGridWithStatus(items []api.ReviewItem) *cli.Grid {
	g := reviewGrid(items)
	g.ColumnNames = slices.Insert(g.ColumnNames, 2, "status")
	for i, item := range items {
		g.Rows[i] = slices.Insert(g.Rows[i], 2, cli.Cell(orDefault(item.Status+" "+item.Resolution, "")))
	}
	return g
}

func reviewShow(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:               "show ID",
		Short:             "Show a review item with its conflicting values or remedies",
		Args:              cli.WantArgs("ID"),
		ValidArgsFunction: c.CompleteFromNode(openReviewIDs),
		Example:           `  tradepost review show 01890f3e-7c5a-7d2b-8e4f-0123456789ab`,
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			item, err := api.Reviews().Get(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if item.OtherCount > len(item.Others) {
				if item.Others, err = api.Reviews().Values(cmd.Context(), item.ID); err != nil {
					return err
				}
			}
			return c.Print(cli.NewDetail(item), func(w io.Writer) { writeReviewItem(w, item) })
		},
	}
}

func openReviewIDs(ctx context.Context, api *client.Client, _ []string) []string {
	page, err := api.Reviews().Page(ctx, client.ReviewQuery{})
	if err != nil {
		return nil
	}
	var ids []string
	for _, item := range page.Items {
		ids = append(ids, item.ID)
	}
	return ids
}

// writeReviewItem writes the details of a review item.
func writeReviewItem(w io.Writer, item api.ReviewItem) {
	printLine := func(format string, args ...any) { fmt.Fprintln(w, cli.Sanitize(fmt.Sprintf(format, args...))) }
	subject := cli.ReviewSubject(item)
	printLine("%s, %s: %s", item.Kind, item.Status, item.Message)
	printLine("  record   %s (%s)", subject, item.Record)
	for _, r := range item.Related {
		printLine("  related  %s (%s)", formatRelated(r), r.Record)
	}
	if item.Field != "" {
		label := item.Label
		if label == "" {
			label = item.Field
		}
		printLine("  field    %s (%s)", label, item.Field)
	}
	if item.Rule != nil {
		printLine("  rule     %s (version %d; the edit was made under version %d)", item.Rule.Name, item.Rule.Version, item.Rule.KnownVersion)
	}
	if item.Base != nil {
		printLine("  before   %s", reviewValueText(&api.ReviewValue{Value: item.Base.Value}))
	}
	if item.Current != nil {
		printLine("  current  %s", formatReviewValue(*item.Current))
	}
	for _, v := range item.Others {
		printLine("  other    %s (--value %s)", formatReviewValue(v), v.ID)
	}
	if len(item.Ops) > 0 {
		printLine("  edit     by %s, at %s", orDefault(item.Actor, "unknown user"), formatReviewSite(item.Site))
	}
	for _, op := range item.Ops {
		printLine("           %s", formatOp(op))
	}
	if item.DependsOn != "" {
		printLine("  cause    depends on %s, which was rejected", item.DependsOn)
	}
	for _, r := range item.Remedies {
		printLine("  remedy   %s %s: --action %s --record %s", r.Action, formatRelated(r.RelatedRecord), r.Action, r.Record)
		for _, op := range r.Ops {
			printLine("           %s", formatOp(op))
		}
	}
	if item.MissingName != "" {
		printLine("  missing  %s", item.MissingName)
	}
	if item.AlsoBlocked > 0 {
		printLine("  also     other edits that are saved too if you replace the missing record: %d", item.AlsoBlocked)
	}
	if item.Dependents > 0 {
		printLine("  later    dependent edits that are applied with this one: %d", item.Dependents)
	}
	switch {
	case item.Status != "open":
		printLine("  resolved %s", item.Resolution)
	case len(item.Actions) == 0:
		printLine("  resolve  ask a user who can edit these records")
	default:
		printLine("  resolve  tradepost review resolve %s --action %s", item.ID, strings.Join(item.Actions, "|"))
	}
}

func formatRelated(r api.RelatedRecord) string {
	if r.Deleted {
		r.Entity = "deleted " + r.Entity
	}
	return strings.TrimSpace(r.Entity + " " + r.Title)
}

func orDefault(s, fallback string) string {
	if s == "" {
		return fallback
	}
	return s
}

// reviewValueText returns a value as text, or "" if v is nil.
func reviewValueText(v *api.ReviewValue) string {
	if v == nil {
		return ""
	}
	record := api.Record{Fields: map[string]json.RawMessage{"": v.Value}}
	return orDefault(record.Text(""), "(empty)")
}

// formatReviewValue formats a value with its author, site and time.
func formatReviewValue(v api.ReviewValue) string {
	out := reviewValueText(&v)
	if v.Actor != "" {
		out += ", by " + v.Actor + ", at " + formatReviewSite(v.Site)
	}
	if !v.At.IsZero() {
		out += ", " + v.At.UTC().Format("2 January 2006 15:04:05 UTC")
	}
	return out
}

func formatReviewSite(site string) string {
	if site == api.HeadOffice {
		return "head office"
	}
	return orDefault(site, "an unknown site")
}

func formatOp(op crm.OpJSON) string {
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
		record := api.Record{Fields: op.Fields}
		out += fmt.Sprintf(" %s=%q", name, record.Text(name))
	}
	return out
}

func reviewResolve(c *cli.Env) *cobra.Command {
	var req api.ResolveRequest
	var bulk bulkReviewFlags
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "resolve [ID] [FIELD=VALUE...]", Short: "Resolve one review item, or all that match a filter",
		Example: `  tradepost review resolve 01890f3e-7c5a-7d2b-8e4f-0123456789ab --action keep_current
  tradepost review resolve 01890f3e-7c5a-7d2b-8e4f-0123456789ab --action apply amount="950 EUR"
  tradepost review resolve 01890f3e-7c5a-7d2b-8e4f-0123456789ab --action void --record 01890f3e-7c5a-7d2b-8e4f-ba9876543210
  tradepost review resolve --use sydney --entity contact --dry-run
  tradepost review resolve --use headoffice --money`,
		Long: `Resolve a review item with one of these actions:

  use_other      restore the value that lost the conflict, or accept the proposed value;
                 --value selects one of several
  keep_current   keep the current value
  apply          retry the rejected edit as a new edit on this node, and then the edits
                 that depend on it; FIELD=VALUE arguments supply values that the edit
                 was missing
  dismiss        close the item without changing the record

A collision also offers remedies, such as void, recall or restore, which
"tradepost review show" lists. If several remedies have the same action, select
one with --record.

Without an ID, --use resolves all open items that match the filters with the values of
one site, whether or not they are the current ones. The command shows a preview, asks
for confirmation, and prints the ID to pass to "tradepost undo".`,
		Args: cli.WantArgs("[ID]", "[FIELD=VALUE...]"), ValidArgsFunction: c.CompleteFromNode(openReviewIDs),
	}
	actions := []string{"use_other", "keep_current", "apply", "dismiss", "void", "recall", "confirm", "increase", "revert", "restore", "unlink", "delete"}
	cmd.Flags().StringVar(&req.Action, "action", "", "how to resolve the item: "+strings.Join(actions, ", "))
	cmd.Flags().StringVar(&req.Record, "record", "", "ID of the record that the remedy changes or, in a bulk decision, to filter by")
	cmd.Flags().StringVar(&req.Value, "value", "", "with use_other, the ID of the value to restore, from \"review show\"")
	bulk.register(c, cmd)
	cli.CompleteFlagChoices(cmd, "action", actions...)
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		action, record := req.Action, req.Record
		switch {
		case len(args) == 0 && (action != "" || req.Value != "" || cmd.Flags().Changed("wait")):
			return cli.UsageError("ID", "--action, --value and --wait need the ID of an item")
		case len(args) == 0:
			bulk.filter.Record = record
			return bulk.run(cmd.Context(), c)
		case bulk != bulkReviewFlags{}:
			return cli.UsageError(args[0], "filters and the flags of a bulk decision cannot be combined with an ID")
		case req.Value != "" && action != "use_other":
			return cli.UsageError("--value", "requires --action use_other")
		}
		if !slices.Contains(actions, action) {
			return cli.UsageError("--action", "must be one of %s%s", strings.Join(actions, ", "), query.Suggest(action, actions))
		}
		if len(args) > 1 && action != "apply" {
			return cli.UsageError(args[1], "FIELD=VALUE arguments require --action apply")
		}
		if len(args) > 1 && record != "" {
			return cli.UsageError(args[1], "FIELD=VALUE arguments cannot be combined with --record")
		}
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.EditResult, error) {
			result, err := resolveItem(ctx, c, api, args, req, w)
			e := client.EditResult{WriteResult: result.WriteResult, SessionToken: result.SessionToken}
			if len(result.Items) > 0 {
				e.Item = result.Items[0]
				if decision := e.Item.Text(field.Decision); action == "dismiss" && decision != "" {
					c.Note("the item's edits were discarded; to undo this, run: tradepost undo %s", decision)
				}
			}
			return e, err
		})
	}
	return cmd
}

// resolveItem resolves the review item whose ID is args[0]. The remaining arguments are FIELD=VALUE pairs.
func resolveItem(ctx context.Context, c *cli.Env, api *client.Client, args []string, req api.ResolveRequest, w client.Wait) (client.MutationResult, error) {
	if req.Value != "" {
		return api.Reviews().UseValue(ctx, args[0], req.Value, w)
	}
	if req.Record != "" {
		return api.Reviews().ApplyRemedy(ctx, args[0], req.Action, req.Record, w)
	}
	if len(args) == 1 {
		return api.Reviews().Resolve(ctx, args[0], req.Action, w)
	}
	item, err := api.Reviews().Get(ctx, args[0])
	if err != nil {
		return client.MutationResult{}, err
	}
	fields, err := parseFields(ctx, c, api, &jsonFieldsFlag{}, item.Entity, args[1:], nil)
	if err != nil {
		return client.MutationResult{}, err
	}
	return api.Reviews().Apply(ctx, args[0], fields, w)
}
