package data

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func duplicateCommand(c *cli.Env) *cobra.Command {
	group := &cobra.Command{Use: "duplicate", Short: "Manage duplicate accounts, contacts and leads"}
	return cli.CommandGroup(group, duplicateList(c), duplicateMerge(c), duplicateDismiss(c))
}

func duplicateList(c *cli.Env) *cobra.Command {
	limit, detailed := query.DefaultLimit, false
	cmd := &cobra.Command{Use: "list ENTITY", Short: "List possible duplicates, most likely first",
		Example: `  tradepost record duplicate list account
  tradepost record duplicate list contact --limit 20`,
		Args: cli.WantArgs("ENTITY"), ValidArgs: dedupe.Entities}
	cmd.Flags().IntVar(&limit, "limit", limit, "maximum number of pairs to show")
	cli.AddDetailedExitCodeFlag(cmd, &detailed, "there are possible duplicates")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if limit < 1 || limit > query.MaxLimit {
			return cli.UsageError("--limit", "must be between 1 and %[2]d, got %[1]d", limit, query.MaxLimit)
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		duplicates, err := api.Duplicates().List(cmd.Context(), args[0], limit)
		if err != nil {
			return err
		}
		if duplicates.Count > len(duplicates.Items) {
			c.Note("found %d pairs; raise --limit to see more", duplicates.Count)
		}
		g := cli.NewGrid("score", "record", "id", "match", "match id", "reasons")
		g.NoTruncate = true
		for _, d := range duplicates.Items {
			if len(d.Records) == 2 {
				g.Add(strconv.Itoa(d.Score), d.Records[1].Title, d.Records[1].ID, d.Records[0].Title, d.Records[0].ID, strings.Join(d.Reasons, ", "))
			}
		}
		if err := c.Print(cli.NewListing(duplicates.Items), g.Render); err != nil {
			return err
		}
		return cli.NeedsReviewIf(detailed && len(duplicates.Items) > 0)
	}
	return cmd
}

func duplicateMerge(c *cli.Env) *cobra.Command {
	var take []string
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:               "merge ENTITY SOURCE TARGET",
		Short:             "Merge a record into another",
		Args:              cli.WantArgs("ENTITY", "SOURCE", "TARGET"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Long: `Merge record SOURCE into record TARGET, which is kept. Empty fields of TARGET are filled
from SOURCE. Where both have a value, TARGET wins, except for the fields in --take. All
links to SOURCE then point to TARGET, including links that other users create later.

To reverse a merge, pass the node and seq that it prints to "tradepost undo", or restore
SOURCE with "tradepost record restore".`,
		Example: `  tradepost record duplicate merge account "Acme Ltd" "Acme Limited" --take phone,email`,
	}
	cmd.Flags().StringSliceVar(&take, "take", nil, "fields to take from SOURCE instead of TARGET")
	c.CompleteFlagFromNode(cmd, "take", cli.CompleteFieldNames)
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var merged client.EditResult
		err := cli.RunEdit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (_ client.EditResult, err error) {
			if err := cli.ResolveNames(ctx, api, args[0], args[1:]); err != nil {
				return client.EditResult{}, err
			}
			merged, err = api.Duplicates().Merge(ctx, args[0], args[1], args[2], take, w)
			return merged, err
		})
		if err == nil {
			c.Note("to undo this, run: tradepost undo %d %d", merged.Node, merged.Seq)
		}
		return err
	}
	return cmd
}

func duplicateDismiss(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:               "dismiss ENTITY ID OTHER",
		Short:             "Mark two records as not duplicates",
		Args:              cli.WantArgs("ENTITY", "ID", "OTHER"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Long: `Mark two similar records as not duplicates. No node lists the pair again unless you delete
the dismissal record that this command creates.`,
		Example: `  tradepost record duplicate dismiss account 01890f3e-7c5a-7d2b-8e4f-0123456789ab 0188ffb2-1c00-7aaa-8bbb-0123456789ab`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.EditResult, error) {
				if err := cli.ResolveNames(ctx, api, args[0], args[1:]); err != nil {
					return client.EditResult{}, err
				}
				return api.Duplicates().Dismiss(ctx, args[0], args[1], args[2], w)
			})
		},
	}
	wait.Register(cmd)
	return cmd
}

// prepareDuplicateWarning looks for duplicates of a record that is about to be created, and returns a
// function that prints a warning after the creation. It ignores lookup errors, because the user did not
// ask for the lookup.
func prepareDuplicateWarning(ctx context.Context, c *cli.Env, cl *client.Client, entity string, fields api.Fields) func(created client.EditResult) {
	if !slices.Contains(dedupe.Entities, entity) {
		return func(client.EditResult) {}
	}
	duplicates, err := cl.Duplicates().Find(ctx, entity, fields)
	return func(created client.EditResult) {
		if err != nil || len(duplicates.Items) == 0 || created.Item == nil {
			return
		}
		existing := duplicates.Items[0].Records[0]
		c.Note("possible duplicate of %s (%s). To merge them, run: tradepost record duplicate merge %s %s %s",
			existing.Title, strings.Join(duplicates.Items[0].Reasons, ", "), entity, created.Item.ID, existing.ID)
	}
}
