package records

import (
	"fmt"
	"iter"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
)

// maxBack is how many records an edit is looked for among, those changed last first:
// about a second's work.
const maxBack = 500_000

// stampsOf yields who has set what stands in a record.
func stampsOf(r *crm.Record) iter.Seq[crm.Stamp] {
	return func(yield func(crm.Stamp) bool) {
		if !yield(r.Stamp) {
			return
		}
		for i := range r.Cells {
			if !yield(r.Cells[i].Stamp) {
				return
			}
			for _, s := range r.Cells[i].Elems {
				if !yield(s) {
					return
				}
			}
		}
	}
}

// brought reports whether a merge, or its end, has brought what the stamp is of into the
// record: the stamp names who entered it, but has the Rev of the merge.
func brought(rd *app.Reader, rec *crm.Record, s crm.Stamp) (bool, error) {
	e := rd.Schema().EntityByID(crm.EntityMerge)
	for m, err := range rd.Having(e, e.FieldByID(crm.MergeInto), crm.TextValue(rec.ID.String())) {
		if err != nil {
			return false, err
		}
		for _, f := range []crm.FieldID{crm.FieldCreatedAt, crm.MergeStatus} {
			if at := m.Cell(f).Stamp; at.Rev == s.Rev && (at.Node != s.Node || at.Seq > s.Seq) {
				return true, nil
			}
		}
	}
	return false, nil
}

// recent yields the records, those changed last first.
func recent(rd *app.Reader) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		n := 0
		for rec, err := range rd.Recent(false, nil) {
			if n++; n > maxBack || !yield(rec, err) {
				return
			}
		}
	}
}

// lastEditOf returns the stamp of the last edit of a user of which something stands.
func lastEditOf(rd *app.Reader, actor string) (crm.Stamp, error) {
	var last crm.Stamp
	for rec, err := range recent(rd) {
		if err != nil {
			return last, err
		}
		if rec.Stamp.Rev < last.Rev {
			break
		}
		for s := range stampsOf(rec) {
			if s.Actor != actor || s.Derived() || s.Rev < last.Rev || s.Rev == last.Rev && s.Seq <= last.Seq {
				continue
			}
			if old, err := brought(rd, rec, s); err != nil {
				return last, err
			} else if !old {
				last = s
			}
		}
	}
	if last.Seq == 0 {
		return last, &crm.Error{Code: crm.CodeNotFound, Item: actor, Message: "nothing that you have done lately stands here"}
	}
	return last, nil
}

// touchedBy returns the records of people's work that an edit has changed, and fills in what its stamp
// lacks beside node and seq. A record comes before those that were changed earlier, and a
// node's edits are decided in their order, so the search ends early.
func touchedBy(rd *app.Reader, edit *crm.Stamp) ([]*crm.Record, error) {
	var out []*crm.Record
	var floor crm.Rev
	found := map[crm.RecordID]bool{}
	for rec, err := range recent(rd) {
		if err != nil {
			return nil, err
		}
		if rec.Stamp.Rev < floor {
			break
		}
		for s := range stampsOf(rec) {
			if s.Node != edit.Node || s.Seq == 0 || s.Seq > edit.Seq || s.Rev < floor || s.Rev == crm.Pending && s.Seq < edit.Seq {
				continue
			}
			old, err := brought(rd, rec, s)
			switch {
			case err != nil:
				return nil, err
			case old:
			case s.Seq == edit.Seq:
				floor, *edit = s.Rev, s
				if !found[rec.ID] && rec.Entity >= crm.FirstEntity {
					found[rec.ID], out = true, append(out, rec)
				}
			default:
				floor = s.Rev + 1
			}
		}
	}
	if len(out) == 0 {
		msg := "nothing of this edit stands here"
		if edit.Rev > 0 {
			msg = "this edit was of rules, conflicts or other records of the cluster itself, which are changed back by hand"
		}
		return nil, &crm.Error{Code: crm.CodeNotFound, Item: fmt.Sprintf("%d/%d", edit.Node, edit.Seq), Message: msg + "; the history of a record shows its edits with node and seq"}
	}
	for _, k := range rd.ChangedAt(edit.Rev) { // where others have replaced all of it since
		rec, err := rd.Record(k.Entity, k.ID)
		if err != nil {
			return nil, err
		}
		if rec != nil && !found[rec.ID] {
			out = append(out, rec)
		}
	}
	return out, nil
}
