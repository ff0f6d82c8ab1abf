package privacy

import (
	"iter"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// Records provides access to a node's records. For a store.Reader, All is Recent(false, nil).
type Records struct {
	crm.View
	All     iter.Seq2[*crm.Record, error]            // records and tombstones; iterated several times
	History func(*crm.Record) ([]*crm.Record, error) // returns the earlier values of a record
	Scan    func(*crm.Entity) iter.Seq2[*crm.Record, error]
	Lineage func() (crm.Lineage, error)
	Rates   query.Rates // for the conditions of retention rules; may be nil
}

// load returns the zero Row if ref is zero or the record does not exist.
func (v Records) load(ref crm.RecordRef) (crm.Row, error) {
	if ref.ID.IsZero() {
		return crm.Row{}, nil
	}
	r, err := v.Record(ref.Entity, ref.ID)
	if r == nil || err != nil {
		return crm.Row{}, err
	}
	return v.Schema().Row(r), nil
}

// forEach calls fn for each record and tombstone, until it returns an error.
func (v Records) forEach(fn func(crm.Row) error) error {
	for r, err := range v.All {
		if err == nil && v.Schema().Row(r).Entity != nil {
			err = fn(v.Schema().Row(r))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// linking yields the records of e whose field f links to id, including those in the recycle bin.
func (v Records) linking(e *crm.Entity, f *crm.Field, id crm.RecordID) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		c := crm.Child{Entity: e, Field: f}
		for r, err := range v.Children(c, id) {
			if !yield(r, err) {
				return
			}
		}
		v.Deleted(c, id)(yield)
	}
}

// mergedInto returns the records that were merged into r, as they were before the merge.
func (v Records) mergedInto(r *crm.Record) (out []*crm.Record, err error) {
	e := v.Schema().EntityByID(crm.EntityMerge)
	if e == nil { // hidden from the caller
		return nil, nil
	}
	for merge, err := range v.Having(e, e.FieldByID(crm.MergeInto), crm.TextValue(r.ID.String())) {
		if err != nil {
			return nil, err
		}
		ref := v.named(v.Schema().Row(merge), field.Of, field.Record)
		if ref.Entity != r.Entity || merge.Value(crm.MergeStatus).Str() != crm.StatusMerged {
			continue
		}
		source := &crm.Record{Entity: ref.Entity, ID: ref.ID}
		for _, c := range merge.Cells {
			if c.Field >= crm.MergedCellsOffset && c.Field < crm.PriorCellsOffset {
				c.Field -= crm.MergedCellsOffset
				source.SetCell(c)
			}
		}
		out = append(out, source)
	}
	return out, nil
}

func trimmedText(r crm.Row, field string) string { return strings.TrimSpace(r.Text(field)) }

// link returns the target of a link field, or zero.
func (v Records) link(r crm.Row, field string) crm.RecordRef {
	if id := r.Link(field); !id.IsZero() {
		if target := v.Schema().Entity(r.Entity.Field(field).Target); target != nil {
			return target.Ref(id)
		}
	}
	return crm.RecordRef{}
}

// named returns the record whose entity and ID are in two text fields, or zero.
func (v Records) named(r crm.Row, entityField, idField string) crm.RecordRef {
	id, err := crm.ParseRecordID(trimmedText(r, idField))
	if e := v.Schema().Entity(trimmedText(r, entityField)); e != nil && err == nil {
		return e.Ref(id)
	}
	return crm.RecordRef{}
}

// attachedTo returns the record that a file, bookmark, review item or merge is about, or zero.
func (v Records) attachedTo(r crm.Row) crm.RecordRef {
	switch r.Entity.Name {
	case "file", "favorite", "follow", "share", "dismissed_duplicate", "review":
		return v.named(r, field.Entity, field.Record)
	case "merge":
		return v.named(r, field.Of, field.Into)
	}
	return crm.RecordRef{}
}
