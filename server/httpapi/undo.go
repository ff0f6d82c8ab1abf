package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

// undo answers POST /api/v1/undo with an UndoText.
func (s *Server) undo(w http.ResponseWriter, r *http.Request, caller Caller) error {
	t, err := readUndo(w, r)
	if err != nil {
		return err
	}
	var u *undoing
	ed, err := s.plan(w, r, caller, func(rd *store.Reader, ed *edit) (err error) {
		ed.Intent = "undo"
		u, err = planUndo(t, rd, caller.Actor)
		if err == nil && access.Empowers(rd.Schema(), slices.Concat(u.groups...)) {
			err = caller.RequireRecentSession(s.now()) // before the first part, so that none is undone alone
		}
		return err
	})
	if err != nil {
		return err
	}
	if !t.DryRun {
		err = s.takeBack(r.Context(), caller, ed, u, t.Part != "")
	}
	if err != nil { // who asks again goes on where this has ended
		return err
	}
	return writeJSON(w, http.StatusOK, u.done)
}

func readUndo(w http.ResponseWriter, r *http.Request) (api.UndoText, error) {
	var t api.UndoText
	var node, seq json.RawMessage
	if err := readShape(w, r, shape{"node": &node, "seq": &seq, "part": &t.Part, "dry_run": &t.DryRun}); err != nil {
		return t, err
	}
	for _, n := range []struct {
		name string
		raw  json.RawMessage
		into any
	}{{"node", node, &t.Node}, {"seq", seq, &t.Seq}} {
		if n.raw != nil && json.Unmarshal(n.raw, n.into) != nil {
			return t, app.Invalid(n.name, "want a whole number, as the answer to the edit has it")
		}
	}
	if (t.Node == 0) != (t.Seq == 0) || t.Seq != 0 && t.Part != "" {
		return t, app.Invalid("seq", "name an edit by node and seq, or a part, or neither for your last edit")
	}
	return t, nil
}

// undoBytes is what the ops of one edit that takes something back may take, encoded.
const undoBytes = 48 << 10

// takeBack commits the groups. An edit is taken back whole, unless it does not fit one
// Mutation; of a mass update some records may be refused, and are left alone.
func (s *Server) takeBack(ctx context.Context, caller Caller, ed edit, u *undoing, each bool) error {
	for len(u.groups) > 0 {
		n, size := 0, 0
		for n < len(u.groups) && (n == 0 || size+sizeOf(u.groups[n]) <= undoBytes && n < crm.MaxOps/4 && !merges(u.groups[n-1])) {
			size += sizeOf(u.groups[n])
			n++
		}
		if err := s.takeBackAll(ctx, caller, ed, u, u.groups[:n], each); err != nil {
			return err
		}
		u.groups = u.groups[n:]
	}
	return nil
}

// merges reports whether the ops end in a merge, which is the last op of its Mutation.
func merges(ops []crm.Op) bool { return (&crm.Mutation{Ops: ops}).Merges() }

func sizeOf(ops []crm.Op) int { return len(crm.AppendMutation(nil, &crm.Mutation{Ops: ops})) }

func (s *Server) takeBackAll(ctx context.Context, caller Caller, ed edit, u *undoing, groups [][]crm.Op, each bool) error {
	ed.Ops = slices.Concat(groups...)
	receipt, err := s.cfg.App.Commit(ctx, caller.Caller, ed.Request)
	switch {
	case err == nil:
		if ed.wait > 0 && receipt.Outcome == nil {
			s.await(ctx, &receipt, ed.wait)
		}
		u.done.Edits = append(u.done.Edits, api.Written{Saved: saved(receipt), Node: receipt.Node, Seq: receipt.Seq, Outcome: outcomeText(receipt.Outcome)})
		return nil
	case !each || !api.RecordError(crm.CodeOf(err)):
		return err
	case len(groups) == 1:
		u.refuse(groups[0][0].Record.String(), err)
		return nil
	}
	half := len(groups) / 2
	if err := s.takeBackAll(ctx, caller, ed, u, groups[:half], each); err != nil {
		return err
	}
	return s.takeBackAll(ctx, caller, ed, u, groups[half:], each)
}
