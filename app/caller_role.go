package app

import (
	"context"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

// CodeNoRole means that the user has no role, and so no access.
const CodeNoRole crm.Code = "no_role"

// RequireRole returns an error with [CodeNoRole] if the actor is a user without a role, or with code unauthorized if they
// are deactivated. Such a user cannot read or change anything even without this check; the error only tells them why.
func (a *App) RequireRole(ctx context.Context, actor string) error {
	if !access.NeedsAuthorization(actor) || access.IsCustomer(actor) || access.IsServiceAccount(actor) {
		return nil
	}
	_, err := a.Read(ctx, Caller{Actor: actor}, Local, func(rd *store.Reader) error { return requireRole(rd, actor) })
	return err
}

func requireRole(rd *store.Reader, actor string) error {
	if rd.IsDeactivated() {
		return &crm.Error{Code: crm.CodeUnauthorized, Item: actor, Message: "this user is deactivated; ask an administrator"}
	}
	if !rd.LacksRole() {
		return nil
	}
	message := "you have no role, and so no access; ask an administrator to assign one under Settings > Users, " +
		"or with `tradepost user edit " + actor + " --role ROLE`"
	return &crm.Error{Code: CodeNoRole, Item: actor, Message: message}
}
