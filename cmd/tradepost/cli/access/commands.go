// Package access implements the commands for users, roles, sessions, encryption keys, the audit
// log and data subject requests.
package access

import (
	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// Commands returns the top-level commands of this group.
func Commands(c *cli.Env) []*cobra.Command {
	return []*cobra.Command{
		userCommand(c), roleCommand(c), sessionCommand(c), connectorCommand(c), emergencyCommand(c), insiderCommand(c),
		auditCommand(c), keyCommand(c), personCommand(c),
	}
}
