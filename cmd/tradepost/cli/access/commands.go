// Package access implements the commands for users, roles, sessions, encryption keys, the audit
// log and data subject requests.
package access

import (
	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// Commands returns the top-level commands of this group.
func Commands(c *cli.Env) []*cobra.Command {
	user, role, audit := userCommand(c), roleCommand(c), auditCommand(c)
	user.AddCommand(sessionCommand(c), serviceAccountCommand(c))
	role.AddCommand(breakGlassCommand(c))
	audit.AddCommand(anomalyCommand(c))
	return []*cobra.Command{user, role, audit, privacyCommand(c)}
}

// Nested returns the commands that belong under another package's top-level commands, keyed by parent
// name.
func Nested(c *cli.Env) map[string][]*cobra.Command {
	return map[string][]*cobra.Command{"operator": {keyCommand(c)}}
}
