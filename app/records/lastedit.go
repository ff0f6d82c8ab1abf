package records

import (
	"fmt"
	"iter"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
)

// maxRecentScan limits how many recently changed records are searched for an edit. Scanning that many
// takes about a second.
const maxRecentScan = 500_000

// stampsOf yields the stamps of a record, its fields and their set elements.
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

// copiedByMerge reports whether a merge or unmerge copied the value with stamp s into the record. Such a
// stamp keeps the original author but has the revision of the merge.
func copiedByMerge(rd *app.Reader, rec *crm.Record, s crm.Stamp) (bool, error) {
	for m, err := range crm.MergesInto(rd.Reader, rec.Ref()) {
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

// recentRecords yields up to maxRecentScan records, most recently changed first.
func recentRecords(rd *app.Reader) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		n := 0
		for rec, err := range rd.Recent(false, nil) {
			if n++; n > maxRecentScan || !yield(rec, err) {
				return
			}
		}
	}
}

// lastEditOf returns the stamp of the user's most recent edit that has not been completely overwritten.
func lastEditOf(rd *app.Reader, actor string) (crm.Stamp, error) {
	var last crm.Stamp
	for rec, err := range recentRecords(rd) {
		if err != nil {
			return last, err
		}
		if rec.Stamp.Rev < last.Rev {
			break
		}
		for s := range stampsOf(rec) {
			if s.Actor != actor || s.Derived() || s.Loaded() || s.Rev < last.Rev || s.Rev == last.Rev && s.Seq <= last.Seq {
				continue
			}
			if copied, err := copiedByMerge(rd, rec, s); err != nil {
				return last, err
			} else if !copied {
				last = s
			}
		}
	}
	if last.Seq == 0 {
		return last, &crm.Error{Code: crm.CodeNotFound, Item: actor, Message: "you have no recent edit to undo on this node"}
	}
	return last, nil
}

// recordsChangedBy returns the business records that an edit changed. The edit is identified by its node
// and sequence number, and recordsChangedBy fills in the rest of its stamp. Records are scanned newest
// first and a node's edits are committed in order, so the scan can stop early.
func recordsChangedBy(rd *app.Reader, edit *crm.Stamp) ([]*crm.Record, error) {
	var out []*crm.Record
	var minRev crm.Rev
	found := map[crm.RecordRef]bool{}
	for rec, err := range recentRecords(rd) {
		if err != nil {
			return nil, err
		}
		if rec.Stamp.Rev < minRev {
			break
		}
		for s := range stampsOf(rec) {
			if s.Node != edit.Node || s.Seq == 0 || s.Loaded() || s.Seq > edit.Seq || s.Rev < minRev || s.Rev == crm.Pending && s.Seq < edit.Seq {
				continue
			}
			copied, err := copiedByMerge(rd, rec, s)
			switch {
			case err != nil:
				return nil, err
			case copied:
			case s.Seq == edit.Seq:
				minRev, *edit = s.Rev, s
				if !found[rec.Ref()] && !rec.Entity.IsSystem() {
					found[rec.Ref()], out = true, append(out, rec)
				}
			default:
				minRev = s.Rev + 1
			}
		}
	}
	if len(out) == 0 {
		msg := "no changes from this edit remain on this node"
		if edit.Rev > 0 {
			msg = "this edit changed rules, review items or other system records, which must be reverted manually"
		}
		msg += "; a record's history shows the node and seq of each edit"
		return nil, &crm.Error{Code: crm.CodeNotFound, Item: fmt.Sprintf("%d/%d", edit.Node, edit.Seq), Message: msg}
	}
	for _, k := range rd.ChangedAt(edit.Rev) { // records in which later edits have overwritten all of this edit's values
		rec, err := rd.Record(k.Entity, k.ID)
		if err != nil {
			return nil, err
		}
		if rec != nil && !found[rec.Ref()] {
			out = append(out, rec)
		}
	}
	return out, nil
}
