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

// JoinTokens returns all join tokens without their secrets, sorted by expiration time. Only
// masters store them; at a branch the error has crm.CodeNotFound.
func JoinTokens(ctx context.Context, c *app.Call, _ app.None) (out api.Items[api.JoinTokenInfo], err error) {
	if !c.App.Env().Master {
		return out, app.NotOffered("list join tokens", "a master")
	}
	err = c.ReadAt(ctx, crm.Demand{Level: crm.Leader}, func(rd *app.Reader) error {
		for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityJoinToken)) {
			if err != nil {
				return err
			}
			rd.Disclose(rec.ID)
			out.Items = append(out.Items, joinTokenInfo(rec, c.App.Now()))
		}
		return nil
	})
	c.Scanned += len(out.Items)
	slices.SortFunc(out.Items, func(a, b api.JoinTokenInfo) int {
		return cmp.Or(a.Expires.Compare(b.Expires), cmp.Compare(a.ID, b.ID))
	})
	return out, err
}

func joinTokenInfo(rec *crm.Record, now time.Time) api.JoinTokenInfo {
	t := api.JoinTokenInfo{ID: rec.Value(crm.JoinTokenID).Str(), Site: rec.Value(crm.JoinTokenSite).Str(), Role: rec.Value(crm.JoinTokenRole).Str(),
		Status: rec.Value(crm.JoinTokenStatus).Str(), Expires: rec.Value(crm.JoinTokenUntil).Time().UTC()}
	if t.Status == "open" && now.After(t.Expires) {
		t.Status = "expired"
	}
	return t
}

// RevokeJoinToken prevents a join token from being used. Revoking it again succeeds. The error has
// crm.CodeGuard if the token was already used, and crm.CodeNotFound if it does not exist or this
// node is not a master.
func RevokeJoinToken(ctx context.Context, c *app.Call, in JoinTokenRef) (none app.None, err error) {
	const op = "revoke join token"
	if !c.App.Env().Master {
		return none, app.NotOffered(op, "a master")
	}
	var req crm.Request
	err = c.ReadAt(ctx, crm.Demand{Level: crm.Leader}, func(rd *app.Reader) error {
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
		switch status := rec.Value(crm.JoinTokenStatus); status.Str() {
		case "used":
			return &crm.Error{Code: crm.CodeGuard, Op: op, Item: in.ID, Message: "the token was already used and cannot be used again; find the node that joined with `tradepost node list`, and remove it if necessary"}
		case "open":
			// The guard makes a concurrent join and this edit exclude each other.
			req = crm.Request{Intent: "token.revoke",
				Guards: []crm.Guard{{Kind: crm.GuardEquals, Entity: e.ID, Record: id, Field: crm.JoinTokenStatus, Value: status}},
				Ops: []crm.Op{{Kind: crm.OpPatch, Entity: e.ID, Record: id, Seen: rd.Token(rec),
					Cells: []crm.Input{{Field: crm.JoinTokenStatus, Value: crm.ChoiceValue("revoked")}}}}}
		}
		return nil
	})
	if err == nil && len(req.Ops) > 0 {
		_, err = c.Commit(ctx, req)
	}
	return none, err
}
