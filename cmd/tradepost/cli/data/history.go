package data

import (
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// historyOutput is the output of "record history".
type historyOutput struct {
	SchemaVersion int `json:"schema_version"`
	api.RecordHistory
}

func recordHistory(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:               "history ENTITY ID|NAME",
		Short:             "Show the change history of a record",
		Args:              cli.WantArgs("ENTITY", "ID"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Example:           `  tradepost record history account 01890f3e-7c5a-7d2b-8e4f-0123456789ab`,
		Long: `Show each change to a record with its author and the old and new values, newest first.
Times are when the edit was made, even if the branch was offline.

The masters keep about the last million changes. A branch has only the changes that it
received, and reports when its history starts.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			id, err := cli.FindRecord(cmd.Context(), api, args[0], args[1])
			if err != nil {
				return err
			}
			h, err := api.Records().History(cmd.Context(), args[0], id)
			if err != nil {
				return err
			}
			output := historyOutput{cli.SchemaVersion, h}
			return c.Print(output, output.write)
		},
	}
}

func (output historyOutput) write(w io.Writer) {
	g := cli.NewGrid("time", "user", "node", "seq", "change", "field", "from", "to")
	for _, entry := range output.Items {
		change := entry.Kind
		if entry.Pending {
			change += ", pending"
		}
		if entry.Status != "" {
			change += ", " + entry.Status
		}
		values := api.Record{Fields: map[string]json.RawMessage{"from": entry.From, "to": entry.To}}
		from := values.Text("from")
		if entry.Kind == "changed" && entry.From == nil {
			from = "?"
		}
		g.Add(entry.At.Local().Format(time.DateTime), entry.By, entry.Node, entry.Seq, change, entry.Field, from, values.Text("to"))
	}
	g.Render(w)
	if output.Since != nil {
		fmt.Fprintf(w, "history on this node starts at %s\n", output.Since.Local().Format(time.DateTime))
	}
}

func recordListDeleted(c *cli.Env) *cobra.Command {
	q := client.RecycleBinQuery{Limit: query.DefaultLimit}
	cmd := &cobra.Command{
		Use:               "list-deleted [ENTITY]",
		Short:             "List deleted records in the recycle bin",
		Args:              cli.WantArgs("[ENTITY]"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Long: `List deleted records, newest first, with who deleted them and the date until which they
are guaranteed to be restorable. Use "tradepost record restore" to restore one record, or
"tradepost record mass restore" for many. Records that were deleted together are restored
together.

A branch does not have records that were deleted before it joined. Use a master to find
those.`,
		Example: `  tradepost record list-deleted account --filter 'name.startsWith("Acme")'
  tradepost record list-deleted --by ben`,
	}
	f := cmd.Flags()
	f.StringVar(&q.Filter, "filter", "", "filter expression for ENTITY; updated_at is the time of deletion")
	f.StringVar(&q.DeletedBy, "by", "", "filter by the user who deleted the record")
	f.IntVar(&q.Limit, "limit", q.Limit, "maximum number of records to show")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if q.Limit < 1 {
			return cli.UsageError("--limit", "must be at least 1, got %d", q.Limit)
		}
		cl, err := c.Client()
		if err != nil {
			return err
		}
		limit := q.Limit
		q.Entity, q.Limit = append(args, "")[0], min(limit, query.MaxLimit)
		var items []api.DeletedRecord
		for d, err := range cl.RecycleBin().List(cmd.Context(), q) {
			if err != nil {
				return err
			}
			if len(items) == limit {
				c.Note("showing the first %d records; raise --limit to see more", limit)
				break
			}
			items = append(items, d)
		}
		g := cli.NewGrid("entity", "title", "deleted", "deleted by", "deleted with", "restorable until", "id")
		for _, d := range items {
			deletedWith := ""
			if d.DeletedWith > 0 {
				deletedWith = fmt.Sprintf("%d more", d.DeletedWith)
			}
			if d.MergedInto != "" {
				deletedWith = "merged"
			}
			g.Add(d.Entity, d.Title, d.DeletedAt.Local().Format(time.DateTime), d.DeletedBy, deletedWith, d.RestorableUntil.Local().Format(time.DateOnly), d.ID)
		}
		return c.Print(cli.NewListing(items), g.Render)
	}
	return cmd
}
