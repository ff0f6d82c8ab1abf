package workflow

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A mark is a field that an update step set after an approval. It is reset when the approval is revoked.
type mark struct {
	Field  crm.FieldID `json:"field"`
	Before crm.Rev     `json:"before"` // when the field had its previous value
}

// isIntact reports whether the workflow was the last to write the field.
func (m mark) isIntact(x *execution) bool {
	f, c := x.entity.FieldByID(m.Field), x.record.Cell(m.Field)
	return f != nil && !f.Retired && c != nil && c.Stamp.Actor == actorOf(x.program.Name)
}

// saveMarks adds the fields that an update step changes to the record's approval, if the run has one.
func saveMarks(x *execution, changes queue.Values) error {
	if len(x.state.Grants) == 0 {
		return nil
	}
	a, err := readApproval(x.rd, x.workflow, x.record.ID)
	if a.stored == nil || err != nil {
		return err
	}
	a.Marks = slices.DeleteFunc(a.Marks, func(m mark) bool { return !m.isIntact(x) })
	for _, set := range x.step.set {
		f := set.field.ID
		v, isSet := changes[f]
		if isSet && !v.Equal(x.record.Value(f)) && !slices.ContainsFunc(a.Marks, func(m mark) bool { return m.Field == f }) {
			a.Marks = append(a.Marks, mark{f, x.record.Stamp.Rev})
		}
	}
	queue.Update(x.rd, x.req, a.stored, a.values())
	return nil
}

func (a lastingApproval) needsReset() bool { return a.Revoked != nil && len(a.Marks) > 0 }

// resetMarks removes at least one mark of a revoked approval. If the edit is refused, such as by a rule, it tries one
// field alone, and then reports that field, so that the others are still reset and the approvers are still asked.
func resetMarks(ctx context.Context, a *queue.Attempt) (err error) {
	for _, remove := range []func(*execution, []mark) ([]mark, error){resetAll, resetFirst, reportFirst} {
		err = a.Save(ctx, func(rd *store.Reader, req *crm.Request) (queue.Result, error) {
			result := queue.Result{Running: true}
			x, err := loadExecution(rd, req, a.Job, a.Call.App.Now())
			if err != nil {
				return result, err
			}
			subject, _ := crm.SubjectOf(a.Record)
			approval, err := readApproval(rd, x.workflow, subject.ID)
			if err == nil && approval.needsReset() {
				approval.Marks, err = remove(x, approval.Marks)
				queue.Update(rd, req, approval.stored, approval.values())
			}
			return result, err
		})
		if err == nil || errors.Is(err, queue.ErrSuperseded) || a.Backoff(err) > 0 {
			break
		}
	}
	return err
}

// resetAll gives intact marks their previous values, or clears them if those are no longer in the history.
func resetAll(x *execution, marks []mark) (left []mark, err error) {
	v := queue.Values{}
	for _, m := range marks {
		if m.isIntact(x) && err == nil {
			v[m.Field], _, err = cell{x.entity, x.entity.FieldByID(m.Field), x.record}.changeSince(x.rd, m.Before, "")
		}
	}
	x.update(x.record, resolveSettings(x.entity, x.record, v))
	return nil, err
}

func resetFirst(x *execution, marks []mark) (left []mark, err error) {
	_, err = resetAll(x, marks[:1])
	return marks[1:], err
}

// reportFirst adds a note for the record's owner.
func reportFirst(x *execution, marks []mark) (left []mark, err error) {
	f := x.entity.FieldByID(marks[0].Field)
	if f == nil {
		return marks[1:], nil
	}
	x.step = &step{path: "reset"}
	x.activity, err = activityDefaults(x.scope)
	m := message{kind: "note", key: f.Name, subject: mergeText{{text: "No longer approved, but could not be reset: " + f.Label}}}
	return marks[1:], cmp.Or(err, m.add(x, 1, mentionOwner(x.scope)))
}
