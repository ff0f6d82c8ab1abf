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

// historyText is what record history prints.
type historyText struct {
	SchemaVersion int `json:"schema_version"`
	api.RecordHistory
}

func recordHistory(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "history ENTITY ID", Short: "Who changed what in a record, and when", Args: cli.Want("ENTITY", "ID"), ValidArgsFunction: c.Live(cli.EntityNames),
		Long: `Show who changed which field of a record from what to what, the last change first, each
at the time at which it was made, also offline. Head office has every step of the last
million or so; a branch has what it has seen, and says where that begins.`,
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
	g := cli.Columns("when", "who", "node", "seq", "what", "field", "from", "to")
	for _, s := range t.Items {
		what := s.Kind
		if s.Pending {
			what += ", not decided"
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
		fmt.Fprintf(w, "this node has kept nothing that is older than %s\n", t.Since.Local().Format(time.DateTime))
	}
}

func recordDeleted(c *cli.Env) *cobra.Command {
	q := client.BinQuery{Limit: query.DefaultLimit}
	cmd := &cobra.Command{
		Use: "deleted [ENTITY]", Short: "The recycle bin: deleted records that can be restored", Args: cli.Want("[ENTITY]"), ValidArgsFunction: c.Live(cli.EntityNames),
		Long: `Show deleted records, the last ones first, with who deleted them and until when they can
be restored at least. What was deleted with a record comes back with it: record restore
brings one back, mass restore all of a filter. A branch that was set up later than a
record was deleted does not have it; head office does.`,
		Example: `  tradepost record deleted account --filter 'name.startsWith("Acme")'
  tradepost record deleted --by ben`,
	}
	f := cmd.Flags()
	f.StringVar(&q.Filter, "filter", "", "which records of ENTITY; updated_at is when they were deleted")
	f.StringVar(&q.By, "by", "", "deleted by this user")
	f.IntVar(&q.Limit, "limit", q.Limit, "records at most")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if q.Limit < 1 {
			return cli.Usage("--limit", "%d is not 1 or more", q.Limit)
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
				c.Note("there are more than %d; --limit shows them", limit)
				break
			}
			items = append(items, d)
		}
		g := cli.Columns("entity", "title", "deleted", "by", "with", "until", "id")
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
