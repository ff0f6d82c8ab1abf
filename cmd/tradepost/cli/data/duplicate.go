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
	return cli.Grouped(&cobra.Command{Use: "duplicate", Short: "Customers that were entered twice"}, duplicateList(c), duplicateMerge(c), duplicateDismiss(c), duplicateUndo(c))
}

func duplicateList(c *cli.Env) *cobra.Command {
	limit, detailed := query.DefaultLimit, false
	cmd := &cobra.Command{Use: "list ENTITY", Short: "Compare all accounts, contacts or leads, and list who may be the same, the likeliest first",
		Args: cli.Want("ENTITY"), ValidArgs: dedupe.Entities}
	cmd.Flags().IntVar(&limit, "limit", limit, "pairs at most")
	cli.DetailedFlag(cmd, &detailed, "there are any")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if limit < 1 || limit > query.MaxLimit {
			return cli.Usage("--limit", "%d is not 1 to %d", limit, query.MaxLimit)
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		found, err := api.Duplicates(cmd.Context(), args[0], limit)
		if err != nil {
			return err
		}
		if found.Count > len(found.Items) {
			c.Note("there are %d; --limit shows more", found.Count)
		}
		g := cli.Columns("score", "record", "id", "may be", "with id", "because")
		g.Whole = true
		for _, d := range found.Items {
			if len(d.Records) == 2 {
				g.Add(strconv.Itoa(d.Score), d.Records[1].Title, d.Records[1].ID, d.Records[0].Title, d.Records[0].ID, strings.Join(d.Reasons, ", "))
			}
		}
		if err := c.Print(cli.List(found.Items), g.Render); err != nil {
			return err
		}
		return cli.Attention(detailed && len(found.Items) > 0)
	}
	return cmd
}

func duplicateMerge(c *cli.Env) *cobra.Command {
	var take []string
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "merge ENTITY ID INTO", Short: "Merge a record into another", Args: cli.Want("ENTITY", "ID", "INTO"), ValidArgsFunction: c.Live(cli.EntityNames),
		Long: `Merge the record ID into the record INTO, which stays. What INTO lacks it gets
from the other, and all that led to the other leads to it, also what others enter
under the old id. Where the two differ INTO is right, but for the fields of --take.

tradepost duplicate undo parts them again.`,
		Example: `  tradepost duplicate merge account 01890f3e-7c5a-7d2b-8e4f-0123456789ab 0188ffb2-1c00-7aaa-8bbb-0123456789ab --take phone,email`,
	}
	cmd.Flags().StringSliceVar(&take, "take", nil, "fields whose value the record that stays takes from the other")
	c.CompleteFlag(cmd, "take", cli.FieldList)
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
			return api.Merge(ctx, args[0], args[1], args[2], take, w)
		})
	}
	return cmd
}

func duplicateDismiss(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "dismiss ENTITY ID OTHER", Short: "Say that two records are not the same, so that they are not listed again", Args: cli.Want("ENTITY", "ID", "OTHER"), ValidArgsFunction: c.Live(cli.EntityNames),
		Long: `Say that two records which look alike are not the same. No branch lists them as
duplicates any more, until the distinction that this makes is deleted.`,
		Example: `  tradepost duplicate dismiss account 01890f3e-7c5a-7d2b-8e4f-0123456789ab 0188ffb2-1c00-7aaa-8bbb-0123456789ab`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return cli.Edit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
				return api.Distinguish(ctx, args[0], args[1], args[2], w)
			})
		},
	}
	wait.Register(cmd)
	return cmd
}

func duplicateUndo(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "undo ENTITY ID", Short: "Part a record that was merged from the one that stayed", Args: cli.Want("ENTITY", "ID"), ValidArgsFunction: c.Live(cli.EntityNames),
		Long: `Part a record that was merged from the one that stayed. It comes back as it was,
with what belonged to it. What anybody has changed since the merge stays so.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return cli.Edit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
				return api.Restore(ctx, args[0], args[1], w)
			})
		},
	}
	wait.Register(cmd)
	return cmd
}

// warnOfDuplicates tells whom a record that was just made may repeat. A node that cannot
// say has not been asked for it.
func warnOfDuplicates(ctx context.Context, c *cli.Env, cl *client.Client, entity string, fields api.Fields) func(made client.Edited) {
	if !slices.Contains(dedupe.Entities, entity) {
		return func(client.Edited) {}
	}
	found, err := cl.FindDuplicates(ctx, entity, fields)
	return func(made client.Edited) {
		if err != nil || len(found.Items) == 0 || made.Item == nil {
			return
		}
		old := found.Items[0].Records[0]
		c.Note("it may be there already: %s (%s). If it is: tradepost duplicate merge %s %s %s", old.Title, strings.Join(found.Items[0].Reasons, ", "), entity, made.Item.ID, old.ID)
	}
}
