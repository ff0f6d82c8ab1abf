package decide

import (
	"encoding/base64"
	"encoding/binary"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// unite merges gone into another record: what that one lacks is filled in, its sets and
// counters take in the other's, and all that links to gone links to it. Where the two
// differ the record that stays is right; the merge record keeps the rest.
func (d *decider) unite(e *crm.Entity, gone *crm.Record, into crm.RecordID) error {
	kept, err := d.mergeable(e, gone, into)
	if kept == nil || err != nil {
		return err
	}
	gone, kept = d.edit(gone), d.edit(kept)
	merge, err := d.mergeRecord(e, gone, kept)
	if err != nil {
		return err
	}
	before, title := kept.Clone(), e.TitleOf(gone)
	if err := d.fill(e, gone, kept); err != nil {
		return err
	}
	d.keepPrior(merge, before, kept)
	if err := d.resettle(e, before, kept); err != nil {
		return err
	}
	gone.Deleted, gone.Cells = true, nil
	if err := d.moveLinks(e, merge, gone, kept, title); err != nil {
		return err
	}
	d.place(merge, kept.Root, kept.Territory)
	d.place(gone, kept.Root, kept.Territory) // what it had is part of the other: who does not hold that must drop it
	return d.moveMerges(gone)
}

// mergeable returns the record that gone is to be merged into; nil if the two are one
// already.
func (d *decider) mergeable(e *crm.Entity, gone *crm.Record, into crm.RecordID) (*crm.Record, error) {
	kept, err := d.record(e.ID, into)
	if err != nil {
		return nil, err
	}
	if kept == nil || kept.Deleted {
		if s, err := d.survivor(e.ID, into); s != nil || err != nil {
			kept = s
		}
	}
	switch {
	case err != nil:
		return nil, err
	case e.System:
		return nil, reject(crm.CodeForbidden, e.Name, "records of the cluster itself are not merged")
	case kept == nil:
		return nil, d.missing(e, into)
	case kept.ID == gone.ID && into == gone.ID:
		return nil, reject(crm.CodeInvalid, e.Name, "a record cannot be merged into itself")
	case kept.ID == gone.ID:
		return nil, nil
	case kept.Deleted:
		return nil, reject(crm.CodeDeleted, e.Name, "%s is deleted; restore it first, or merge the other way round", e.TitleOf(kept))
	case slices.ContainsFunc(e.Fields, func(f *crm.Field) bool { return f.ID >= crm.CellsEnd }):
		return nil, reject(crm.CodeInvalid, e.Name, "its records cannot be merged: it has a field numbered %d or higher", crm.CellsEnd)
	}
	return kept, d.writable(e, kept.Territory)
}

// mergeAgain judges a merge of a record that somebody else has merged meanwhile: into the
// same one, or else the author decides whether all three are one.
func (d *decider) mergeAgain(i int, e *crm.Entity, kept *crm.Record, into crm.RecordID) error {
	other, err := d.record(e.ID, into)
	if err == nil && (other == nil || other.Deleted) {
		other, err = d.survivor(e.ID, into)
	}
	if err != nil || other == nil || other.ID == kept.ID {
		return err
	}
	d.suggest(i, e, kept, []crm.Op{crm.MergeOp(e.ID, kept.ID, other.ID, crm.Token{Timeline: uint32(d.m.Timeline)})},
		"Somebody else has merged the record that you merged into "+e.TitleOf(other)+": into "+e.TitleOf(kept)+". Merge these two as well if all are one")
	return nil
}

// mergeRecord returns the record that remembers the merge, with all that gone has.
func (d *decider) mergeRecord(e *crm.Entity, gone, kept *crm.Record) (*crm.Record, error) {
	id := crm.MergeID(e.ID, gone.ID)
	old, err := d.record(crm.EntityMerge, id)
	if err != nil {
		return nil, err
	}
	fresh := old == nil
	if fresh {
		old = &crm.Record{Entity: crm.EntityMerge, ID: id}
	}
	m := d.edit(old)
	if fresh {
		d.was[len(d.was)-1] = nil
	}
	m.Cells, m.Deleted, m.Entered = nil, false, d.env.Rev
	d.tell(m, crm.FieldCreatedAt, crm.InstantMillis(d.env.HLC.Millis()))
	d.tell(m, crm.FieldCreatedBy, crm.TextValue(d.m.Actor))
	d.tell(m, crm.MergeEntity, crm.TextValue(e.Name))
	d.tell(m, crm.MergeRecord, crm.TextValue(gone.ID.String()))
	d.tell(m, crm.MergeInto, crm.TextValue(kept.ID.String()))
	d.tell(m, crm.MergeTitle, crm.TextValue(crm.Truncate(e.TitleOf(gone), crm.MaxName)))
	d.tell(m, crm.MergeStatus, crm.ChoiceValue(crm.StatusMerged))
	d.tell(m, crm.MergeTerritory, crm.IntegerValue(int64(gone.Territory)))
	for _, c := range gone.Cells {
		c.Field += crm.GoneCells
		m.Cells = append(m.Cells, c)
	}
	return m, nil
}

// fill gives kept what only gone has, but for what its author has chosen. Such a value
// keeps who entered it and when, so that it meets edits made elsewhere as it would have
// where it was.
func (d *decider) fill(e *crm.Entity, gone, kept *crm.Record) error {
	for _, f := range e.Fields {
		g, k := gone.Cell(f.ID), kept.Value(f.ID)
		if g == nil || g.Value.IsNull() || d.chosen(kept, f) && !monotonic(e, f) || f.Series != "" || f.Name == territoryField && e.Parent == "" {
			continue
		}
		switch {
		case f.Kind == crm.Choices:
			d.uniteSets(kept, g)
			continue
		case f.Rule() == crm.Counter:
			if err := d.count(kept, f, g.Value); err != nil {
				return err
			}
			continue
		case monotonic(e, f) && crm.Compare(g.Value, k) > 0:
		case !k.IsNull() || g.Value.Link() == kept.ID || f.Kind == crm.Link && g.Value.Link() == gone.ID:
			continue
		}
		c := *g
		c.Stamp.Rev = d.env.Rev
		kept.SetCell(c)
		d.touched = append(d.touched, touch{record: kept.ID, field: f})
	}
	return nil
}

// chosen reports whether the author says in the same Mutation what the field is to be.
func (d *decider) chosen(r *crm.Record, f *crm.Field) bool {
	return slices.ContainsFunc(d.m.Ops, func(op crm.Op) bool {
		return op.Kind == crm.OpPatch && op.Record == r.ID && slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return c.Field == f.ID })
	})
}

// uniteSets adds what kept lacks of a set.
func (d *decider) uniteSets(kept *crm.Record, g *crm.Cell) {
	out := map[string]crm.Stamp{}
	if k := kept.Cell(g.Field); k != nil {
		for i, elem := range k.Value.Set() {
			out[elem] = k.Elems[i]
		}
	}
	for i, elem := range g.Value.Set() {
		if _, there := out[elem]; !there {
			s := g.Elems[i]
			s.Rev = d.env.Rev
			out[elem] = s
		}
	}
	d.putSet(kept, g.Field, out)
}

// keepPrior has the merge record remember what the Mutation has changed of the record that
// stays: as it was found, or if it is new, as it was before the merge.
func (d *decider) keepPrior(merge, before, kept *crm.Record) {
	if found := d.was[slices.Index(d.order, kept.ID)]; found != nil {
		before = found
	}
	for _, c := range kept.Cells {
		prior := crm.Cell{Field: c.Field}
		if b := before.Cell(c.Field); b != nil {
			prior = *b
		}
		if prior.Stamp == c.Stamp && slices.Equal(prior.Elems, c.Elems) {
			continue
		}
		prior.Field += crm.PriorCells
		merge.SetCell(prior)
	}
}

// moveLinks has all that leads to gone lead to kept.
func (d *decider) moveLinks(e *crm.Entity, merge, gone, kept *crm.Record, title string) error {
	var moved []byte
	for _, c := range d.Schema().Entities {
		for _, f := range c.Fields {
			if f.Kind != crm.Link || f.Target != e.Name {
				continue
			}
			for r, err := range (&Draft{d}).Children(crm.Child{Entity: c, Field: f}, gone.ID) {
				if err == nil {
					err = d.checkMerged(e, title)
				}
				if err != nil {
					return err
				}
				if r.ID == gone.ID {
					continue
				}
				r = d.relink(r, f, kept.ID)
				moved = appendMoved(moved, r, f)
				if err := d.followParent(c, r, f, kept); err != nil {
					return err
				}
			}
		}
	}
	moved, err := d.moveRoot(e, moved, gone, kept, title)
	setMoved(d, merge, moved)
	return err
}

func (d *decider) checkMerged(e *crm.Entity, title string) error {
	if len(d.order) <= crm.MaxMerged {
		return nil
	}
	return reject(crm.CodeTooLarge, e.Name, "more than %d records belong to %s; merge the other one into it instead", crm.MaxMerged, title)
}

// followParent takes r and its tree to where its new parent is, if f leads to that.
func (d *decider) followParent(c *crm.Entity, r *crm.Record, f *crm.Field, parent *crm.Record) error {
	if f.Name != c.Parent || c.Home != crm.HomeRoot || r.ID == parent.ID {
		return nil
	}
	return d.moveTree(c, d.take(r, parent), map[crm.RecordID]bool{parent.ID: true})
}

// moveRoot takes along what is left under a root, such as notes about it, and appends it
// to what was moved.
func (d *decider) moveRoot(e *crm.Entity, moved []byte, gone, kept *crm.Record, title string) ([]byte, error) {
	if gone.Root != gone.ID {
		return moved, nil
	}
	for r, err := range d.Under(gone.ID) {
		if err == nil {
			err = d.checkMerged(e, title)
		}
		if err != nil {
			return nil, err
		}
		if w := d.work[r.ID]; w != nil && w.Root != gone.ID {
			continue
		}
		moved = appendMoved(moved, d.takeNote(r, kept), &crm.Field{})
	}
	return moved, nil
}

// takeNote is take, and has a note name the account that it is under.
func (d *decider) takeNote(r, parent *crm.Record) *crm.Record {
	if r = d.take(r, parent); r.Entity == crm.EntityAttention {
		d.tell(r, crm.AttentionAccount, crm.LinkValue(parent.Root))
	}
	return r
}

// moveMerges takes what remembers merges into r, and into what was merged so, to where r is.
func (d *decider) moveMerges(r *crm.Record) error {
	e := d.Schema().EntityByID(crm.EntityMerge)
	ids := []string{r.ID.String()}
	for i := 0; i < len(ids); i++ {
		for m, err := range d.Having(e, e.FieldByID(crm.MergeInto), crm.TextValue(ids[i])) {
			if err != nil {
				return err
			}
			if w := d.work[m.ID]; w != nil {
				m = w
			}
			if gone := m.Value(crm.MergeRecord).Str(); m.Value(crm.MergeStatus).Str() == crm.StatusMerged && !slices.Contains(ids, gone) {
				d.take(m, r)
				ids = append(ids, gone)
			}
		}
	}
	return nil
}

// A merge record lists the links that led to the merged record, in base 64 of
// entity:2 field:2 id:16 each, big-endian; field 0 is said of what was only under it. What
// comes after maxMoved stays where it is when the merge is undone.
const (
	movedSize = 20
	maxMoved  = 2 * crm.MaxMerged
)

func appendMoved(dst []byte, r *crm.Record, f *crm.Field) []byte {
	dst = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(dst, uint16(r.Entity)), uint16(f.ID))
	return append(dst, r.ID[:]...)
}

func setMoved(d *decider, merge *crm.Record, b []byte) {
	d.tell(merge, crm.MergeMoved, crm.TextValue(base64.StdEncoding.EncodeToString(b)))
}

func movedOf(merge *crm.Record) []byte {
	b, err := base64.StdEncoding.DecodeString(merge.Value(crm.MergeMoved).Str())
	if err != nil {
		return nil
	}
	return b[:len(b)-len(b)%movedSize]
}
