package importer

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A Retry makes a Run the second pass of an import. It imports only the rows that the masters did
// not confirm, each in a Mutation of its own so that it fails alone, and waits for the outcomes of
// each wave. Its Fates are corrections to those of the first pass, so counts may be negative.
//
// No Mutation of the import may be undecided when the pass starts. A Retry serves one Run.
type Retry struct {
	rows   map[int]api.Counts // by line: what the first pass counted
	merged map[int]bool       // by line: the masters merged the row's record into a duplicate
	links  []Tentative
	logged map[editKey]bool      // of the unconfirmed records only
	keys   map[crm.RecordID]bool // of the rows read so far that are retried
	known  func(crm.Stamp) bool
}

type editKey struct {
	record  crm.RecordID
	creates bool
}

// NewRetry returns the second pass for the results of Unconfirmed. known reports whether a value is
// older than the import or was set by it: a row that would overwrite any other value fails.
func NewRetry(unconfirmed []Tentative, known func(crm.Stamp) bool) *Retry {
	r := &Retry{rows: map[int]api.Counts{}, merged: map[int]bool{}, logged: map[editKey]bool{}, keys: map[crm.RecordID]bool{}, known: known}
	for _, t := range unconfirmed {
		if t.Line == 0 {
			r.links = append(r.links, t)
		} else {
			r.rows[t.Line], r.merged[t.Line] = t.Counts, t.Merged
		}
		r.logged[editKey{t.Record, true}], r.logged[editKey{t.Record, false}] = false, false
	}
	return r
}

// Logged tells the pass of edits that are in the import's log. It does not log edits of the same kind and record again,
// because an undo would count them twice.
func (r *Retry) Logged(edits []Edit) {
	for _, e := range edits {
		k := editKey{e.Record, e.Changes == nil}
		if _, ok := r.logged[k]; ok {
			r.logged[k] = true
		}
	}
}

// Rows returns how many rows are retried.
func (r *Retry) Rows() int { return len(r.rows) }

// includes reports whether a row is part of the pass. It is called with every row, in order. Later
// rows with the key of a retried row are applied again, so that the last one still wins.
func (r *Retry) includes(it *item) bool {
	_, retried := r.rows[it.row.line]
	if it.d == nil {
		return retried
	}
	if retried {
		r.keys[it.d.id] = true
	}
	return r.keys[it.d.id]
}

// wasMerged reports whether the row is stored as part of another record, so that only its result
// has to be corrected. r may be nil.
func (r *Retry) wasMerged(it *item) bool { return r != nil && r.merged[it.row.line] }

// hasLogged reports whether the first pass has logged the edit. r may be nil.
func (r *Retry) hasLogged(e Edit) bool {
	return r != nil && r.logged[editKey{e.Record, e.Changes == nil}]
}

// overwritten returns who set a value that the changes would overwrite unseen, "" if nobody did.
// r and have may be nil.
func (r *Retry) overwritten(have *current, changes []change) string {
	if r == nil || have == nil {
		return ""
	}
	for _, c := range changes {
		if cell := have.Cell(c.field); cell != nil {
			if who := changedBy(*cell, r.known); who != "" {
				return who
			}
		}
	}
	return ""
}

// correct turns the result of a row into the difference from its result in the first pass.
func (r *Retry) correct(line int, n api.Counts, p *Problem) (api.Counts, *Problem) {
	was, retried := r.rows[line]
	if !retried {
		return api.Counts{}, nil
	}
	if n.Unchanged > 0 && was.Rows() > 0 { // it was stored after all
		partial := max(n.Partial, was.Partial)
		n = was
		n.Partial = partial
	}
	if n.Partial > 0 && was.Partial > 0 {
		p = nil
	}
	n.Subtract(was)
	n.Pending--
	return n, p
}

// reportDuplicates corrects the results of the rows that the masters took for duplicates. They merge
// such a record into the existing one, or create it without its key.
func (r *runner) reportDuplicates(ctx context.Context, items []*item) error {
	_, err := r.Node.Read(ctx, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		for _, it := range items {
			rec, err := rd.Record(r.m.entity.ID, it.d.id)
			if err != nil {
				return err
			}
			into, err := mergedInto(rd, r.m.entity.ID, it.d.id, rec)
			if err != nil {
				return err
			}
			merged := r.Retry.wasMerged(it) || into != nil && it.fate == Created
			if merged {
				it.fate = Updated
			}
			switch {
			case r.m.key == nil:
			case lostKey(rec, r.m.key.ID):
				r.reportLostKey(it, "a record in another territory has this key; the row was stored without it, and head office reviews the two as duplicates")
			case merged && into != nil && crm.FoldText(into.Value(r.m.key.ID).String()) != crm.FoldText(it.d.key.String()):
				r.reportLostKey(it, "the row was merged into the duplicate record "+into.ID.String()+", which keeps its own key; undo the merge if they are different")
			}
		}
		return nil
	})
	return err
}

func (r *runner) reportLostKey(it *item, why string) {
	it.d.row.left = it.d.row.left.and(&rowError{line: it.row.line, code: crm.CodeDuplicateKey, of: r.keyName(), text: r.keyName() + ": " + why})
}

// MissingLinks returns how many of the records that the first pass counted in Counts.Linked do not
// exist. Call it after the second pass.
func (r *Retry) MissingLinks(ctx context.Context, node Node) (n int, err error) {
	_, err = node.Read(ctx, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		for _, t := range r.links {
			rec, err := rd.Record(t.Entity, t.Record)
			if err != nil {
				return err
			}
			if rec == nil || t.Merged {
				n++
			}
		}
		return nil
	})
	return n, err
}
