package data

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// addReviewFilterFlags adds the filters that "review list" and "review resolve" share.
func addReviewFilterFlags(c *cli.Env, cmd *cobra.Command, q *client.ReviewQuery) {
	f := cmd.Flags()
	f.StringVar(&q.Kind, "kind", "", "filter by kind: conflict, collision, parked (an edit held for review), rejected, duplicate, alert or notice")
	f.StringVar(&q.Entity, "entity", "", "filter by the entity of the affected record or, with --record, of that record")
	f.StringVar(&q.Field, "field", "", "filter by the disputed field")
	f.StringVar(&q.Site, "site", "", "filter by a site where one of the edits was made, or headoffice")
	f.StringVar(&q.User, "user", "", "filter by the author of one of the edits: an email address, or me")
	f.BoolVar(&q.Money, "money", false, "only items about amounts, prices, quantities, payment terms or sales documents")
	c.TimeFlag(cmd, &q.Since, "since", "only items from")
	c.TimeFlag(cmd, &q.Until, "until", "only items before")
	cli.CompleteFlagChoices(cmd, "kind", "conflict", "collision", "parked", "rejected", "duplicate", "alert", "notice")
}

// bulkReviewFlags are the flags of "review resolve" without an ID.
type bulkReviewFlags struct {
	filter client.ReviewQuery
	choice client.ReviewChoice
	dryRun bool
}

func (b *bulkReviewFlags) register(c *cli.Env, cmd *cobra.Command) {
	addReviewFilterFlags(c, cmd, &b.filter)
	f := cmd.Flags()
	f.StringVar(&b.choice.Use, "use", "", "resolve all matching items with the values of this `site`, or of headoffice")
	f.BoolVar(&b.choice.Dismiss, "dismiss-all", false, "close all matching items without changing any record")
	f.BoolVar(&b.choice.Overwrite, "overwrite", false, "with --use, also replace values that were edited again after their conflict")
	f.BoolVar(&b.dryRun, "dry-run", false, "show the preview of a bulk decision, and change nothing")
}

func (b *bulkReviewFlags) run(ctx context.Context, c *cli.Env) error {
	if b.choice.Dismiss == (b.choice.Use != "") {
		return cli.UsageError("ID", "pass the ID of an item, or either --use or --dismiss-all")
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	preview, err := cl.Reviews().Preview(ctx, b.filter, b.choice)
	if err != nil {
		return err
	}
	if b.dryRun {
		return c.Print(cli.NewDetail(preview), func(w io.Writer) { writeReviewPreview(w, preview) })
	}
	writeReviewPreview(c.Stderr, preview)
	if len(preview.Tokens) > 0 {
		if err := c.Confirm("close " + cli.FormatCount(len(preview.Tokens), "review item")); err != nil {
			return err
		}
	}
	result, err := cl.Reviews().Decide(ctx, preview)
	if err != nil {
		if len(preview.Tokens) > preview.Irreversible.Total {
			c.Note("if items were already closed, this reopens them: tradepost undo %s", preview.Decision)
		}
		return err
	}
	switch n := countReversible(preview, result); {
	case n <= 0:
	case n < result.Done:
		c.Note("to undo this for %d of %d items, run: tradepost undo %s", n, result.Done, preview.Decision)
	default:
		c.Note("to undo this, run: tradepost undo %s", preview.Decision)
	}
	return printDecision(c, preview.Decision, "closed", result)
}

// countReversible returns how many of the closed items an undo can reopen.
func countReversible(preview api.ReviewPreview, result api.ReviewDecisionResult) int {
	n := result.Done - preview.Irreversible.Total
	for _, final := range preview.Irreversible.Items {
		if slices.ContainsFunc(result.Skipped, func(e api.ReviewEffect) bool { return e.Item == final.Item }) {
			n++
		}
	}
	return n
}

func printDecision(c *cli.Env, id, verb string, result api.ReviewDecisionResult) error {
	output := struct {
		SchemaVersion int    `json:"schema_version"`
		Decision      string `json:"decision"`
		api.ReviewDecisionResult
	}{cli.SchemaVersion, id, result}
	return c.Print(output, func(w io.Writer) {
		fmt.Fprintln(w, cli.FormatCount(result.Done, "review item"), verb)
		writeEffects(w, "skipped", api.ReviewEffects{Total: len(result.Skipped), Items: result.Skipped})
	})
}

func writeReviewPreview(w io.Writer, p api.ReviewPreview) {
	writeEffects(w, "closed without a change", p.Kept)
	writeEffects(w, "changed", p.Changed)
	writeEffects(w, "edits that will be discarded", p.Discarded)
	writeEffects(w, "cannot be undone", p.Irreversible)
	writeEffects(w, "skipped", p.Skipped)
	for _, held := range p.Unsaved {
		fmt.Fprintf(w, "%s records whose changes will not be saved: %d\n", held.Entity, held.Count)
	}
	fmt.Fprintf(w, "%s would be closed, and %d would stay open\n", cli.FormatCount(len(p.Tokens), "review item"), p.Skipped.Total)
	if p.Edited > 0 {
		fmt.Fprintf(w, "pass --overwrite to replace %s edited after the conflict\n", cli.FormatCount(p.Edited, "value"))
	}
}

func writeEffects(w io.Writer, heading string, effects api.ReviewEffects) {
	if effects.Total == 0 {
		return
	}
	fmt.Fprintf(w, "%s: %d\n", heading, effects.Total)
	g := cli.NewGrid("record", "field", "now", "result")
	g.NoTruncate = true
	for _, e := range effects.Items {
		from, to := reviewValueText(e.From), reviewValueText(e.To)
		if e.Deleted {
			from = "(deleted)"
		}
		if e.Ops != nil {
			to = summarizeOps(e.Ops)
		}
		g.Add(e.Entity+" "+e.Title, e.Field, from, cmp.Or(e.Reason, to, "unchanged"))
	}
	g.Render(w)
	if omitted := effects.Total - len(effects.Items); omitted > 0 {
		fmt.Fprintf(w, "and %d more; add a filter to see them\n", omitted)
	}
	fmt.Fprintln(w)
}
