// Package data implements the commands for CRM data: records, sales documents, imports and
// exports, reports, conflicts and the schema.
package data

import (
	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// Commands returns the top-level commands of this group.
func Commands(c *cli.Env) []*cobra.Command {
	return []*cobra.Command{
		recordCommand(c), searchCommand(c), agendaCommand(c), leadCommand(c), customerCommand(c), quoteCommand(c),
		orderCommand(c), invoiceCommand(c), allowanceCommand(c), duplicateCommand(c), fileCommand(c), importCommand(c),
		exportCommand(c), jobCommand(c), massCommand(c), undoCommand(c), reportCommand(c), viewCommand(c),
		favouriteCommand(c), tagCommand(c), conflictCommand(c), outboxCommand(c), entityCommand(c), fieldCommand(c),
		ruleCommand(c),
	}
}
