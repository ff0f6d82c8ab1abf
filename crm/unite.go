package crm

import (
	"encoding/base64"
	"encoding/binary"
	"slices"
)

// MaxMerged bounds the records that lead to one that is merged, or are under a lead that is
// converted: everybody waits for the decision.
const MaxMerged = 10_000

// A merge record holds what the two records were, in cells whose numbers stand above the
// field's: of the one that is gone all of them, of the one that stays those that differ.
// So a merge can be undone however long ago it was, at any node that has the record.
const (
	goneCells  FieldID = 1 << 15
	priorCells FieldID = 3 << 14
	cellsEnd   FieldID = 1 << 14 // fields of a higher number do not fit
)

const (
	statusMerged = "merged"
	statusUndone = "undone"
)

// unite merges gone into another record: what that one lacks is filled in, its sets and
// counters take in the other's, and all that links to gone links to it. Where the two
// differ the record that stays is right; the merge record keeps the rest.
func (d *decider) unite(e *Entity, gone *Record, into RecordID) error {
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
func (d *decider) mergeable(e *Entity, gone *Record, into RecordID) (*Record, error) {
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
		return nil, reject(CodeForbidden, e.Name, "records of the cluster itself are not merged")
	case kept == nil:
		return nil, d.missing(e, into)
	case kept.ID == gone.ID && into == gone.ID:
		return nil, reject(CodeInvalid, e.Name, "a record cannot be merged into itself")
	case kept.ID == gone.ID:
		return nil, nil
	case kept.Deleted:
		return nil, reject(CodeDeleted, e.Name, "%s is deleted; restore it first, or merge the other way round", e.TitleOf(kept))
	case slices.ContainsFunc(e.Fields, func(f *Field) bool { return f.ID >= cellsEnd }):
		return nil, reject(CodeInvalid, e.Name, "its records cannot be merged: it has a field numbered %d or higher", cellsEnd)
	}
	return kept, d.writable(e, kept.Territory)
}

// mergeAgain judges a merge of a record that somebody else has merged meanwhile: into the
// same one, or else the author decides whether all three are one.
func (d *decider) mergeAgain(i int, e *Entity, kept *Record, into RecordID) error {
	other, err := d.record(e.ID, into)
	if err == nil && (other == nil || other.Deleted) {
		other, err = d.survivor(e.ID, into)
	}
	if err != nil || other == nil || other.ID == kept.ID {
		return err
	}
	d.suggest(i, e, kept, []Op{MergeOp(e.ID, kept.ID, other.ID, Token{Timeline: uint32(d.m.Timeline)})},
		"Somebody else has merged the record that you merged into "+e.TitleOf(other)+": into "+e.TitleOf(kept)+". Merge these two as well if all are one")
	return nil
}

// mergeRecord returns the record that remembers the merge, with all that gone has.
func (d *decider) mergeRecord(e *Entity, gone, kept *Record) (*Record, error) {
	id := MergeID(e.ID, gone.ID)
	old, err := d.record(EntityMerge, id)
	if err != nil {
		return nil, err
	}
	fresh := old == nil
	if fresh {
		old = &Record{Entity: EntityMerge, ID: id}
	}
	m := d.edit(old)
	if fresh {
		d.was[len(d.was)-1] = nil
	}
	m.Cells, m.Deleted, m.Entered = nil, false, d.env.Rev
	d.tell(m, FieldCreatedAt, InstantMillis(d.env.HLC.Millis()))
	d.tell(m, FieldCreatedBy, TextValue(d.m.Actor))
	d.tell(m, MergeEntity, TextValue(e.Name))
	d.tell(m, MergeRecord, TextValue(gone.ID.String()))
	d.tell(m, MergeInto, TextValue(kept.ID.String()))
	d.tell(m, MergeTitle, TextValue(truncate(e.TitleOf(gone), MaxName)))
	d.tell(m, MergeStatus, ChoiceValue(statusMerged))
	d.tell(m, MergeTerritory, IntegerValue(int64(gone.Territory)))
	for _, c := range gone.Cells {
		c.Field += goneCells
		m.Cells = append(m.Cells, c)
	}
	return m, nil
}

// fill gives kept what only gone has, but for what its author has chosen. Such a value
// keeps who entered it and when, so that it meets edits made elsewhere as it would have
// where it was.
func (d *decider) fill(e *Entity, gone, kept *Record) error {
	for _, f := range e.Fields {
		g, k := gone.Cell(f.ID), kept.Value(f.ID)
		if g == nil || g.Value.IsNull() || d.chosen(kept, f) && !monotonic(e, f) || f.Series != "" || f.Name == territoryField && e.Parent == "" {
			continue
		}
		switch {
		case f.Kind == Choices:
			d.uniteSets(kept, g)
			continue
		case f.Rule() == Counter:
			if err := d.count(kept, f, g.Value); err != nil {
				return err
			}
			continue
		case monotonic(e, f) && Compare(g.Value, k) > 0:
		case !k.IsNull() || g.Value.Link() == kept.ID || f.Kind == Link && g.Value.Link() == gone.ID:
			continue
		}
		c := *g
		c.Stamp.Rev = d.env.Rev
		kept.set(c)
		d.touched = append(d.touched, touch{record: kept.ID, field: f})
	}
	return nil
}

// chosen reports whether the author says in the same Mutation what the field is to be.
func (d *decider) chosen(r *Record, f *Field) bool {
	return slices.ContainsFunc(d.m.Ops, func(op Op) bool {
		return op.Kind == OpPatch && op.Record == r.ID && slices.ContainsFunc(op.Cells, func(c Input) bool { return c.Field == f.ID })
	})
}

// uniteSets adds what kept lacks of a set.
func (d *decider) uniteSets(kept *Record, g *Cell) {
	out := map[string]Stamp{}
	if k := kept.Cell(g.Field); k != nil {
		for i, elem := range k.Value.set {
			out[elem] = k.Elems[i]
		}
	}
	for i, elem := range g.Value.set {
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
func (d *decider) keepPrior(merge, before, kept *Record) {
	if found := d.was[slices.Index(d.order, kept.ID)]; found != nil {
		before = found
	}
	for _, c := range kept.Cells {
		prior := Cell{Field: c.Field}
		if b := before.Cell(c.Field); b != nil {
			prior = *b
		}
		if prior.Stamp == c.Stamp && slices.Equal(prior.Elems, c.Elems) {
			continue
		}
		prior.Field += priorCells
		merge.set(prior)
	}
}

// moveLinks has all that leads to gone lead to kept.
func (d *decider) moveLinks(e *Entity, merge, gone, kept *Record, title string) error {
	var moved []byte
	for _, c := range d.Schema().Entities {
		for _, f := range c.Fields {
			if f.Kind != Link || f.Target != e.Name {
				continue
			}
			for r, err := range (&Draft{d}).Children(Child{c, f}, gone.ID) {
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

func (d *decider) checkMerged(e *Entity, title string) error {
	if len(d.order) <= MaxMerged {
		return nil
	}
	return reject(CodeTooLarge, e.Name, "more than %d records belong to %s; merge the other one into it instead", MaxMerged, title)
}

// followParent takes r and its tree to where its new parent is, if f leads to that.
func (d *decider) followParent(c *Entity, r *Record, f *Field, parent *Record) error {
	if f.Name != c.Parent || c.Home != HomeRoot || r.ID == parent.ID {
		return nil
	}
	return d.moveTree(c, d.take(r, parent), map[RecordID]bool{parent.ID: true})
}

// moveRoot takes along what is left under a root, such as notes about it, and appends it
// to what was moved.
func (d *decider) moveRoot(e *Entity, moved []byte, gone, kept *Record, title string) ([]byte, error) {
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
		moved = appendMoved(moved, d.takeNote(r, kept), &Field{})
	}
	return moved, nil
}

// takeNote is take, and has a note name the account that it is under.
func (d *decider) takeNote(r, parent *Record) *Record {
	if r = d.take(r, parent); r.Entity == EntityAttention {
		d.tell(r, AttentionAccount, LinkValue(parent.Root))
	}
	return r
}

// moveMerges takes what remembers merges into r, and into what was merged so, to where r is.
func (d *decider) moveMerges(r *Record) error {
	e := d.Schema().EntityByID(EntityMerge)
	ids := []string{r.ID.String()}
	for i := 0; i < len(ids); i++ {
		for m, err := range d.Having(e, e.FieldByID(MergeInto), TextValue(ids[i])) {
			if err != nil {
				return err
			}
			if w := d.work[m.ID]; w != nil {
				m = w
			}
			if gone := m.Value(MergeRecord).Str(); m.Value(MergeStatus).Str() == statusMerged && !slices.Contains(ids, gone) {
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
	maxMoved  = 2 * MaxMerged
)

func appendMoved(dst []byte, r *Record, f *Field) []byte {
	dst = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(dst, uint16(r.Entity)), uint16(f.ID))
	return append(dst, r.ID[:]...)
}

func setMoved(d *decider, merge *Record, b []byte) {
	d.tell(merge, MergeMoved, TextValue(base64.StdEncoding.EncodeToString(b)))
}

func movedOf(merge *Record) []byte {
	b, err := base64.StdEncoding.DecodeString(merge.Value(MergeMoved).Str())
	if err != nil {
		return nil
	}
	return b[:len(b)-len(b)%movedSize]
}
