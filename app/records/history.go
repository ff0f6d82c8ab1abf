package records

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// History returns the changes of a record, also of a deleted one, the newest first.
func History(rd *app.Reader, in app.Ref) (api.RecordHistory, error) {
	e, rec, err := app.AnyRecord(rd.Reader, in.Entity, in.ID)
	if err != nil {
		return api.RecordHistory{}, err
	}
	past, err := rd.Past(rec)
	if err != nil {
		return api.RecordHistory{}, err
	}
	rd.Disclose(rec.ID)
	out, err := historyOf(rd, e, rec, past)
	rd.Scanned += len(out.Items)
	return out, err
}

func stepOf(kind string, s crm.Stamp) api.Step {
	return api.Step{Kind: kind, At: s.HLC.Time(), By: s.Actor, Node: s.Node, Seq: s.Seq, Pending: s.Rev == crm.Pending}
}

func historyOf(rd *app.Reader, e *crm.Entity, rec *crm.Record, past []*crm.Record) (api.RecordHistory, error) {
	out := api.RecordHistory{Items: []api.Step{}}
	v := &app.Encoder{Reader: rd, ExpandAll: true}
	for _, st := range crm.History(rec, past) {
		item := stepOf(string(st.Kind), st.Stamp)
		if st.Kind == crm.StepChanged {
			f := e.FieldByID(st.Field)
			if f == nil {
				continue
			}
			item.Field, item.Label, item.To = f.Name, f.Label, v.Value(nil, f, st.To)
			if st.Known {
				item.From = v.Value(nil, f, st.From)
			}
		}
		out.Items = append(out.Items, item)
	}
	oldest := rec
	if len(past) > 0 {
		oldest = past[len(past)-1]
	}
	if made := rec.Cell(crm.FieldCreatedAt); made == nil || made.Stamp.Node != oldest.Stamp.Node || made.Stamp.Seq != oldest.Stamp.Seq {
		at := oldest.Stamp.HLC.Time()
		out.Since = &at
	}
	if err := addMerges(&out, rd, e, rec); err != nil {
		return out, err
	}
	if err := addAttention(&out, rd, rec); err != nil {
		return out, err
	}
	slices.SortStableFunc(out.Items, func(a, b api.Step) int { return b.At.Compare(a.At) })
	return out, v.Err
}

// addMerges adds what was merged into the record, which explains values that nobody has
// entered there, and what was parted from it again.
func addMerges(h *api.RecordHistory, rd *app.Reader, of *crm.Entity, rec *crm.Record) error {
	e := rd.Schema().EntityByID(crm.EntityMerge)
	for m, err := range rd.Having(e, e.FieldByID(crm.MergeInto), crm.TextValue(rec.ID.String())) {
		if err != nil {
			return err
		}
		id, err := crm.ParseRecordID(m.Value(crm.MergeRecord).Str())
		if err != nil {
			return err
		}
		gone, err := rd.Record(of.ID, id)
		if err != nil {
			return err
		}
		title, err := json.Marshal(titleOf(of, gone, m))
		if err != nil {
			return err
		}
		merged, last := stepOf("merged", m.Cell(crm.FieldCreatedAt).Stamp), stepOf("parted", m.Cell(crm.MergeStatus).Stamp)
		merged.To, last.To = title, title
		h.Items = append(h.Items, merged)
		if last.Node != merged.Node || last.Seq != merged.Seq {
			h.Items = append(h.Items, last)
		}
	}
	return nil
}

// titleOf returns the title of a record, also of one that a merge has left nothing of.
func titleOf(e *crm.Entity, rec, merge *crm.Record) string {
	if merge != nil && (rec == nil || rec.Merged()) {
		return merge.Value(crm.MergeTitle).Str()
	}
	return e.TitleOf(rec)
}

// addAttention adds what was not to be, or not at once.
func addAttention(h *api.RecordHistory, rd *app.Reader, rec *crm.Record) error {
	e := rd.Schema().EntityByID(crm.EntityAttention)
	for note, err := range rd.Having(e, e.FieldByID(crm.AttentionRecord), crm.TextValue(rec.ID.String())) {
		if err != nil {
			return err
		}
		a, err := attentionOf(rd, note)
		if err != nil {
			return err
		}
		if a.Kind == "duplicate" {
			continue
		}
		item := api.Step{Kind: a.Kind, At: a.CreatedAt, By: a.Actor, Node: a.Node, Seq: a.Seq, Field: a.Field, Label: a.Label, Status: a.Status, Item: a.ID}
		if a.Lost != nil {
			item.To, item.By = a.Lost.Value, cmp.Or(a.Lost.Actor, a.Actor)
			if a.Lost.At != nil {
				item.At = *a.Lost.At
			}
		}
		h.Items = append(h.Items, item)
	}
	return nil
}
