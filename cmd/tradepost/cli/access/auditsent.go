package access

import (
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func auditSent(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "sent", Short: "List who sent emails and faxes, and to whom", Args: cli.WantArgs(),
		Long: `List the most recent messages that were queued at a node, oldest first. A master lists
those of all nodes. The log holds no addresses, so this command asks the running node,
which reads them from the history of each message.`,
		Example: `  tradepost audit sent --record 01890f3e-7c5a-7d2b-8e4f-0123456789ab
  tradepost audit sent --elsewhere --actor ana@example.com`,
	}
	f := cmd.Flags()
	actor := f.String("actor", "", "filter by user or service account")
	record := f.String("record", "", "filter by the ID of a record in the message, such as an invoice")
	elsewhere := f.Bool("elsewhere", false, "list only messages with a recipient who is neither the customer nor a user")
	limit := f.Int("limit", 100, "maximum number of entries to show")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		conn, err := c.Client()
		if err != nil {
			return err
		}
		q := url.Values{"kind": {"send"}}
		for name, value := range map[string]string{"actor": *actor, "record": *record} {
			if value != "" {
				q.Set(name, value)
			}
		}
		if *elsewhere {
			q.Set("action", "send.elsewhere")
		}
		var events []api.AuditEvent
		for more := true; more; {
			var page api.AuditEventList
			q.Set("limit", strconv.Itoa(min(*limit-len(events), 200)))
			if err := conn.Do(cmd.Context(), "GET", "/api/v1/audit?"+q.Encode(), nil, &page); err != nil {
				return err
			}
			if len(events) == 0 {
				noteCoverage(c, page.Logs)
			}
			events = append(events, page.Items...)
			more = page.Next != "" && len(events) < *limit
			q.Set("before", page.Next)
		}
		slices.Reverse(events)
		g := cli.NewGrid("node", "number", "time", "actor", "action", "activity", "recipients", "outcome")
		g.NoTruncate = true
		for _, e := range events {
			g.Add(e.Node, e.Number, e.Time.Local().Format("2006-01-02 15:04:05"), e.Actor, e.Action, e.Activity, strings.Join(e.Recipients, ", "), e.Outcome)
		}
		return c.Print(cli.NewListing(events), g.Render)
	}
	return cmd
}
