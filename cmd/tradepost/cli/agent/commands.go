// Package agent implements the commands that set up, run, check, back up and restore the node on
// this machine.
package agent

import (
	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// Commands returns the top-level commands of this group.
func Commands(c *cli.Env) []*cobra.Command {
	return []*cobra.Command{
		devCommand(c), initCommand(c), joinCommand(c), serveCommand(c), preflightCommand(c), doctorCommand(c),
		configCommand(c), debugCommand(c), checkCommand(c), vaultCommand(c), backupCommand(c), snapshotCommand(c),
	}
}
