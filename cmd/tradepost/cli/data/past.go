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

// historyText is the output of "record history".
type historyText struct {
	SchemaVersion int `json:"schema_version"`
	api.RecordHistory
}

func recordHistory(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "history ENTITY ID", Short: "Show the change history of a record", Args: cli.Want("ENTITY", "ID"), ValidArgsFunction: c.Live(cli.EntityNames),
		Example: `  tradepost record history account 01890f3e-7c5a-7d2b-8e4f-0123456789ab`,
		Long: `Show each change to a record with its author and the old and new values, newest first.
Times are when the edit was made, even if the branch was offline.

The masters keep about the last million changes. A branch has only the changes that it
received, and reports when its history starts.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			h, err := api.History(cmd.Context(), args[0], args[1])
			if err != nil {
				return err
			}
			t := historyText{cli.SchemaVersion, h}
			return c.Print(t, t.write)
		},
	}
}

func (t historyText) write(w io.Writer) {
	g := cli.Columns("time", "user", "node", "seq", "change", "field", "from", "to")
	for _, s := range t.Items {
		what := s.Kind
		if s.Pending {
			what += ", pending"
		}
		if s.Status != "" {
			what += ", " + s.Status
		}
		shown := api.Item{Fields: map[string]json.RawMessage{"from": s.From, "to": s.To}}
		from := shown.Text("from")
		if s.Kind == "changed" && s.From == nil {
			from = "?"
		}
		g.Add(s.At.Local().Format(time.DateTime), s.By, s.Node, s.Seq, what, s.Field, from, shown.Text("to"))
	}
	g.Render(w)
	if t.Since != nil {
		fmt.Fprintf(w, "history on this node starts at %s\n", t.Since.Local().Format(time.DateTime))
	}
}

func recordDeleted(c *cli.Env) *cobra.Command {
	q := client.BinQuery{Limit: query.DefaultLimit}
	cmd := &cobra.Command{
		Use: "list-deleted [ENTITY]", Short: "List deleted records in the recycle bin", Args: cli.Want("[ENTITY]"), ValidArgsFunction: c.Live(cli.EntityNames),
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
	f.StringVar(&q.By, "by", "", "filter by the user who deleted the record")
	f.IntVar(&q.Limit, "limit", q.Limit, "maximum number of records to show")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if q.Limit < 1 {
			return cli.Usage("--limit", "must be at least 1, got %d", q.Limit)
		}
		cl, err := c.Client()
		if err != nil {
			return err
		}
		limit := q.Limit
		q.Entity, q.Limit = append(args, "")[0], min(limit, query.MaxLimit)
		var items []api.Deleted
		for d, err := range cl.Deleted(cmd.Context(), q) {
			if err != nil {
				return err
			}
			if len(items) == limit {
				c.Note("showing the first %d records; raise --limit to see more", limit)
				break
			}
			items = append(items, d)
		}
		g := cli.Columns("entity", "title", "deleted", "deleted by", "deleted with", "restorable until", "id")
		for _, d := range items {
			with := ""
			if d.With > 0 {
				with = fmt.Sprintf("%d more", d.With)
			}
			if d.MergedInto != "" {
				with = "merged"
			}
			g.Add(d.Entity, d.Title, d.DeletedAt.Local().Format(time.DateTime), d.DeletedBy, with, d.Until.Local().Format(time.DateOnly), d.ID)
		}
		return c.Print(cli.List(items), g.Render)
	}
	return cmd
}
