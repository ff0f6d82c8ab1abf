// Package cluster implements the commands that inspect and change a running cluster: nodes, sites,
// Raft, upgrades, placement and the WAN.
package cluster

import (
	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// Commands returns the top-level commands of this package. raftRecover is added under "operator raft". It
// is passed in because it works on a data directory and is therefore defined in package agent.
func Commands(c *cli.Env, raftRecover *cobra.Command) []*cobra.Command {
	operator := operatorCommand(c, raftRecover)
	operator.AddCommand(certCommand(c), upgradeCommand(c), recoveryCommand(c), metricsCommand(c))
	return []*cobra.Command{
		statusCommand(c), nodeCommand(c), siteCommand(c), territoryCommand(c),
		placementCommand(c), applyCommand(c), wanCommand(c), operator,
	}
}
