package fieldcrypt

import (
	"io"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// An Edge seals what people enter before there is a Mutation of it.
type Edge struct {
	Ring *Ring
	Rand io.Reader
	Now  time.Time
	Site string   // of the node: what it makes without an account lives where that is at home
	View crm.View // all that the node knows
}

// Ops returns the ops with each text in a sealed field sealed, and those without such a text as
// they are. A text that the record has already stays the value that it is. Errors have a code of
// this package and name the field.
func (g Edge) Ops(ops []crm.Op) ([]crm.Op, error) {
	out := ops
	for i, op := range ops {
		e := g.View.Schema().EntityByID(op.Entity)
		for j, c := range op.Cells {
			if e == nil || c.Value.IsNull() {
				continue
			}
			f := e.FieldByID(c.Field)
			if f == nil || f.Kind != crm.Sealed {
				continue
			}
			v, err := g.value(ops, op, f, c.Value)
			if err != nil {
				return nil, naming(f, err)
			}
			if &out[0] == &ops[0] {
				out = slices.Clone(ops)
			}
			if &out[i].Cells[0] == &ops[i].Cells[0] {
				out[i].Cells = slices.Clone(op.Cells)
			}
			out[i].Cells[j].Value = v
		}
	}
	return out, nil
}

// Guards refuses conditions on what is sealed: they would carry its text.
func (g Edge) Guards(guards []crm.Guard) error {
	for _, c := range guards {
		if e := g.View.Schema().EntityByID(c.Entity); e != nil {
			if f := e.FieldByID(c.Field); f != nil && f.Kind == crm.Sealed {
				return &crm.Error{Code: crm.CodeInvalid, Op: "guard edit", Item: f.Name, Message: "it is sealed, so an edit cannot depend on it"}
			}
		}
	}
	return nil
}

func naming(f *crm.Field, err error) error {
	if e, ok := err.(*crm.Error); ok {
		named := *e
		named.Item = f.Name
		return &named
	}
	return err
}

// value returns what a field is to get.
func (g Edge) value(ops []crm.Op, op crm.Op, f *crm.Field, v crm.Value) (crm.Value, error) {
	r, err := g.View.Record(op.Entity, op.Record)
	if err != nil {
		return v, err
	}
	if v.Kind() == crm.Sealed { // of an edit that waited
		return v, g.Belongs(op.Entity, op.Record, v)
	}
	t, err := g.territory(ops, op, r, 0)
	if err != nil {
		return v, err
	}
	if r != nil {
		if had := r.Value(f.ID); !had.IsNull() && g.Current(had, op.Record, t) {
			if text, err := g.Ring.Open(op.Entity, f.ID, had); err == nil && text == v.Str() {
				return had, nil
			}
		}
	}
	return g.Ring.Seal(g.Rand, g.Now, Place{Entity: op.Entity, Record: op.Record, Field: f.ID, Territory: t}, f.Indexed, v.Str())
}

// Belongs returns nil if a sealed value is of the record, or of one that was merged into it: who
// may open the one could else put another's value there.
func (g Edge) Belongs(e crm.EntityID, id crm.RecordID, v crm.Value) error {
	s, err := Parse(v)
	if err != nil || s.Record == id {
		return err
	}
	if kept, err := crm.Survivor(g.View.Record, e, s.Record); err != nil || kept != nil && kept.ID == id {
		return err
	}
	return &crm.Error{Code: CodeForeign, Op: "open sealed value", Message: "the value belongs to another record; enter it again"}
}

// Open returns the text of a record's sealed value.
func (g Edge) Open(r *crm.Record, f crm.FieldID, v crm.Value) (string, error) {
	if err := g.Belongs(r.Entity, r.ID, v); err != nil {
		return "", err
	}
	return g.Ring.Open(r.Entity, f, v)
}

// Anew returns a record's value sealed as it would be if it was entered now.
func (g Edge) Anew(v crm.Value, f *crm.Field, r *crm.Record) (crm.Value, error) {
	text, err := g.Open(r, f.ID, v)
	if err != nil {
		return v, err
	}
	return g.Ring.Seal(g.Rand, g.Now, Place{Entity: r.Entity, Record: r.ID, Field: f.ID, Territory: r.Territory}, f.Indexed, text)
}

// Current reports whether a value is sealed as it would be now for a record in the territory.
func (g Edge) Current(v crm.Value, id crm.RecordID, t crm.TerritoryID) bool {
	s, err := Parse(v)
	root := g.Ring.CurrentOf(t, g.Now)
	return err == nil && root != nil && s.Root == root.ID && s.Record == id && s.Territory == t
}

// maxParents bounds how far up a territory is looked for.
const maxParents = 8

// territory returns where the record of an op will live, as far as the node can tell. If the
// masters decide otherwise, they seal its values anew.
func (g Edge) territory(ops []crm.Op, op crm.Op, r *crm.Record, depth int) (crm.TerritoryID, error) {
	s := g.View.Schema()
	e := s.EntityByID(op.Entity)
	switch {
	case e.Home == crm.HomeShared:
		return crm.Shared, nil
	case e.Home == crm.HomeHeadOffice:
		return crm.HeadOffice, nil
	}
	entered := func(name string) crm.Value {
		if f := e.Field(name); f != nil {
			if i := slices.IndexFunc(op.Cells, func(c crm.Input) bool { return c.Field == f.ID }); i >= 0 {
				return op.Cells[i].Value
			}
		}
		return crm.Value{}
	}
	if t, ok, err := g.View.TerritoryByCode(entered("territory").Str()); e.Parent == "" && ok || err != nil {
		return t, err
	}
	if to := entered(e.Parent).Link(); !to.IsZero() && depth < maxParents {
		target := s.Entity(e.Field(e.Parent).Target)
		parent, err := g.View.Record(target.ID, to)
		if err != nil {
			return 0, err
		}
		i := slices.IndexFunc(ops, func(o crm.Op) bool { return o.Record == to && o.Entity == target.ID })
		if parent != nil && i < 0 {
			return parent.Territory, nil
		}
		if i >= 0 {
			return g.territory(ops, ops[i], parent, depth+1)
		}
	}
	if r != nil {
		return r.Territory, nil
	}
	return g.home()
}

// home returns where records without an account live that are made at this node.
func (g Edge) home() (crm.TerritoryID, error) {
	e := g.View.Schema().EntityByID(crm.EntitySite)
	id, ok, err := g.View.Lookup(e, e.FieldByID(crm.SiteName), crm.TextValue(g.Site))
	if err != nil || !ok {
		return crm.HeadOffice, err
	}
	site, err := g.View.Record(e.ID, id)
	if err != nil || site == nil {
		return crm.HeadOffice, err
	}
	for _, code := range slices.Concat([]string{site.Value(crm.SiteHome).Str()}, site.Value(crm.SiteTerritories).Set()) {
		if t, ok, err := g.View.TerritoryByCode(code); ok && code != "" || err != nil {
			return t, err
		}
	}
	return crm.HeadOffice, nil
}
