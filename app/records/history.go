package records

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/history"
)

// History returns the changes of a record, newest first. The record may be deleted.
func History(rd *app.Reader, in app.Ref) (api.RecordHistory, error) {
	e, rec, err := app.AnyRecord(rd.Reader, in.Entity, in.ID)
	if err != nil {
		return api.RecordHistory{}, err
	}
	versions, err := rd.History(rec)
	if err != nil {
		return api.RecordHistory{}, err
	}
	rd.Disclose(e.Name, rec.ID)
	out, err := historyOf(rd, e, rec, versions)
	rd.RecordsScanned += len(out.Items)
	return out, err
}

func newHistoryEntry(kind string, s crm.Stamp) api.HistoryEntry {
	if s.Loaded() { // it was made in another cluster
		s.Node = 0
	}
	return api.HistoryEntry{Kind: kind, At: s.HLC.Time(), By: s.Actor, Node: s.Node, Seq: s.Seq, Pending: s.Rev == crm.Pending}
}

func historyOf(rd *app.Reader, e *crm.Entity, rec *crm.Record, versions []*crm.Record) (api.RecordHistory, error) {
	out := api.RecordHistory{Items: []api.HistoryEntry{}}
	enc := &app.Encoder{Reader: rd, ExpandAll: true}
	for _, st := range history.Steps(rec, versions) {
		item := newHistoryEntry(string(st.Kind), st.Stamp)
		if st.Kind == history.StepChanged {
			f := e.FieldByID(st.Field)
			if f == nil {
				continue
			}
			item.Field, item.Label, item.To = f.Name, f.Label, enc.Value(nil, f, st.To)
			if st.FromKnown {
				item.From = enc.Value(nil, f, st.From)
			}
		}
		out.Items = append(out.Items, item)
	}
	oldest := rec
	if len(versions) > 0 {
		oldest = versions[len(versions)-1]
	}
	if createdAt := rec.Cell(crm.FieldCreatedAt); createdAt == nil || createdAt.Stamp.Node != oldest.Stamp.Node || createdAt.Stamp.Seq != oldest.Stamp.Seq {
		at := oldest.Stamp.HLC.Time()
		out.Since = &at
	}
	if err := addMerges(&out, rd, e, rec); err != nil {
		return out, err
	}
	if err := addReviews(&out, rd, rec); err != nil {
		return out, err
	}
	slices.SortStableFunc(out.Items, func(a, b api.HistoryEntry) int { return b.At.Compare(a.At) })
	return out, enc.Err
}

// addMerges adds the merges into the record, and any unmerges, to its history. They explain values that
// were never entered on this record.
func addMerges(h *api.RecordHistory, rd *app.Reader, entity *crm.Entity, rec *crm.Record) error {
	for m, err := range crm.MergesInto(rd.Reader, rec.Ref()) {
		if err != nil {
			return err
		}
		id, err := crm.ParseRecordID(m.Value(crm.MergeRecord).Str())
		if err != nil {
			return err
		}
		source, err := rd.Record(entity.ID, id)
		if err != nil {
			return err
		}
		rd.Disclose(entity.Name, id)
		title, err := json.Marshal(titleOf(entity, source, m))
		if err != nil {
			return err
		}
		merged, unmerged := newHistoryEntry("merged", m.Cell(crm.FieldCreatedAt).Stamp), newHistoryEntry("unmerged", m.Cell(crm.MergeStatus).Stamp)
		merged.To, unmerged.To = title, title
		h.Items = append(h.Items, merged)
		if unmerged.Node != merged.Node || unmerged.Seq != merged.Seq {
			h.Items = append(h.Items, unmerged)
		}
	}
	return nil
}

// titleOf returns the title of a record. For a record that was merged into another, it uses the title saved in
// the merge record.
func titleOf(e *crm.Entity, rec, merge *crm.Record) string {
	if merge != nil && (rec == nil || rec.Merged()) {
		return merge.Value(crm.MergeTitle).Str()
	}
	return e.TitleOf(rec)
}

// addReviews adds the record's review items, such as conflicts and rejected or parked edits, to its
// history.
func addReviews(h *api.RecordHistory, rd *app.Reader, rec *crm.Record) error {
	for reviewRecord, err := range crm.ReviewsAbout(rd.Reader, rec.Ref()) {
		if err != nil {
			return err
		}
		review, err := reviewOf(rd, reviewRecord)
		if err != nil {
			return err
		}
		if review.Kind == "duplicate" {
			continue
		}
		item := api.HistoryEntry{
			Kind:   review.Kind,
			At:     review.CreatedAt,
			By:     review.Actor,
			Node:   review.Node,
			Seq:    review.Seq,
			Field:  review.Field,
			Label:  review.Label,
			Status: review.Status,
			Review: review.ID,
		}
		if review.Lost != nil {
			item.To, item.By = review.Lost.Value, cmp.Or(review.Lost.Actor, review.Actor)
			if review.Lost.At != nil {
				item.At = *review.Lost.At
			}
		}
		h.Items = append(h.Items, item)
	}
	return nil
}
