package identity

import (
	"context"

	"github.com/tradepost-crm/tradepost/crm"
)

// WayDemo is the sign-in method of a session that [Gate.SignInDemo] created. Such a session needs
// no second factor.
const WayDemo = "demo"

// SignInDemo creates a session for a user without checking any credential. It is only for the
// sign-in links of a demo cluster, and the caller must have verified the link. The error has the
// code [crm.CodeUnauthorized] if the user does not exist or is deactivated.
func (g *Gate) SignInDemo(ctx context.Context, v Visitor, user crm.RecordID) (e Entered, err error) {
	defer func() { g.count(WayDemo, err) }()
	who, err := g.find(ctx, "", user)
	if err != nil {
		return e, err
	}
	if who.ID.IsZero() {
		return e, &crm.Error{Code: crm.CodeUnauthorized, Item: "sign in", Message: "the demo user was deleted or deactivated; restart the demo"}
	}
	return g.admit(v, who, WayDemo, g.cfg.Now())
}
