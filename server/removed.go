package server

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/replica"
)

const removedMessage = "head office has removed this node, so it no longer syncs or serves users"

// checkMember returns an error if r was removed. Its users and permissions are then permanently out of date.
func checkMember(r *replica.Replica) error {
	if !r.Removed() {
		return nil
	}
	return &crm.Error{Code: crm.CodeRemoved, Message: removedMessage + "; sign in at another node"}
}
