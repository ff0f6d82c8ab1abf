package records

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
)

// Undo reverts an edit, except for the values that have changed since. A large undo takes several
// mutations. If it fails after some of them, calling it again continues with the rest.
func Undo(ctx context.Context, c *app.Call, in api.UndoRequest) (api.UndoResult, error) {
	if (in.Node == 0) != (in.Seq == 0) {
		return api.UndoResult{}, app.Invalid("seq", "specify both node and seq, or omit both to undo your last edit")
	}
	previous, err := c.Replay(ctx)
	switch {
	case err != nil:
		return api.UndoResult{}, err
	case c.Replayed:
		return app.Query(ctx, c, func(rd *app.Reader) (api.UndoResult, error) { return replayedUndoResult(rd, in, previous) })
	case len(previous) > 0 && in.Seq == 0: // an earlier attempt committed part of this undo, and that part is now the caller's last edit
		const message = "an earlier attempt undid only part of the edit; " +
			"to finish, specify the edit's node and seq in a new request"
		return api.UndoResult{}, &crm.Error{Code: crm.CodeConflict, Op: "undo", Message: message}
	}
	var u *undoPlan
	err = c.Read(ctx, func(rd *app.Reader) (err error) {
		u, err = planUndo(in, rd, c.Actor)
		if err == nil && access.ChangesPrivileges(rd.Schema(), slices.Concat(u.opsByRecord...)) {
			err = c.RequireRecentSession(c.App.Now()) // check before the first mutation, to avoid a partial undo
		}
		return err
	})
	if err != nil {
		return api.UndoResult{}, err
	}
	if !in.DryRun {
		err = commitUndo(ctx, c, u)
	}
	return u.result, err
}

// replayedUndoResult builds the response to a retried undo from the receipts of the earlier attempt. It
// omits the restored values, which are not stored with the idempotency key.
func replayedUndoResult(rd *app.Reader, in api.UndoRequest, receipts []crm.Receipt) (api.UndoResult, error) {
	result := api.UndoResult{Node: in.Node, Seq: in.Seq, Reverted: []api.RevertedRecord{}, Skipped: []api.SkippedChange{}}
	for _, receipt := range receipts {
		result.Edits = append(result.Edits, app.ToWriteResult(receipt))
		for _, ref := range receipt.Result.Records {
			rec, err := rd.Record(ref.Entity, ref.ID)
			if err != nil {
				return result, err
			}
			if e := rd.Schema().EntityByID(ref.Entity); e != nil && rec != nil {
				result.Reverted = append(result.Reverted, api.RevertedRecord{
					Entity: e.Name,
					Record: rd.Disclose(e.Name, ref.ID),
					Title:  e.TitleOf(rec),
					Ops:    []crm.OpJSON{},
				})
			}
		}
	}
	return result, nil
}

// maxUndoBytes is the maximum encoded size of the ops in one undo edit.
const maxUndoBytes = 48 << 10

// commitUndo commits the plan's ops. The undo is atomic unless it does not fit in one mutation.
func commitUndo(ctx context.Context, c *app.Call, u *undoPlan) error {
	for len(u.opsByRecord) > 0 {
		n, size := 0, 0
		for n < len(u.opsByRecord) && (n == 0 || size+encodedSize(u.opsByRecord[n]) <= maxUndoBytes && n < crm.MaxOps/4 && !endsInMerge(u.opsByRecord[n-1])) {
			size += encodedSize(u.opsByRecord[n])
			n++
		}
		receipt, err := c.Commit(ctx, crm.Request{
			Intent: "undo",
			Ops:    slices.Concat(u.opsByRecord[:n]...),
			Result: crm.Result{HasMoreEdits: n < len(u.opsByRecord)},
		})
		if err != nil {
			return err
		}
		c.Await(ctx, &receipt)
		u.result.Edits = append(u.result.Edits, app.ToWriteResult(receipt))
		u.opsByRecord = u.opsByRecord[n:]
	}
	return nil
}

// endsInMerge reports whether the ops end in a merge, which must be the last op of its mutation.
func endsInMerge(ops []crm.Op) bool { return (&crm.Mutation{Ops: ops}).HasMerge() }

func encodedSize(ops []crm.Op) int { return len(crm.AppendMutation(nil, &crm.Mutation{Ops: ops})) }
