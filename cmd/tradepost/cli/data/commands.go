// Package data implements the commands for CRM data: records, sales documents, imports and exports,
// reports, the review queue and the schema.
package data

import (
	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// Commands returns the top-level commands of this package.
func Commands(c *cli.Env) []*cobra.Command {
	record := recordCommand(c)
	record.AddCommand(massCommand(c), customerCommand(c), searchCommand(c), fileCommand(c), duplicateCommand(c))
	sales := cli.CommandGroup(&cobra.Command{Use: "sales", Short: "Manage leads, quotes, orders, invoices and allocations"},
		leadCommand(c), quoteCommand(c), orderCommand(c), invoiceCommand(c), allocationCommand(c))
	schema := cli.CommandGroup(&cobra.Command{Use: "schema", Short: "Manage entities, fields and rules",
		Long: `Manage entities, fields and rules. The web app calls entities "objects" and link fields
"lookups".`},
		entityCommand(c), fieldCommand(c), ruleCommand(c), dependentsCommand(c))
	export := exportCommand(c)
	export.AddCommand(mirrorCommand(c))
	return []*cobra.Command{
		record, importCommand(c), export, jobCommand(c), undoCommand(c), reviewCommand(c), reportCommand(c),
		sales, schema, workflowCommand(c), pluginCommand(c),
	}
}

// Nested returns this package's subcommands of top-level commands that another package defines. The map
// key is the name of the parent command.
func Nested(c *cli.Env) map[string][]*cobra.Command {
	return map[string][]*cobra.Command{"user": {tasksCommand(c)}, "node": {outboxCommand(c)}, "channel": {webhookCommand(c)}}
}
