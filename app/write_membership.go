package app

import "github.com/tradepost-crm/tradepost/crm"

// membershipCommands holds, for each entity that defines the cluster's membership, the commands that change it.
var membershipCommands = map[crm.EntityID]string{
	crm.EntityNode: "`tradepost node remove`, `tradepost node approve` for a URL, " +
		"`tradepost node set` for roles, or `tradepost plan` for rollouts",
	crm.EntitySite: "`tradepost site add`, `tradepost site update`, `tradepost site remove`, " +
		"`tradepost territory grant` or `tradepost territory revoke`",
	crm.EntityTerritory: "`tradepost territory add` or `tradepost territory rename`",
	crm.EntityJoinToken: "`tradepost node add` or `tradepost node remove`",
}

// requireMembershipOperation refuses ordinary record edits that change cluster membership. They would skip
// the safety checks of the membership commands, such as the quorum check. The node's own edits are exempt.
func requireMembershipOperation(c Caller, ops []crm.Op) error {
	if c.MembershipOperation || c.Channel == System && c.AuthoredAt == 0 {
		return nil
	}
	for i := range ops {
		if commands, ok := membershipCommands[ops[i].Entity]; ok {
			message := "cluster membership cannot be changed by editing records; against a master, run " + commands
			return &crm.Error{Code: crm.CodeForbidden, Item: "membership", Message: message}
		}
	}
	return nil
}
