package fleet

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
)

// KeysOf describes a keyring.
func KeysOf(r *fieldcrypt.Ring, now time.Time) api.KeysText {
	out := api.KeysText{Ready: r.Current(now) != nil, Forgotten: r.Forgotten()}
	for i, x := range r.Roots() {
		current := !x.Dropped() && x.From <= now.UnixMilli() && !slices.ContainsFunc(r.Roots()[i+1:], func(y *fieldcrypt.Root) bool { return y.Only == nil && y.From <= now.UnixMilli() })
		out.Roots = append(out.Roots, api.RootText{ID: uint32(x.ID), From: time.UnixMilli(x.From).UTC(), Current: current, Part: len(x.Only), Dropped: x.Dropped()})
	}
	return out
}

// Keys returns which keys of encrypted fields this node has.
func Keys(_ context.Context, c *app.Call, _ app.None) (api.KeysText, error) {
	return KeysOf(c.App.Env().Keys.Ring(), c.App.Now()), nil
}

// RotateInput is the input of RotateKeys.
type RotateInput struct {
	Node crm.NodeID `query:"node" minimum:"1" doc:"Number of a replica: rotate only the keys that it held"`
}

// RotateKeys creates new keys at a master. The values are then encrypted again in the background.
func RotateKeys(ctx context.Context, c *app.Call, in RotateInput) (out api.KeysText, err error) {
	keys := c.App.Env().Keys
	if !keys.Ring().Whole() {
		return out, app.NotOffered("rotate keys", "a master")
	}
	var only []crm.TerritoryID
	if in.Node != 0 {
		if err := c.Read(ctx, func(rd *app.Reader) (err error) { _, only, _, err = territoriesOf(rd, in.Node); return err }); err != nil {
			return out, err
		}
	}
	if err := keys.Grow(only...); err != nil {
		return out, err
	}
	return KeysOf(keys.Ring(), c.App.Now()), nil
}

// ExportKeys returns the keyring, encrypted for a recipient.
func ExportKeys(_ context.Context, c *app.Call, in api.EscrowRequest) (out api.Escrow, err error) {
	out.Recipient = in.Recipient
	out.Keys, err = c.App.Env().Keys.Escrow(in.Recipient)
	return out, err
}

// RecoveryInput is the input of RecoveryKey.
type RecoveryInput struct {
	app.ByID
	Body api.RecoveryRequest
}

// RecoveryKey returns the key that unlocks the disk of a branch that reaches no master. It runs at
// a master, and needs a reason for the audit log.
func RecoveryKey(ctx context.Context, c *app.Call, in RecoveryInput) (out api.Recovery, err error) {
	const op = "make recovery key"
	lock, err := fscrypt.ParseLock(in.Body.Lock)
	if err != nil {
		return out, err
	}
	if strings.TrimSpace(c.Reason) == "" {
		return out, app.Invalid(api.HeaderReason, "say who has asked for the key, and why; it is kept with your name")
	}
	ring := c.App.Env().Keys.Ring()
	if !ring.Whole() {
		return out, app.NotOffered(op, "a master")
	}
	var node *crm.Record
	if err := c.Read(ctx, func(rd *app.Reader) (err error) { _, node, err = app.LiveRecord(rd.Reader, "node", in.ID); return err }); err != nil {
		return out, err
	}
	out = api.Recovery{Node: crm.NodeID(node.Value(crm.NodeNumber).Int()), Lock: lock.String()}
	if node.Value(crm.NodeStatus).Str() == "removed" {
		return out, &crm.Error{Code: crm.CodeRemoved, Op: op, Item: node.Value(crm.NodeSite).Str(), Message: "the node was removed, so its vault stays shut"}
	}
	key, ok := ring.VaultKey(out.Node, fieldcrypt.RootID(lock.Root), lock.Turn)
	if !ok {
		return out, &crm.Error{Code: crm.CodeNotFound, Op: op, Item: out.Lock, Message: "there is no such lock: have the branch read its two numbers to you again"}
	}
	out.Key = fscrypt.Key(key).String()
	return out, nil
}
