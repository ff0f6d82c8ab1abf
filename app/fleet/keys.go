package fleet

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
)

// KeyringStatusOf returns the status of a keyring and its root keys, without any key material.
func KeyringStatusOf(r *fieldcrypt.Ring, now time.Time) api.KeyringStatus {
	now = r.SelectionTime(now)
	out := api.KeyringStatus{Ready: r.ActiveRoot(now) != nil, Destroyed: r.DestroyedCount()}
	if key := r.RecoveryKey(); key.Public != "" {
		out.RecoveryKey = &api.ClusterRecoveryKey{PublicKey: key.Public, CreatedAt: time.UnixMilli(key.CreatedAt).UTC()}
	}
	supersedes := func(newer *fieldcrypt.Root) bool {
		return newer.OnlyTerritories == nil && !newer.Orphaned && newer.ActiveFrom <= now.UnixMilli()
	}
	for i, root := range r.Roots() {
		active := !root.Dropped() && !root.Orphaned && root.ActiveFrom <= now.UnixMilli()
		out.Roots = append(out.Roots, api.RootKey{
			ID:          uint32(root.ID),
			From:        time.UnixMilli(root.ActiveFrom).UTC(),
			Current:     active && !slices.ContainsFunc(r.Roots()[i+1:], supersedes),
			Territories: len(root.OnlyTerritories),
			Dropped:     root.Dropped(),
			Orphaned:    root.Orphaned,
		})
	}
	return out
}

// Keys lists the field encryption keys on this node.
func Keys(_ context.Context, c *app.Call, _ app.None) (api.KeyringStatus, error) {
	return KeyringStatusOf(c.App.Env().Keys.Ring(), c.App.Now()), nil
}

// RotateInput is the input of RotateKeys.
type RotateInput struct {
	Node     crm.NodeID `query:"node" minimum:"1" doc:"Rotate only the keys held by the replica with this node number"`
	KeysLost bool       `query:"keys_lost" doc:"Create keys although the master has none, because they are permanently lost"`
}

// RotateKeys creates new keys on a master. Values are then re-encrypted in the background. A master
// without keys refuses with code keys_missing, unless the caller confirms that they are lost.
func RotateKeys(ctx context.Context, c *app.Call, in RotateInput) (out api.KeyringStatus, err error) {
	keys := c.App.Env().Keys
	switch {
	case !c.App.Env().Master:
		return out, app.NotSupported("rotate keys", "a master")
	case in.KeysLost && in.Node != 0:
		return out, app.Invalid("keys_lost", "cannot be combined with node")
	case keys.Ring().Empty() && !in.KeysLost:
		const message = "this master has no keys to rotate; restore them with `tradepost backup restore --keys-only` or, " +
			"if they are permanently lost, run `tradepost operator key rotate --keys-lost`"
		return out, &crm.Error{Code: fieldcrypt.CodeNoKeys, Op: "rotate keys", Message: message}
	}
	var territories []crm.TerritoryID
	if in.Node != 0 {
		if err := c.Read(ctx, func(rd *app.Reader) (err error) { _, territories, _, err = territoriesOf(rd, in.Node); return err }); err != nil {
			return out, err
		}
	}
	if err := keys.AddRoot(territories...); err != nil {
		return out, err
	}
	return KeyringStatusOf(keys.Ring(), c.App.Now()), nil
}

const codeRecoveryKeyReplaced crm.Code = "recovery_key_replaced"

// ReplaceRecoveryKey creates the key for future backups at a master, and tells the other admins.
func ReplaceRecoveryKey(_ context.Context, c *app.Call, _ app.None) (out api.ClusterRecoveryKey, err error) {
	if !c.App.Env().Master {
		return out, app.NotSupported("replace recovery key", "a master")
	}
	if out.Secret, out.PublicKey, err = keyring.NewRecoveryKey(); err != nil {
		return out, err
	}
	out.CreatedAt = c.App.Now().UTC()
	err = c.App.Env().Keys.Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
		return r.WithRecoveryKey(out.PublicKey, out.CreatedAt), nil
	})
	if err == nil {
		c.App.RaiseAlert(codeRecoveryKeyReplaced, fmt.Sprintf("%s created a new recovery key, which future backups need", c.Actor))
	}
	return out, err
}

// UnlockKeyInput is the input of UnlockKey.
type UnlockKeyInput struct {
	app.ByID
	Reason string `header:"Tradepost-Reason" doc:"Who asked for the key, and why"`
	Body   api.UnlockKeyRequest
}

// UnlockKey returns the key that unlocks a branch that cannot reach a master. It runs on a
// master and requires a reason for the audit log.
func UnlockKey(ctx context.Context, c *app.Call, in UnlockKeyInput) (out api.UnlockKey, err error) {
	const op = "make unlock key"
	lock, err := fscrypt.ParseKeyID(in.Body.Lock)
	if err != nil {
		return out, err
	}
	if strings.TrimSpace(in.Reason) == "" {
		return out, app.Invalid(api.HeaderReason, "a reason is required: state who requested the key and why; it is recorded in the audit log with your name")
	}
	ring := c.App.Env().Keys.Ring()
	if !ring.HasAllKeys() {
		return out, app.NotSupported(op, "a master")
	}
	var node *crm.Record
	if err := c.Read(ctx, func(rd *app.Reader) (err error) { _, node, err = app.LiveRecord(rd.Reader, "node", in.ID); return err }); err != nil {
		return out, err
	}
	out = api.UnlockKey{Node: crm.NodeID(node.Value(crm.NodeNumber).Int()), Lock: lock.String()}
	if node.Value(crm.NodeStatus).Str() == "removed" {
		return out, &crm.Error{
			Code:    crm.CodeRemoved,
			Op:      op,
			Item:    node.Value(crm.NodeSite).Str(),
			Message: "the node was removed, so its disk cannot be unlocked",
		}
	}
	key, ok := ring.DiskKey(out.Node, fieldcrypt.RootID(lock.Root), lock.Generation)
	if !ok {
		return out, &crm.Error{Code: crm.CodeNotFound, Op: op, Item: out.Lock, Message: "unknown lock ID: ask the branch to confirm both of its numbers"}
	}
	out.Key = fscrypt.Key(key).String()
	return out, nil
}
