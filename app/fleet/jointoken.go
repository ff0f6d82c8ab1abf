package fleet

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// JoinTokenRef is the input of a use case about one join token.
type JoinTokenRef struct {
	ID string `path:"id" doc:"ID of the join token"`
}

// joinTokensNeedMaster returns the error for the join token operation op at a branch. It has
// crm.CodeForbidden.
func joinTokensNeedMaster(op string) error {
	return &crm.Error{Code: crm.CodeForbidden, Op: op, Message: "join tokens can only be managed at a master: run the command against a master"}
}

// JoinTokens returns all join tokens without their secrets, sorted by expiration time. Only
// masters store them; at a branch the error has crm.CodeForbidden.
func JoinTokens(ctx context.Context, c *app.Call, _ app.None) (out api.Items[api.JoinTokenInfo], err error) {
	if !c.App.Env().Master {
		return out, joinTokensNeedMaster("list join tokens")
	}
	c.MarkRoutine()
	err = c.Read(ctx, func(rd *app.Reader) error {
		for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityJoinToken)) {
			if err != nil {
				return err
			}
			rd.DiscloseRefs(rec.Ref())
			out.Items = append(out.Items, joinTokenInfo(rec, c.App.Now()))
		}
		return addJoinedNodes(rd, out.Items)
	})
	c.RecordsScanned += len(out.Items)
	slices.SortFunc(out.Items, func(a, b api.JoinTokenInfo) int {
		return cmp.Or(a.ExpiresAt.Compare(b.ExpiresAt), cmp.Compare(a.ID, b.ID))
	})
	return out, err
}

// addJoinedNodes sets the node of each used token.
func addJoinedNodes(rd *app.Reader, tokens []api.JoinTokenInfo) error {
	for node, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return err
		}
		for i, t := range tokens {
			if strings.HasPrefix(node.Value(crm.FieldCreatedBy).Str(), crm.JoinActorPrefix(t.ID)) {
				tokens[i].Node = crm.NodeID(node.Value(crm.NodeNumber).Int())
			}
		}
	}
	return nil
}

func joinTokenInfo(rec *crm.Record, now time.Time) api.JoinTokenInfo {
	t := api.JoinTokenInfo{
		ID:        rec.Value(crm.JoinTokenID).Str(),
		Site:      rec.Value(crm.JoinTokenSite).Str(),
		Role:      rec.Value(crm.JoinTokenRole).Str(),
		URL:       rec.Value(crm.JoinTokenURL).Str(),
		Status:    rec.Value(crm.JoinTokenStatus).Str(),
		ExpiresAt: rec.Value(crm.JoinTokenUntil).Time().UTC(),
	}
	if t.Status == "open" && now.After(t.ExpiresAt) {
		t.Status = "expired"
	}
	return t
}

// RevokeJoinToken prevents a join token from being used. Revoking it again succeeds. The error has
// crm.CodeGuard if the token was already used, crm.CodeNotFound if it does not exist, and
// crm.CodeForbidden if this node is not a master.
func RevokeJoinToken(ctx context.Context, c *app.Call, in JoinTokenRef) (none app.None, err error) {
	const op = "revoke join token"
	if !c.App.Env().Master {
		return none, joinTokensNeedMaster(op)
	}
	req := crm.Request{Intent: "token.revoke"}
	err = c.ReadAt(ctx, crm.Consistency{Level: crm.Leader}, func(rd *app.Reader) error {
		e := rd.Schema().EntityByID(crm.EntityJoinToken)
		id, ok, err := rd.Lookup(e, e.FieldByID(crm.JoinTokenID), crm.TextValue(in.ID))
		if err != nil {
			return err
		}
		if !ok { // the input is not echoed, because it may be a pasted secret
			return &crm.Error{Code: crm.CodeNotFound, Op: op, Message: "no join token has this ID; `tradepost node list` shows the IDs"}
		}
		_, rec, err := app.LiveRecord(rd.Reader, e.Name, id)
		if err != nil {
			return err
		}
		if auth.Role(rec.Value(crm.JoinTokenRole).Str()).AssignedRole() == auth.RoleMaster && c.Tenant {
			return c.RequireProvider()
		}
		switch rec.Value(crm.JoinTokenStatus).Str() {
		case "used":
			const message = "the token was already used and cannot be used again; " +
				"find the node that joined with `tradepost node list`, and remove it if necessary"
			return &crm.Error{Code: crm.CodeGuard, Op: op, Item: in.ID, Message: message}
		case "open":
			addRevocation(rd, &req, rec)
		}
		return nil
	})
	if err == nil && len(req.Ops) > 0 {
		c.MembershipOperation = true
		_, err = c.Commit(ctx, req)
	}
	return none, err
}

// addRevocation makes req revoke an unused token. The guard prevents a race with a concurrent join.
func addRevocation(rd *app.Reader, req *crm.Request, token *crm.Record) {
	op := opOn(token, crm.OpPatch, crm.Input{Field: crm.JoinTokenStatus, Value: crm.ChoiceValue("revoked")})
	op.BaseVersion = rd.Version(token)
	isOpen := crm.Guard{Kind: crm.GuardEquals, Entity: token.Entity, Record: token.ID,
		Field: crm.JoinTokenStatus, Value: crm.ChoiceValue("open")}
	req.Ops, req.Guards = append(req.Ops, op), append(req.Guards, isOpen)
}
