package data

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// eventsOutput is the output of "record events".
type eventsOutput struct {
	SchemaVersion int `json:"schema_version"`
	api.EventPage
}

func recordEvents(c *cli.Env) *cobra.Command {
	var q client.EventQuery
	cmd := &cobra.Command{
		Use: "events", Short: "List committed changes from a cursor, oldest first", Args: cli.WantArgs(),
		Example: "  tradepost record events --entity account,contact\n  tradepost record events --after now -o json",
		Long: `List one page of the change feed, and print the cursor for the next page. Run this command
against a master. The masters keep the last million events.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cl, err := c.Client()
			if err != nil {
				return err
			}
			page, err := cl.Events().Page(cmd.Context(), q)
			if err != nil {
				return err
			}
			output := eventsOutput{cli.SchemaVersion, page}
			return c.Print(output, output.write)
		},
	}
	cmd.Flags().StringVar(&q.After, "after", "", "cursor to continue from, or now (default: the oldest event)")
	cmd.Flags().StringSliceVar(&q.Entities, "entity", nil, "list only the events of these entities")
	cmd.Flags().IntVar(&q.Limit, "limit", 100, "maximum number of events, up to 1000")
	return cmd
}

func (output eventsOutput) write(w io.Writer) {
	g := cli.NewGrid("time", "user", "event", "entity", "id", "fields")
	for _, ev := range output.Items {
		g.Add(ev.At.Local().Format(time.DateTime), ev.Actor, ev.Type, ev.Entity, ev.Record, strings.Join(ev.Fields, ", "))
	}
	g.Render(w)
	status := "no more events yet"
	if output.HasMore {
		status = "more events follow"
	}
	fmt.Fprintf(w, "%s; continue with --after %s\n", status, output.Next)
}
