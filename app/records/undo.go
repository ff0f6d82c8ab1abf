package records

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
)

// Undo reverts an edit, except for the values that have changed since. If it fails after some
// parts, calling it again continues with the rest.
func Undo(ctx context.Context, c *app.Call, t api.UndoText) (api.Undone, error) {
	if (t.Node == 0) != (t.Seq == 0) {
		return api.Undone{}, app.Invalid("seq", "name an edit by node and seq, or neither for your last edit")
	}
	earlier, err := c.Replay(ctx)
	switch {
	case err != nil:
		return api.Undone{}, err
	case c.Replayed:
		return app.Query(ctx, c, func(rd *app.Reader) (api.Undone, error) { return undoneBy(rd, t, earlier) })
	case len(earlier) > 0 && t.Seq == 0: // the caller's last edit is now a part of this undo
		return api.Undone{}, &crm.Error{Code: crm.CodeConflict, Op: "undo", Message: "an earlier attempt undid only part of the edit; to finish, name the edit by node and seq in a new request"}
	}
	var u *undoing
	err = c.Read(ctx, func(rd *app.Reader) (err error) {
		u, err = planUndo(t, rd, c.Actor)
		if err == nil && access.Empowers(rd.Schema(), slices.Concat(u.groups...)) {
			err = c.RequireRecentSession(c.App.Now()) // before the first part, so that none is undone alone
		}
		return err
	})
	if err != nil {
		return api.Undone{}, err
	}
	if !t.DryRun {
		err = takeBack(ctx, c, u)
	}
	return u.done, err
}

// undoneBy answers the retry of an undo with its edits and their records. The values that it
// restored are not stored with an idempotency key.
func undoneBy(rd *app.Reader, t api.UndoText, receipts []crm.Receipt) (api.Undone, error) {
	done := api.Undone{Node: t.Node, Seq: t.Seq, Back: []api.PutBack{}, Left: []api.LeftAlone{}}
	for _, receipt := range receipts {
		done.Edits = append(done.Edits, app.Receipt(receipt))
		for _, ref := range receipt.Result.Records {
			rec, err := rd.Record(ref.Entity, ref.ID)
			if err != nil {
				return done, err
			}
			if e := rd.Schema().EntityByID(ref.Entity); e != nil && rec != nil {
				done.Back = append(done.Back, api.PutBack{Entity: e.Name, Record: rd.Disclose(ref.ID), Title: e.TitleOf(rec), Ops: []crm.OpText{}})
			}
		}
	}
	return done, nil
}

// undoBytes is what the ops of one edit that takes something back may take, encoded.
const undoBytes = 48 << 10

// takeBack commits the groups. An edit is taken back whole, unless it does not fit one
// Mutation.
func takeBack(ctx context.Context, c *app.Call, u *undoing) error {
	for len(u.groups) > 0 {
		n, size := 0, 0
		for n < len(u.groups) && (n == 0 || size+sizeOf(u.groups[n]) <= undoBytes && n < crm.MaxOps/4 && !merges(u.groups[n-1])) {
			size += sizeOf(u.groups[n])
			n++
		}
		receipt, err := c.Commit(ctx, crm.Request{Intent: "undo", Ops: slices.Concat(u.groups[:n]...), Result: crm.Result{More: n < len(u.groups)}})
		if err != nil {
			return err
		}
		c.Await(ctx, &receipt)
		u.done.Edits = append(u.done.Edits, app.Receipt(receipt))
		u.groups = u.groups[n:]
	}
	return nil
}

// merges reports whether the ops end in a merge, which is the last op of its Mutation.
func merges(ops []crm.Op) bool { return (&crm.Mutation{Ops: ops}).Merges() }

func sizeOf(ops []crm.Op) int { return len(crm.AppendMutation(nil, &crm.Mutation{Ops: ops})) }
