// Package data implements the commands for CRM data: records, sales documents, imports and exports,
// reports, the review queue and the schema.
package data

import (
	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// Commands returns the top-level commands of this group.
func Commands(c *cli.Env) []*cobra.Command {
	record := recordCommand(c)
	record.AddCommand(massCommand(c), tagCommand(c), favouriteCommand(c), viewCommand(c), customerCommand(c))
	sales := cli.Grouped(&cobra.Command{Use: "sales", Short: "Manage quotes, orders, invoices and allocations"},
		quoteCommand(c), orderCommand(c), invoiceCommand(c), allowanceCommand(c))
	schema := cli.Grouped(&cobra.Command{Use: "schema", Short: "Manage entities, fields and rules"},
		entityCommand(c), fieldCommand(c), ruleCommand(c))
	return []*cobra.Command{
		record, searchCommand(c), importCommand(c), exportCommand(c), jobCommand(c), fileCommand(c), undoCommand(c),
		duplicateCommand(c), conflictCommand(c), reportCommand(c), leadCommand(c), sales, schema,
	}
}

// Nested returns the commands that belong under another package's top-level command, by its name.
func Nested(c *cli.Env) map[string][]*cobra.Command {
	return map[string][]*cobra.Command{"user": {agendaCommand(c)}, "node": {outboxCommand(c)}}
}
