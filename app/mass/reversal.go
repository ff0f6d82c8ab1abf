package mass

import (
	"cmp"
	"math"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/history"
	"github.com/tradepost-crm/tradepost/store"
)

// A reversal is what an undo does to one record.
type reversal struct {
	ops     []crm.Op
	skipped []history.UndoSkip
}

func (r reversal) deletes() bool { return len(r.ops) > 0 && r.ops[len(r.ops)-1].Kind == crm.OpDelete }

// refused returns a reversal that leaves the record as it is.
func refused(reason string) reversal { return reversal{skipped: []history.UndoSkip{{Reason: reason}}} }

// reversalOf reverts the selected edits in a record. It reads the whole history, because a faulty integration can save
// one record thousands of times.
func reversalOf(rd *store.Reader, rec *crm.Record, selected history.Selection) (r reversal, err error) {
	past, err := rd.HistoryUpTo(rec, math.MaxInt)
	if err != nil {
		return r, err
	}
	merge, err := rd.Record(crm.EntityMerge, crm.MergeID(rec.Entity, rec.ID))
	if err != nil {
		return r, err
	}
	losing, err := history.LosingSteps(rd.Unscoped(), rec)
	if err != nil {
		return r, err
	}
	r.ops, r.skipped = history.UndoAll(rd.Row(rec).Entity, rec, past, losing, merge, selected)
	for i := range r.ops {
		r.ops[i].BaseVersion = rd.Version(rec)
	}
	return r, nil
}

// undoOps implements editor.ops for an undo.
func (t *Target) undoOps(rd *store.Reader, revert func(*crm.Record) (reversal, error)) ([]crm.Op, error) {
	e, err := app.EntityOf(rd.Schema(), t.Entity)
	if err != nil {
		return nil, err
	}
	rec, err := rd.Record(e.ID, t.Record)
	if err != nil {
		return nil, err
	}
	if rec == nil {
		t.fail(notFound(t.Record))
		return nil, nil
	}
	r, err := revert(rec)
	if err != nil {
		return nil, err
	}
	t.Problems = nil
	for _, skip := range r.skipped {
		problem := Problem{Code: crm.CodeConflict, Message: skip.Reason}
		if skip.Reason == "" {
			problem.Message = "changed since by " + cmp.Or(skip.BlockedBy.Actor, "the system")
		}
		if f := e.FieldByID(skip.Field); f != nil {
			problem.Field = f.Name
		}
		t.Problems = append(t.Problems, problem)
	}
	if len(r.ops) == 0 {
		t.Status = Unchanged
		return nil, nil
	}
	return r.ops, nil
}
