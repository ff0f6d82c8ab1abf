package identity

import (
	"context"

	"github.com/tradepost-crm/tradepost/crm"
)

// MethodDemo is the sign-in method of a session that [Authenticator.SignInDemo] created. Such a session
// needs no second factor.
const MethodDemo = "demo"

// SignInDemo creates a session for a user without checking any credential. It is only for the
// sign-in links of a demo cluster, and the caller must have verified the link. The error has the
// code [crm.CodeUnauthorized] if the user does not exist or is deactivated.
func (a *Authenticator) SignInDemo(ctx context.Context, client Client, user crm.RecordID) (result SignInResult, err error) {
	defer func() { a.countAttempt(MethodDemo, err) }()
	usr, err := a.findUser(ctx, "", user)
	if err != nil {
		return result, err
	}
	if usr.ID.IsZero() {
		return result, &crm.Error{Code: crm.CodeUnauthorized, Item: "sign in", Message: "the demo user was deleted or deactivated; restart the demo"}
	}
	return a.startSession(ctx, client, usr, MethodDemo, a.cfg.Now())
}
