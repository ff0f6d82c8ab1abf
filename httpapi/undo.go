package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/access"
	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// An UndoText names the edit that is to be taken back: by its receipt, or as part of a
// mass update; the caller's last one if it names none.
type UndoText struct {
	Node   crm.NodeID `json:"node,omitempty"`
	Seq    crm.Seq    `json:"seq,omitempty"`
	Part   string     `json:"part,omitempty"`    // id of a mass_update_part
	DryRun bool       `json:"dry_run,omitempty"` // only say what would be done
}

// An Undone says what was taken back.
type Undone struct {
	Node  crm.NodeID  `json:"node"` // of the edit that was taken back
	Seq   crm.Seq     `json:"seq"`
	By    string      `json:"by"`
	At    time.Time   `json:"at"`
	Back  []PutBack   `json:"back"`
	Left  []LeftAlone `json:"left"`  // what is not so any more, and stays
	Edits []Written   `json:"edits"` // that have taken it back; none of a dry run
}

// A PutBack is a record that is as it was, and what had to be done for it.
type PutBack struct {
	Entity string       `json:"entity"`
	Record string       `json:"record"`
	Title  string       `json:"title"`
	Ops    []crm.OpText `json:"ops"`
}

// A LeftAlone is a field, or a whole record, that an undo does not touch.
type LeftAlone struct {
	Entity  string     `json:"entity"`
	Record  string     `json:"record"`
	Title   string     `json:"title"`
	Field   string     `json:"field,omitempty"`
	By      string     `json:"by,omitempty"` // who has changed it since
	At      *time.Time `json:"at,omitempty"`
	Message string     `json:"message"`
}

// undo answers POST /api/v1/undo with an UndoText.
func (s *Server) undo(w http.ResponseWriter, r *http.Request, caller Caller) error {
	t, err := readUndo(w, r)
	if err != nil {
		return err
	}
	var u *undoing
	ed, err := s.plan(w, r, caller, func(rd *store.Reader, ed *edit) (err error) {
		ed.Intent = "undo"
		u, err = t.plan(rd, caller.Actor)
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

func readUndo(w http.ResponseWriter, r *http.Request) (UndoText, error) {
	var t UndoText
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
		u.done.Edits = append(u.done.Edits, Written{Saved: saved(receipt), Node: receipt.Node, Seq: receipt.Seq, Outcome: outcomeText(receipt.Outcome)})
		return nil
	case !each || !ofRecords(err):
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

// ofRecords reports whether an error says something of the records of an edit, rather
// than of the node or of who asks.
func ofRecords(err error) bool {
	status := problemOf(err).Status
	return status >= 400 && status < 500 && status != http.StatusUnauthorized && crm.CodeOf(err) != crm.CodeForbidden
}

// Undo takes an edit back, and names what it leaves alone because it was changed since.
func (c *Client) Undo(ctx context.Context, t UndoText, w Wait) (Undone, error) {
	var out Undone
	_, err := c.do(ctx, request{method: "POST", path: path("undo"), query: w.query(), body: t}, &out)
	return out, err
}
