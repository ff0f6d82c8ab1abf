package importer

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A Retry turns a Run into the second pass of an import. That pass imports only the rows that the masters
// did not confirm, and waits for the outcomes of each batch. Each row gets its own mutation, so that a
// rejection affects no other row. The Results are corrections to those of the first pass, so counts may be
// negative.
//
// No mutation of the import may be pending when the pass starts. Use a Retry for only one Run.
type Retry struct {
	firstPassCounts map[int]api.JobCounts // by line: what the first pass counted
	merged          map[int]bool          // by line: the masters merged the row's record into a duplicate
	linkTargets     []Tentative
	rowsBySeq       map[crm.Seq][]crm.RecordRef // the records of the rows that depend on each mutation of the first pass
	logged          map[editKey]bool            // whether an edit is already in the edit log; tracked only for unconfirmed records
	retriedIDs      map[crm.RecordID]bool       // ids of the retried rows read so far
}

type editKey struct {
	record  crm.RecordID
	creates bool
}

// NewRetry returns a Retry for the rows that [Unconfirmed] returned.
func NewRetry(unconfirmed []Tentative) *Retry {
	r := &Retry{firstPassCounts: map[int]api.JobCounts{}, merged: map[int]bool{}, logged: map[editKey]bool{}, retriedIDs: map[crm.RecordID]bool{}}
	r.rowsBySeq = map[crm.Seq][]crm.RecordRef{}
	for _, t := range unconfirmed {
		if t.Line == 0 {
			r.linkTargets = append(r.linkTargets, t)
		} else {
			r.firstPassCounts[t.Line], r.merged[t.Line] = t.Counts, t.Merged
			for _, seq := range t.Seqs {
				r.rowsBySeq[seq] = append(r.rowsBySeq[seq], crm.RecordRef{Entity: t.Entity, ID: t.Record})
			}
		}
		r.logged[editKey{t.Record, true}], r.logged[editKey{t.Record, false}] = false, false
	}
	return r
}

// MarkLogged registers edits that are already in the import's log. The pass does not log an edit of the same
// kind and record again, because an undo would count it twice.
func (r *Retry) MarkLogged(edits []Edit) {
	for _, e := range edits {
		k := editKey{e.Record, e.Changes == nil}
		if _, ok := r.logged[k]; ok {
			r.logged[k] = true
		}
	}
}

// Rows returns how many rows are retried.
func (r *Retry) Rows() int { return len(r.firstPassCounts) }

// includes reports whether a row is part of the pass. It is called with every row, in order. Later
// rows with the key of a retried row are applied again, so that the last one still wins.
func (r *Retry) includes(it *item) bool {
	_, retried := r.firstPassCounts[it.row.line]
	if it.draft == nil {
		return retried
	}
	if retried {
		r.retriedIDs[it.draft.id] = true
	}
	return r.retriedIDs[it.draft.id]
}

// wasMerged reports whether the masters merged the row's record into a duplicate. Such a row is not
// imported again; only its result is corrected. r may be nil.
func (r *Retry) wasMerged(it *item) bool { return r != nil && r.merged[it.row.line] }

// hasLogged reports whether the first pass has logged the edit. r may be nil.
func (r *Retry) hasLogged(e Edit) bool {
	return r != nil && r.logged[editKey{e.Record, e.Changes == nil}]
}

// conflictingAuthor returns the author of a concurrent edit that the changes would overwrite, or "" if
// there is none. It checks only rows that may have been sent before. existing may be nil.
func (r *runner) conflictingAuthor(existing *existingRecord, changes []change) string {
	if existing == nil {
		return ""
	}
	if _, interrupted := r.priorEdits[existing.ID]; !interrupted && r.Retry == nil {
		return ""
	}
	for _, c := range changes {
		if cell := existing.Cell(c.field); cell != nil {
			if author := changedBy(*cell, r.MayOverwrite); author != "" {
				return author
			}
		}
	}
	return ""
}

// diffFromFirstPass returns the difference between a row's result and its result in the first pass.
func (r *Retry) diffFromFirstPass(line int, n api.JobCounts, p *Problem) (api.JobCounts, *Problem) {
	firstPass, retried := r.firstPassCounts[line]
	if !retried {
		return api.JobCounts{}, nil
	}
	if n.Unchanged > 0 && firstPass.Rows() > 0 { // the first pass did store the row, so keep its counts
		partial := max(n.Partial, firstPass.Partial)
		n = firstPass
		n.Partial = partial
	}
	if n.Partial > 0 && firstPass.Partial > 0 {
		p = nil
	}
	n.Subtract(firstPass)
	n.Pending--
	return n, p
}

// reportDuplicates corrects the results of the rows that the masters treated as duplicates. The masters
// merge such a record into the existing one, or create it without its key.
func (r *runner) reportDuplicates(ctx context.Context, items []*item) error {
	_, err := r.Node.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		for _, it := range items {
			rec, err := rd.Record(r.mapping.entity.ID, it.draft.id)
			if err != nil {
				return err
			}
			survivor, err := mergedInto(rd, r.mapping.entity.ID, it.draft.id, rec)
			if err != nil {
				return err
			}
			merged := r.Retry.wasMerged(it) || survivor != nil && it.outcome == Created
			if merged {
				it.outcome = Updated
			}
			switch {
			case r.mapping.key == nil:
			case keyWasDropped(rec, r.mapping.key.ID):
				r.reportDroppedKey(it, "a record in another territory has this key; "+
					"the row was stored without it, and head office reviews the two as duplicates")
			case merged && survivor != nil && r.mapping.key.EqualityKey(survivor.Value(r.mapping.key.ID)) != r.mapping.key.EqualityKey(it.draft.key):
				r.reportDroppedKey(it, "the row was merged into the duplicate record "+survivor.ID.String()+
					", which keeps its own key; undo the merge if they are different")
			}
		}
		return nil
	})
	return err
}

func (r *runner) reportDroppedKey(it *item, reason string) {
	key := r.keyName()
	rowErr := &rowError{line: it.row.line, code: crm.CodeDuplicateKey, subject: key, text: key + ": " + reason}
	it.draft.row.dropped = it.draft.row.dropped.join(rowErr)
}

// CountMissingLinkTargets returns how many of the records that the first pass counted in Counts.Linked do
// not exist. Call it after the second pass.
func (r *Retry) CountMissingLinkTargets(ctx context.Context, node Node) (n int, err error) {
	_, err = node.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		for _, t := range r.linkTargets {
			rec, err := rd.Record(t.Entity, t.Record)
			if err != nil {
				return err
			}
			if rec == nil || rec.ImportUndone() || t.Merged {
				n++
			}
		}
		return nil
	})
	return n, err
}
