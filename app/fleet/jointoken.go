package fleet

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// JoinTokenRef is the input of a use case about one join token.
type JoinTokenRef struct {
	ID string `path:"id" doc:"ID of the join token"`
}

// JoinTokensNeedMaster returns the error for the join token operation op at a branch. It has
// crm.CodeForbidden.
func JoinTokensNeedMaster(op string) error {
	return &crm.Error{Code: crm.CodeForbidden, Op: op, Message: "join tokens can only be managed at a master: run the command against a master"}
}

// JoinTokens returns all join tokens without their secrets, sorted by expiration time. Only
// masters store them; at a branch the error has crm.CodeForbidden.
func JoinTokens(ctx context.Context, c *app.Call, _ app.None) (out api.Items[api.JoinTokenInfo], err error) {
	if !c.App.Env().Master {
		return out, JoinTokensNeedMaster("list join tokens")
	}
	err = c.ReadAt(ctx, crm.Consistency{Level: crm.Leader}, func(rd *app.Reader) error {
		for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityJoinToken)) {
			if err != nil {
				return err
			}
			rd.DiscloseRefs(rec.Ref())
			out.Items = append(out.Items, joinTokenInfo(rec, c.App.Now()))
		}
		return nil
	})
	c.RecordsScanned += len(out.Items)
	slices.SortFunc(out.Items, func(a, b api.JoinTokenInfo) int {
		return cmp.Or(a.ExpiresAt.Compare(b.ExpiresAt), cmp.Compare(a.ID, b.ID))
	})
	return out, err
}

func joinTokenInfo(rec *crm.Record, now time.Time) api.JoinTokenInfo {
	t := api.JoinTokenInfo{ID: rec.Value(crm.JoinTokenID).Str(), Site: rec.Value(crm.JoinTokenSite).Str(), Role: rec.Value(crm.JoinTokenRole).Str(),
		Status: rec.Value(crm.JoinTokenStatus).Str(), ExpiresAt: rec.Value(crm.JoinTokenUntil).Time().UTC()}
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
		return none, JoinTokensNeedMaster(op)
	}
	var req crm.Request
	err = c.ReadAt(ctx, crm.Consistency{Level: crm.Leader}, func(rd *app.Reader) error {
		e := rd.Schema().EntityByID(crm.EntityJoinToken)
		id, ok, err := rd.Lookup(e, e.FieldByID(crm.JoinTokenID), crm.TextValue(in.ID))
		if err != nil {
			return err
		}
		if !ok { // the input is not echoed, because it may be a pasted secret
			return &crm.Error{Code: crm.CodeNotFound, Op: op, Message: "no join token has this ID; `tradepost token list` shows the IDs"}
		}
		_, rec, err := app.LiveRecord(rd.Reader, e.Name, id)
		if err != nil {
			return err
		}
		if rec.Value(crm.JoinTokenRole).Str() == "master" && c.Tenant {
			return c.RequireProvider()
		}
		switch status := rec.Value(crm.JoinTokenStatus); status.Str() {
		case "used":
			const message = "the token was already used and cannot be used again; " +
				"find the node that joined with `tradepost node list`, and remove it if necessary"
			return &crm.Error{Code: crm.CodeGuard, Op: op, Item: in.ID, Message: message}
		case "open":
			// The guard prevents a race with a concurrent join.
			req = crm.Request{Intent: "token.revoke",
				Guards: []crm.Guard{{Kind: crm.GuardEquals, Entity: e.ID, Record: id, Field: crm.JoinTokenStatus, Value: status}},
				Ops: []crm.Op{{Kind: crm.OpPatch, Entity: e.ID, Record: id, BaseVersion: rd.Version(rec),
					Cells: []crm.Input{{Field: crm.JoinTokenStatus, Value: crm.ChoiceValue("revoked")}}}}}
		}
		return nil
	})
	if err == nil && len(req.Ops) > 0 {
		c.MembershipOperation = true
		_, err = c.Commit(ctx, req)
	}
	return none, err
}
