package decide

import (
	"iter"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Link is a link that an op sets.
type Link struct {
	Op     *crm.Op
	Field  *crm.Field
	Target *crm.Entity
	ID     crm.RecordID
}

// LinksOf yields the links that op sets. A merge sets none.
func LinksOf(s *crm.Schema, op *crm.Op) iter.Seq[Link] {
	return func(yield func(Link) bool) {
		e := s.EntityByID(op.Entity)
		for _, c := range op.Cells {
			id := c.Value.Link()
			if e == nil || id.IsZero() {
				continue
			}
			if f := e.FieldByID(c.Field); f != nil && s.Entity(f.Target) != nil && !yield(Link{op, f, s.Entity(f.Target), id}) {
				return
			}
		}
	}
}

// linksTo reports whether r's field f is a link to target.
func linksTo(s *crm.Schema, r *crm.Record, f *crm.Field, target *crm.Record) bool {
	return r.Value(f.ID).Link() == target.ID && f.Target == s.EntityByID(target.Entity).Name
}

// Ref returns the identity of the link's target.
func (l Link) Ref() crm.RecordRef { return l.Target.Ref(l.ID) }

// Exists reports whether the link already exists, in which case its author needs no access to the target. ops are
// all ops of the edit, and v is the state before them. Only records for which canRead reports true are
// considered.
//
// A link exists if its record already has it. Except for a parent link, it also exists if it is copied from
// another record that the edit links to or merges with the link's record, as when a quote is converted or a
// duplicate is merged.
func (l Link) Exists(v crm.View, ops []crm.Op, canRead func(*crm.Record) (bool, error)) (bool, error) {
	s := v.Schema()
	sources := []crm.RecordRef{l.Op.Ref()}
	if l.Field.Name != s.EntityByID(l.Op.Entity).Parent {
		sources = append(sources, connectedRecords(s, ops, l.Op)...)
	}
	for _, ref := range sources {
		f := s.EntityByID(ref.Entity).Field(l.Field.Name)
		if f == nil || f.Target != l.Field.Target {
			continue
		}
		r, err := v.Record(ref.Entity, ref.ID)
		if err != nil {
			return false, err
		}
		if r == nil || r.Value(f.ID).Link() != l.ID {
			continue
		}
		if ok, err := canRead(r); ok || err != nil {
			return ok, err
		}
	}
	return false, nil
}

// connectedRecords returns the records that op links to, and the records of any ops that link to op's record or
// merge into it.
func connectedRecords(s *crm.Schema, ops []crm.Op, op *crm.Op) (out []crm.RecordRef) {
	for l := range LinksOf(s, op) {
		out = append(out, l.Ref())
	}
	for i := range ops {
		other := &ops[i]
		connected := other.Entity == op.Entity && other.MergeSurvivorID() == op.Record
		for l := range LinksOf(s, other) {
			connected = connected || l.Ref() == op.Ref()
		}
		if connected {
			out = append(out, other.Ref())
		}
	}
	return out
}

// checkLinkTerritories rejects a branch's new link to a record outside the territories of its site. Derived
// values and rules follow links, so such a link could change or disclose that record. This check must therefore
// run before derivation and validation.
func checkLinkTerritories(d *decider) error {
	if d.env.Rev == crm.Pending || d.env.Writable == nil {
		return nil
	}
	isHeld := func(r *crm.Record) (bool, error) { return d.env.Writable(r.Territory), nil }
	for i := range d.m.Ops {
		for l := range LinksOf(d.Schema(), &d.m.Ops[i]) {
			if e := d.Schema().EntityByID(l.Op.Entity); l.Target.Home == crm.HomeShared || e.Home == crm.HomeRoot && l.Field.Name == e.Parent {
				continue // all sites hold shared records; a parent's territory is checked through its child
			}
			target, err := d.record(l.Target.ID, l.ID)
			if err == nil && (target == nil || target.Merged()) {
				target, err = d.merges.survivor(l.Target.ID, l.ID)
			}
			if err != nil {
				return err
			}
			if target == nil || d.env.Writable(target.Territory) {
				continue
			}
			if exists, err := l.Exists(d.View, d.m.Ops, isHeld); err != nil {
				return err
			} else if !exists {
				return rejectUnheldLink(d, l, target)
			}
		}
	}
	return nil
}

// rejectUnheldLink returns the rejection for a link to a record that the author's site does not hold. If the site
// may have held the record when the edit was made, the rejection is the same as for editing a record that has
// moved to another territory. Otherwise the record is reported as missing.
func rejectUnheldLink(d *decider, l Link, target *crm.Record) error {
	sites := d.Schema().EntityByID(crm.EntitySite)
	site, err := (&Draft{d}).Lookup(sites, sites.FieldByID(crm.SiteName), crm.TextValue(d.env.Site))
	if err != nil {
		return err
	}
	known := d.knownRev()
	if known != crm.Pending && target.ID == l.ID && target.Entered <= known && site != nil && site.Stamp.Rev <= known {
		return d.rejectMissing(l.Target, l.ID)
	}
	return reject(crm.CodeTerritory, l.Field.Name,
		"the site does not hold the territory of the linked %s; head office can apply the edit",
		strings.ToLower(l.Target.Label))
}
