package decide

import (
	"fmt"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Matcher says who a new record may be already. Like a [Business] it is a function of
// what a Draft shows. Only masters have one: they alone see what branches make that do not
// hear of each other.
type Matcher interface {
	// Match returns the records that the new one resembles, the likeliest first, of those
	// that may be meant.
	Match(_ *Draft, made *crm.Record, may func(*crm.Record) bool) ([]Match, error)
}

// A Match is a record that another one resembles.
type Match struct {
	Record *crm.Record
	Sure   bool   // the two are one, beyond doubt
	Why    string // in words: "same e-mail, same name"
}

// A hint is a Matcher that is sure of nothing.
type hint struct{ Matcher }

func (h hint) Match(t *Draft, r *crm.Record, may func(*crm.Record) bool) ([]Match, error) {
	found, err := h.Matcher.Match(t, r, may)
	for i := range found {
		found[i].Sure = false
	}
	return found, err
}

// Having yields the live records of e whose field has the value, by its folded form, as
// they were before the Mutation. The field must be indexed.
func (t *Draft) Having(e *crm.Entity, f *crm.Field, v crm.Value) iter.Seq2[*crm.Record, error] {
	return t.d.View.Having(e, f, v)
}

// match looks whether somebody made one of the new records elsewhere, without either
// author having known of the other's. Beyond doubt the two become one at once; else a
// person is asked.
func (d *decider) match() error {
	if d.env.Matcher == nil {
		return nil
	}
	if err := d.matchKeys(); err != nil {
		return err
	}
	for _, id := range slices.Clone(d.created) {
		i := slices.IndexFunc(d.m.Ops, func(op crm.Op) bool { return op.Kind == crm.OpCreate && op.Record == id })
		if i < 0 {
			continue // a fill made it, whose author was asked what it may be
		}
		knew := d.env.Lineage.Clamp(d.m.Ops[i].Seen, d.m.Timeline).Rev
		if r := d.work[id]; knew > 0 && !r.Deleted {
			if err := d.matchOne(i, r, knew); err != nil {
				return err
			}
		}
	}
	return nil
}

// matchKeys has a record whose id follows from its key be the one that has got the key
// elsewhere since: an import has made it, to which the same key is the same record.
func (d *decider) matchKeys() error {
	for i := range d.m.Ops {
		op := &d.m.Ops[i]
		r := d.work[op.Record]
		if op.Kind != crm.OpCreate || r == nil || r.Deleted {
			continue
		}
		e := d.Schema().EntityByID(op.Entity)
		for _, c := range op.Cells {
			f := e.FieldByID(c.Field)
			if f == nil || !f.Unique || c.Value.IsNull() || op.Record != crm.KeyedID(e, f, c.Value) {
				continue
			}
			if err := d.matchKey(i, e, r, f, c.Value); err != nil {
				return err
			}
			break
		}
	}
	return nil
}

func (d *decider) matchKey(i int, e *crm.Entity, r *crm.Record, f *crm.Field, v crm.Value) error {
	id, ok, err := d.Lookup(e, f, v)
	if err != nil || !ok || id == r.ID || d.work[id] != nil {
		return err
	}
	other, err := d.Record(e.ID, id)
	if other == nil || err != nil {
		return err
	}
	_, unsure := d.env.Matcher.(hint)
	if err := d.matched(i, r, Match{other, !unsure, "same " + f.Label}); err != nil {
		return err
	}
	if !r.Deleted && !f.Required {
		d.put(r, f.ID, crm.Value{}) // the other one has it
	}
	return nil
}

func (d *decider) matchOne(i int, r *crm.Record, knew crm.Rev) error {
	found, err := d.env.Matcher.Match(&Draft{d}, r, func(other *crm.Record) bool {
		made := other.Cell(crm.FieldCreatedAt)
		return made != nil && made.Stamp.Node != d.m.Node && made.Stamp.Rev > knew && d.work[other.ID] == nil
	})
	if len(found) == 0 || err != nil {
		return err
	}
	return d.matched(i, r, found[0])
}

// matched merges r into the record that it matches, or suggests it. Two territories are
// two circles of people: which of them loses the record is for head office to say.
func (d *decider) matched(i int, r *crm.Record, m Match) error {
	e := d.Schema().EntityByID(r.Entity)
	if r.Territory == m.Record.Territory && m.Sure {
		d.united = true
		if err := d.unite(e, r, m.Record.ID); err != nil {
			return err
		}
		d.duplicate(i, e, m.Record, crm.Op{Kind: crm.OpRestore, Entity: e.ID, Record: r.ID}, fmt.Sprintf(
			"%s was entered twice, by people who could not know of each other's entry (%s). The two are one record now; undo that if they are not the same", e.TitleOf(m.Record), m.Why))
		d.verdict(crm.Merged, "", "")
		return nil
	}
	n := d.duplicate(i, e, m.Record, crm.MergeOp(e.ID, r.ID, m.Record.ID, crm.Token{}), fmt.Sprintf(
		"%s and %s may be the same (%s). Merge them if they are", e.TitleOf(r), e.TitleOf(m.Record), m.Why))
	if r.Territory != m.Record.Territory {
		d.about[len(d.about)-1] = nil
		n.Root, n.Territory = crm.RecordID{}, crm.HeadOffice
	}
	return nil
}

// duplicate notes two records that are or may be one, and what changes that.
func (d *decider) duplicate(i int, e *crm.Entity, about *crm.Record, op crm.Op, message string) *crm.Record {
	op.Seen = crm.Token{Timeline: uint32(d.m.Timeline)}
	n := d.note("duplicate", i, about)
	d.subject(n, &crm.Op{Entity: e.ID, Record: about.ID})
	d.park(n, crm.CodeConflict, message, crm.Value{}, crm.Value{})
	d.tell(n, crm.AttentionOps, opsText(d.Schema(), []crm.Op{op}))
	return n
}

// suggest parks an edit that met a merge which its author had not seen.
func (d *decider) suggest(i int, e *crm.Entity, about *crm.Record, ops []crm.Op, message string) {
	n := d.note("parked", i, about)
	d.subject(n, &crm.Op{Entity: e.ID, Record: about.ID})
	d.park(n, crm.CodeConflict, message, crm.Value{}, crm.Value{})
	d.tell(n, crm.AttentionOps, opsText(d.Schema(), ops))
}
