// Package agent implements the commands that set up, run, check, back up and restore the node on
// this machine.
package agent

import (
	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// Commands returns the top-level commands of this package, except for [DevCommand].
func Commands(c *cli.Env) []*cobra.Command {
	return []*cobra.Command{initCommand(c), joinCommand(c), serveCommand(c), orgCommand(c), doctorCommand(c), backupCommand(c)}
}

// DevCommand returns "tradepost dev".
func DevCommand(c *cli.Env) *cobra.Command { return devCommand(c) }

// Nested returns this package's subcommands of top-level commands that another package defines. The map
// key is the name of the parent command.
func Nested(c *cli.Env) map[string][]*cobra.Command {
	return map[string][]*cobra.Command{
		"node":     {checkCommand(c), configCommand(c), encryptionCommand(c)},
		"operator": {debugCommand(c)},
	}
}
